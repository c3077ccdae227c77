// The hand-written codecs agree with protobuf's own for
// node/proto/strata.proto.
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <regex>
#include <string>

#include "base/check.h"
#include "node/common/base_call.h"
#include "node/common/promote_call.h"
#include "node/limits/tenants/usage.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/diff_call.h"
#include "rpc/api/erase_call.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"

namespace strata {
namespace {

namespace protobuf = google::protobuf;

class ProtoCodecsTest : public testing::Test {
 protected:
  ProtoCodecsTest() {
    std::ifstream compiled("tests/library/proto/strata.descriptors",
                           std::ios::binary);
    protobuf::FileDescriptorSet files;
    CHECK(files.ParseFromIstream(&compiled) && files.file_size() == 1);
    file_ = pool_.BuildFile(files.file(0));
    CHECK(file_ != nullptr);
  }

  std::unique_ptr<protobuf::Message> New(const std::string& type) {
    return std::unique_ptr<protobuf::Message>(
        factory_.GetPrototype(file_->FindMessageTypeByName(type))->New());
  }
  // Unknown fields appear by number.
  std::string Text(const std::string& type, const std::string& bytes) {
    const auto message = New(type);
    std::string text;
    EXPECT_TRUE(message->ParseFromString(bytes)) << type;
    EXPECT_TRUE(protobuf::TextFormat::PrintToString(*message, &text));
    return text;
  }
  std::string Bytes(const std::string& type, const std::string& text) {
    const auto message = New(type);
    EXPECT_TRUE(protobuf::TextFormat::ParseFromString(text, message.get()));
    return message->SerializeAsString();
  }

  // Each side reads what the other one writes.
  template <typename Ours>
  void ExpectSame(const Ours& ours, const std::string& type,
                  const std::string& text) {
    const std::string theirs = Bytes(type, text);
    EXPECT_EQ(Text(type, ours.Encode()), Text(type, theirs));
    const StatusOr<Ours> decoded = Ours::Decode(theirs);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_EQ(decoded->Encode(), ours.Encode()) << type;
  }

  protobuf::DescriptorPool pool_;
  protobuf::DynamicMessageFactory factory_;
  const protobuf::FileDescriptor* file_ = nullptr;
};

TEST_F(ProtoCodecsTest, HistoryRequests) {
  ExpectSame(rpc::HistoryCall{.key = "a",
                              .range_end = "\xff",
                              .after = Revision(3),
                              .taken = 4,
                              .until = Revision(5),
                              .limit = 6,
                              .selection = {.prev_kv = true},
                              .time_nanos = -8},
             "HistoryRequest",
             R"(key: "a" range_end: "\xff" after: 3 taken: 4 until: 5 limit: 6
                prev_kv: true time_nanos: -8)");
  ExpectSame(rpc::HistoryCall{.serializable = true}, "HistoryRequest",
             "serializable: true");
  ExpectSame(rpc::HistoryCall{.reverse = true,
                              .selection = {.keys_only = true, .by = ""},
                              .page_token = "t"},
             "HistoryRequest",
             R"(reverse: true keys_only: true by: "" page_token: "t")");
  ExpectSame(rpc::HistoryCall{.selection = {.deleted = true, .user = "ann"}},
             "HistoryRequest", R"(deleted: true user: "ann")");
  ExpectSame(rpc::HistoryCall{.selection = {.skip_gaps = true}},
             "HistoryRequest", "skip_gaps: true");
  ExpectSame(rpc::HistoryCall{.selection = {.component = "c",
                                            .skip_prefixes = {"a", ""}}},
             "HistoryRequest", R"(component: "c" skip_prefixes: ["a", ""])");
}

TEST_F(ProtoCodecsTest, HistoryResponses) {
  std::string event;
  rpc::AppendEventStamp({.micros = 7, .user = "ann"}, &event);
  std::string page;
  wire::AppendBytes(&page, 1, event);
  rpc::HistoryPage{.after = Revision(2), .taken = 3, .until = Revision(4)}
      .AppendPosition(&page);
  EXPECT_EQ(page, Bytes("HistoryPage", R"(events { time_micros: 7 user: "ann" }
                                          after: 2 taken: 3 until: 4)"));
  EXPECT_EQ(rpc::EncodeTimeBounds({.earliest = Revision(5),
                                   .latest = Revision(6),
                                   .ambiguous = true,
                                   .compacted = Revision(2)}),
            Bytes("TimeBounds",
                  "earliest: 5 latest: 6 ambiguous: true compacted: 2"));
}

TEST_F(ProtoCodecsTest, Diff) {
  ExpectSame(rpc::DiffCall{.key = "a",
                           .range_end = "b",
                           .from = Revision(3),
                           .to = Revision(4),
                           .rewritten = true},
             "DiffRequest",
             R"(key: "a" range_end: "b" from_revision: 3 to_revision: 4
                rewritten: true)");
  ExpectSame(rpc::DiffCall{.serializable = true}, "DiffRequest",
             "serializable: true");
  const std::string record = Bytes("KeyValue", "version: 2");
  ExpectSame(rpc::DiffReply{.to = Revision(9),
                            .rows = {{.before = record}, {.after = record}},
                            .resume = "k"},
             "DiffPage",
             R"(to_revision: 9 rows { before { version: 2 } }
                rows { after { version: 2 } } resume: "k")");
}

TEST_F(ProtoCodecsTest, KeptHistory) {
  const KeepRule rule = {.prefix = "p", .age = Duration(2), .max_bytes = 3};
  const std::string fields = R"(prefix: "p" age_nanos: 2 max_bytes: 3)";
  EXPECT_EQ(rpc::EncodeKeepRule(rule), Bytes("KeepRule", fields));
  EXPECT_EQ(rpc::DecodeKeepRule(Bytes("KeepRule", fields)).value(), rule);

  const Timestamp time(Duration(5000));
  const std::string list = Bytes(
      "KeptPrefixes", "prefixes { rule {" + fields + R"(} oldest_revision: 4
      oldest_time_nanos: 5000 bytes: 6 versions: 7 cut_short: true }
      prefixes { rule { prefix: "q" } lost: true })");
  const std::string ours =
      rpc::EncodeKeptPrefixes({{.rule = rule,
                                .oldest_revision = Revision(4),
                                .oldest_time = time,
                                .bytes = 6,
                                .versions = 7,
                                .cut_short = true},
                               {.rule = {.prefix = "q"}, .lost = true}});
  EXPECT_EQ(Text("KeptPrefixes", ours), Text("KeptPrefixes", list));
  EXPECT_EQ(rpc::EncodeKeptPrefixes(rpc::DecodeKeptPrefixes(list).value()),
            ours);

  const std::string purge = Bytes("PurgeRequest", R"(key: "k" prefix: true)");
  EXPECT_EQ(rpc::EncodePurgeRequest({.key = "k", .prefix = true}), purge);
  EXPECT_EQ(rpc::EncodePurgeRequest(rpc::DecodePurgeRequest(purge).value()),
            purge);
  const std::string many = Bytes("PurgeRequest", R"(keys: "k" prefixes: "p")");
  EXPECT_EQ(rpc::EncodePurgeRequest({.keys = {"k"}, .prefixes = {"p"}}), many);
  const std::string counts = Bytes("PurgeResponse", R"(revision: 7 keys: 1
      keeps_deleted_keys: true versions: 2 unmatched: "k" exact: true)");
  EXPECT_EQ(
      rpc::EncodePurgeResult({Revision(7), true, {}, {1, 2, {"k"}, true}}),
      counts);
  EXPECT_EQ(rpc::EncodePurgeResult(rpc::DecodePurgeResult(counts).value()),
            counts);

  using enum HistoryGap::Cause;
  ExpectSame(rpc::GapList{.gaps = {{.begin = "a",
                                    .end = "b",
                                    .cause = kTooOld,
                                    .prefix = "p",
                                    .oldest_revision = Revision(4),
                                    .oldest_time = time},
                                   {.cause = kPurged},
                                   {.cause = kLost}},
                          .oldest = Revision(2)},
             "GapList", R"(
      gaps { begin: "a" end: "b" cause: TOO_OLD prefix: "p" oldest_revision: 4
             oldest_time_nanos: 5000 }
      gaps { cause: PURGED } gaps { cause: LOST } oldest: 2)");
}

TEST_F(ProtoCodecsTest, Limits) {
  const node::Limits limits = {
      .prefixes = {{"p", {.bytes = 3, .keys = 4, .report_only = true}}},
      .callers = {{"*",
                   {.requests_per_second = 5,
                    .written_bytes_per_second = 6,
                    .watchers = 7,
                    .leases = 8,
                    .read_bytes_per_second = 9,
                    .report_only = true}}}};
  ExpectSame(node::LimitChange{.remove_all = true,
                               .remove = {.prefixes = {{"q", {}}}},
                               .set = limits},
             "LimitChange", R"(
    remove_all: true remove { prefixes { prefix: "q" } }
    set { prefixes { prefix: "p" report_only: true max_bytes: 3 max_keys: 4 }
          callers { caller: "*" report_only: true requests_per_second: 5
                    written_bytes_per_second: 6 watchers: 7 leases: 8
                    read_bytes_per_second: 9 } })");
}

TEST_F(ProtoCodecsTest, Usage) {
  EXPECT_EQ(node::UsageReport::kQuickRequest,
            Bytes("UsageRequest", "quick: true"));
  const node::CallerUsage caller = {.caller = "c",
                                    .address = "h",
                                    .requests = 4,
                                    .received_bytes = 5,
                                    .written_bytes = 6,
                                    .sent_bytes = 7,
                                    .time = Duration(3),
                                    .refused = 8,
                                    .over_limit = 9,
                                    .delayed = 12,
                                    .requests_per_second = 0.5,
                                    .written_bytes_per_second = 1.5,
                                    .sent_bytes_per_second = 2.5,
                                    .seconds_per_second = 3.5,
                                    .watchers = 10,
                                    .leases = 11};
  const node::PrefixUsage prefix = {.prefix = "p",
                                    .keys = 4,
                                    .rows = 5,
                                    .live_bytes = 6,
                                    .history_bytes = 7,
                                    .exceeded = 8,
                                    .estimated = true};
  ExpectSame(node::UsageReport{.member = MemberId(UINT64_MAX),
                               .limits = {.prefixes = {{"p", {}}}},
                               .callers = {caller},
                               .limited = {prefix},
                               .largest = {{.prefix = "q"}}},
             "UsageReport", R"(
    member: 0xffffffffffffffff limits { prefixes { prefix: "p" } }
    callers { caller: "c" address: "h" time_nanos: 3 requests: 4
              received_bytes: 5 written_bytes: 6 sent_bytes: 7 refused: 8
              over_limit: 9 watchers: 10 leases: 11 requests_per_second: 0.5
              written_bytes_per_second: 1.5 sent_bytes_per_second: 2.5
              seconds_per_second: 3.5 delayed: 12 }
    limited { prefix: "p" estimated: true keys: 4 rows: 5 live_bytes: 6
              history_bytes: 7 exceeded: 8 }
    largest { prefix: "q" })");
}

TEST_F(ProtoCodecsTest, Erase) {
  using enum Remnant::Kind;
  const EraseResult result = {
      .revision = Revision(5),
      .keeps_deleted_keys = true,
      .remnants = {{.kind = kMember, .description = "d", .until = 6},
                   {kReader},
                   {kFiles},
                   {kLog},
                   {kArchive},
                   {kReplication}}};
  ExpectSame(rpc::EraseCall{.member = MemberId(7),
                            .ticket = 2,
                            .progress = {.step = EraseStep::kLog,
                                         .written_bytes = 4,
                                         .blocked = true},
                            .result = result},
             "Erasure", R"(
    member: 7 ticket: 2 step: LOG written_bytes: 4 blocked: true
    result { revision: 5 keeps_deleted_keys: true
             remnants: [{ kind: MEMBER description: "d" until_seconds: 6 },
                        { kind: READER }, { kind: FILES }, { kind: LOG },
                        { kind: ARCHIVE }, { kind: REPLICATION }] })");
  ExpectSame(rpc::EraseCall{.progress = {.step = EraseStep::kIndex}}, "Erasure",
             "step: INDEX");
}

TEST_F(ProtoCodecsTest, ArchiveAndStandby) {
  ExpectSame(node::BaseCall{.ticket = 1, .timeline = "t", .revision = 3},
             "Base", R"(ticket: 1 timeline: "t" revision: 3)");
  ExpectSame(node::PromoteRequest{.force = true}, "PromoteRequest",
             "force: true");
  ExpectSame(node::PromoteRequest{.keep_revision = true}, "PromoteRequest",
             "keep_revision: true");
  ExpectSame(
      node::PromoteResponse{.promoted = true,
                            .last_revision = 2,
                            .first_revision = 3,
                            .remarks = "r"},
      "PromoteResponse",
      R"(promoted: true last_revision: 2 first_revision: 3 remarks: "r")");
}

// Also without the fields that only History.Range takes.
std::string DefinitionWithoutPackages(const protobuf::Descriptor* type) {
  const std::regex own_field(R"(.* strata_(uncounted|max_bytes) = .*\n)");
  return std::regex_replace(
      std::regex_replace(type->DebugString(), own_field, ""),
      std::regex(R"(( )\.\w+\.| \[json_name = \S+\])"), "$1");
}

TEST_F(ProtoCodecsTest, TheCopiesOfEtcdsMessagesAreExact) {
  const protobuf::Descriptor* const first =
      file_->FindMessageTypeByName("KeyValue");
  EXPECT_EQ(DefinitionWithoutPackages(first),
            DefinitionWithoutPackages(mvccpb::KeyValue::descriptor()));
  const auto* const etcd = etcdserverpb::TxnRequest::descriptor()->file();
  for (int i = first->index() + 1; i < file_->message_type_count(); ++i) {
    const protobuf::Descriptor* const copy = file_->message_type(i);
    const auto* const original = etcd->FindMessageTypeByName(copy->name());
    ASSERT_NE(original, nullptr) << copy->name();
    EXPECT_EQ(DefinitionWithoutPackages(copy),
              DefinitionWithoutPackages(original));
  }
}

}  // namespace
}  // namespace strata
