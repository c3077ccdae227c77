#include "cmd/ctl/output/output.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <sstream>

#include "base/bytes.h"
#include "base/testing/transcript.h"
#include "base/utf8.h"

namespace strata::ctl {
namespace {

// Parses a response in protobuf's text format.
template <typename Answer>
Answer Parse(std::string text) {
  constexpr std::string_view kHeader = "HEADER";
  for (size_t at = 0; (at = text.find(kHeader)) != std::string::npos;) {
    text.replace(at, kHeader.size(),
                 "header { cluster_id: 0xcdf818194e3a8c32 "
                 "member_id: 0x8e9e05c52164694d revision: 5 raft_term: 2 }");
  }
  Answer answer;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &answer));
  return answer;
}

using Printed = std::function<Status(Output* output)>;

template <typename Answer, typename Print>
Printed Of(const std::string& text, Print print) {
  return [answer = Parse<Answer>(text), print](Output* output) {
    return (output->*print)(answer);
  };
}

constexpr char kKeyValues[] =
    "kvs { key: 'color' create_revision: 2 mod_revision: 3 version: 2 "
    "value: '<red>' lease: 0x1a2b } "
    "kvs { key: 'k\303\251\t' create_revision: 4 mod_revision: 4 version: 1 "
    "value: '\\001\\377' } ";
constexpr char kMembers[] =
    "members { ID: 0x8e9e05c52164694d name: 'one' "
    "peerURLs: 'http://10.0.0.1:2380' clientURLs: 'http://10.0.0.1:2379' } "
    "members { ID: 0x2d peerURLs: 'http://10.0.0.2:2380' isLearner: true } ";
constexpr char kAlarms[] =
    "HEADER alarms { memberID: 0x8e9e05c52164694d alarm: NOSPACE }";

std::map<std::string, Printed> KeyAnswers() {
  using etcdserverpb::DeleteRangeResponse;
  using etcdserverpb::PutResponse;
  using etcdserverpb::RangeResponse;
  using etcdserverpb::TxnResponse;
  using etcdserverpb::WatchResponse;
  const std::string previous =
      "{ key: 'a' create_revision: 2 mod_revision: 2 version: 1 value: '1' }";
  return {
      {"get", Of<RangeResponse>(std::string("HEADER count: 2 ") + kKeyValues,
                                &Output::Get)},
      {"put", Of<PutResponse>("HEADER prev_kv " + previous, &Output::Put)},
      {"del", Of<DeleteRangeResponse>("HEADER deleted: 1 prev_kvs " + previous,
                                      &Output::Delete)},
      {"txn",
       Of<TxnResponse>("HEADER succeeded: true "
                       "responses { response_put { header { revision: 5 } } } "
                       "responses { response_range { header { revision: 5 } "
                       "count: 1 kvs " +
                           previous + " } }",
                       &Output::Txn)},
      {"watch",
       Of<WatchResponse>("HEADER events { kv { key: 'a' mod_revision: 5 "
                         "create_revision: 5 version: 1 value: '2' } } "
                         "events { type: DELETE kv { key: 'a' mod_revision: 6 }"
                         " prev_kv " +
                             previous + " }",
                         &Output::Watch)},
  };
}

std::map<std::string, Printed> LeaseAnswers() {
  using etcdserverpb::LeaseGrantResponse;
  using etcdserverpb::LeaseKeepAliveResponse;
  using etcdserverpb::LeaseLeasesResponse;
  using etcdserverpb::LeaseTimeToLiveResponse;
  const std::string life = "HEADER ID: 0x1a2b TTL: 50 grantedTTL: 60 ";
  return {
      {"grant",
       Of<LeaseGrantResponse>("HEADER ID: 0x1a2b TTL: 60", &Output::Grant)},
      {"revoke",
       [](Output* output) {
         return output->Revoke(
             0x1a2b, Parse<etcdserverpb::LeaseRevokeResponse>("HEADER"));
       }},
      {"keep-alive", Of<LeaseKeepAliveResponse>("HEADER ID: 0x1a2b TTL: 60",
                                                &Output::KeepAlive)},
      {"timetolive",
       [life](Output* output) {
         return output->TimeToLive(
             Parse<LeaseTimeToLiveResponse>(life + "keys: 'a' keys: 'b'"),
             /*keys=*/true);
       }},
      {"expired",
       [](Output* output) {
         return output->TimeToLive(
             Parse<LeaseTimeToLiveResponse>("HEADER ID: 0x1a2b TTL: -1"),
             /*keys=*/false);
       }},
      {"leases",
       Of<LeaseLeasesResponse>("HEADER leases { ID: 0x1a2b } leases { ID: 9 }",
                               &Output::Leases)},
  };
}

std::map<std::string, Printed> ClusterAnswers() {
  using etcdserverpb::MemberAddResponse;
  using etcdserverpb::MemberListResponse;
  const std::vector<EndpointHealth> healths = {
      {"10.0.0.1:2379", true, "2.5ms", ""},
      {"10.0.0.2:2379", false, "5.000172s", "context deadline exceeded"}};
  const std::vector<EndpointStatus> statuses = {
      {"10.0.0.1:2379",
       Parse<etcdserverpb::StatusResponse>(
           "HEADER version: '3.6.14' dbSize: 25000 leader: 0x8e9e05c52164694d "
           "raftIndex: 12 raftTerm: 2 raftAppliedIndex: 12 dbSizeInUse: 16000 "
           "storageVersion: '3.6.0' dbSizeQuota: 2147483648 downgradeInfo {} "
           "errors: 'etcdserver: no leader' "
           "errors: 'memberID:10276657743932975437 alarm:NOSPACE '")}};
  const std::vector<EndpointHashKv> hashes = {
      {"10.0.0.1:2379",
       Parse<etcdserverpb::HashKVResponse>(
           "HEADER hash: 4196208311 compact_revision: -1 hash_revision: 5")}};
  return {
      {"members", Of<MemberListResponse>(std::string("HEADER ") + kMembers,
                                         &Output::MemberList)},
      {"member-add",
       Of<MemberAddResponse>(std::string("HEADER member { ID: 0x2d peerURLs: "
                                         "'http://10.0.0.2:2380' isLearner: "
                                         "true } ") +
                                 kMembers,
                             &Output::MemberAdd)},
      {"member-remove",
       [](Output* output) {
         return output->MemberRemove(
             0x2d, Parse<etcdserverpb::MemberRemoveResponse>("HEADER"));
       }},
      {"move-leader",
       [](Output* output) {
         return output->MoveLeader(
             1, 0x2d, Parse<etcdserverpb::MoveLeaderResponse>("HEADER"));
       }},
      {"health", [=](Output* output) { return output->Health(healths); }},
      {"status", [=](Output* output) { return output->Statuses(statuses); }},
      {"nobody", [](Output* output) { return output->Statuses({}); }},
      {"hashkv", [=](Output* output) { return output->HashKv(hashes); }},
      {"alarms", Of<etcdserverpb::AlarmResponse>(kAlarms, &Output::Alarm)},
  };
}

std::map<std::string, Printed> AccessAnswers() {
  using etcdserverpb::AuthRoleGetResponse;
  return {
      {"auth-status",
       Of<etcdserverpb::AuthStatusResponse>(
           "HEADER enabled: true authRevision: 7", &Output::AuthStatus)},
      {"role",
       [](Output* output) {
         return output->RoleGet(
             "app", Parse<AuthRoleGetResponse>(
                        "HEADER perm { permType: READWRITE key: 'app/' "
                        "range_end: 'app0' } perm { key: 'x' } "
                        "perm { permType: WRITE key: 'y' range_end: '\\000' }"
                        "perm { key: '' range_end: '\\000' }"));
       }},
      {"role-root",
       [](Output* output) {
         return output->RoleGet("root", Parse<AuthRoleGetResponse>("HEADER"));
       }},
      {"role-revoke",
       [](Output* output) {
         return output->RoleRevokePermission(
             "app", "y", std::string_view("\0", 1),
             Parse<etcdserverpb::AuthRoleRevokePermissionResponse>("HEADER"));
       }},
      {"user",
       [](Output* output) {
         return output->UserGet("ann",
                                Parse<etcdserverpb::AuthUserGetResponse>(
                                    "HEADER roles: 'app' roles: 'audit'"));
       }},
      {"note",
       [](Output* output) {
         output->Say("compacted revision 5");
         return Status::Ok();
       }},
  };
}

std::map<std::string, Printed> AllAnswers() {
  std::map<std::string, Printed> all = KeyAnswers();
  all.merge(LeaseAnswers());
  all.merge(ClusterAnswers());
  all.merge(AccessAnswers());
  return all;
}

// Escapes unprintable bytes for the transcripts: "<01>".
std::string Visible(const std::string& bytes) {
  std::string text;
  for (size_t at = 0; at < bytes.size();) {
    const size_t size = Utf8CharacterSize(std::string_view(bytes).substr(at));
    const bool control = size == 1 && bytes[at] < ' ' && bytes[at] != '\n';
    if (size == 0 || control) {
      text += "<" + ToHex({&bytes[at], 1}) + ">";
    } else {
      text += bytes.substr(at, size);
    }
    at += std::max<size_t>(size, 1);
  }
  return text;
}

class OutputTest : public testing::Test {
 protected:
  struct Result {
    std::string out;
    std::string err;
  };

  Result Print(const std::string& answer, OutputOptions options) {
    std::ostringstream out;
    std::ostringstream err;
    options.out = &out;
    options.err = &err;
    const auto output = Output::New(options);
    const Status status = answers_.at(answer)(output.get());
    EXPECT_EQ(status.ok(), !output->refused());
    if (!status.ok()) err << "Error: " << status.message() << "\n";
    return {out.str(), err.str()};
  }

  // "get json hex release=3.4" prints the response `get` in that format.
  void Transcript(const std::string& name) {
    const auto print = [this](const TranscriptCommand& command) {
      const Result result = Print(
          command.name,
          {.format = ParseFormat(command.args.at(0)).value(),
           .hex = command.args.size() > 1,
           .release = ParseRelease(command.Option("release", "3.7")).value()});
      std::string text = result.out + result.err;
      if (text.ends_with('\n')) text.pop_back();
      return Visible(text);
    };
    EXPECT_EQ(RunTranscript("cmd/ctl/output/testdata/" + name, print), "");
  }

  const std::map<std::string, Printed> answers_ = AllAnswers();
};

TEST_F(OutputTest, Simple) { Transcript("simple.txt"); }
TEST_F(OutputTest, Json) { Transcript("json.txt"); }
TEST_F(OutputTest, Fields) { Transcript("fields.txt"); }
TEST_F(OutputTest, Tables) { Transcript("table.txt"); }
TEST_F(OutputTest, Plain) { Transcript("plain.txt"); }

TEST_F(OutputTest, ProtobufIsWhatTheServerSent) {
  const auto sent = Parse<etcdserverpb::RangeResponse>(
      std::string("HEADER count: 2 ") + kKeyValues);
  EXPECT_EQ(Print("get", {.format = OutputFormat::kProtobuf}).out,
            sent.SerializeAsString());
  // etcdctl's type for leases has the methods of the header.
  EXPECT_EQ(Print("grant", {.format = OutputFormat::kProtobuf}).out,
            sent.header().SerializeAsString());
  EXPECT_EQ(Print("status", {.format = OutputFormat::kProtobuf}).err,
            "Error: protobuf not supported as output format\n");
}

// Most formats support nearly all responses; table supports four.
TEST_F(OutputTest, RefusesWhatTheFormatDoesNotHave) {
  size_t refused = 0;
  for (const auto& [name, print] : answers_) {
    const std::string error = Print(name, {.format = OutputFormat::kTable}).err;
    if (!error.empty()) {
      EXPECT_EQ(error, "Error: table not supported as output format\n");
      ++refused;
    }
    EXPECT_EQ(Print(name, {.format = OutputFormat::kPlain}).err, "");
    EXPECT_EQ(Print(name, {.format = OutputFormat::kJson}).err, "");
  }
  // Members, health, status twice, hashes, and one entry that is not a
  // response.
  EXPECT_EQ(refused, answers_.size() - 6);
}

TEST_F(OutputTest, ValuesAlone) {
  std::ostringstream out;
  const auto output = Output::New({.out = &out});
  output->PrintValuesOnly();
  EXPECT_EQ(answers_.at("get")(output.get()), Status::Ok());
  EXPECT_EQ(out.str(), "<red>\n\x01\xff\n");
}

TEST(FormatTest, Names) {
  EXPECT_EQ(ParseFormat("json"), OutputFormat::kJson);
  EXPECT_EQ(ParseFormat("yaml"), std::nullopt);
  EXPECT_EQ(ParseRelease("3.5"), Release::k3_5);
  EXPECT_EQ(ParseRelease("v3.4.23"), Release::k3_4);
  EXPECT_EQ(ParseRelease("3.50"), std::nullopt);
}

}  // namespace
}  // namespace strata::ctl
