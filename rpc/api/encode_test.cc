#include "rpc/api/encode.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/proto/rpc.pb.h"
#include "rpc/api/encode_watch.h"

namespace strata::rpc {
namespace {

constexpr ResponseHeader kHeader = {
    .cluster_id = ClusterId(std::numeric_limits<uint64_t>::max()),
    .member_id = MemberId(7),
    .revision = Revision(1),  // ignored
    .term = Term(300)};
constexpr char kHeaderText[] =
    "header { cluster_id: 18446744073709551615 member_id: 7 revision: 130 "
    "raft_term: 300 }";
const Revision kRevision(130);

// `bytes` must equal the protobuf library's encoding of `text`.
template <typename Message>
void ExpectIs(const std::string& bytes, const std::string& text) {
  Message expected;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &expected))
      << text;
  EXPECT_EQ(bytes, expected.SerializeAsString()) << expected.DebugString();
}

std::string EncodedKv(const std::string& key, const std::string& value) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  kv.set_value(value);
  return kv.SerializeAsString();
}

TEST(EncodeTest, Range) {
  const std::string small = EncodedKv("k", "v");
  const std::string large = EncodedKv("l", std::string(100'000, 'x'));
  RangeResult result;
  result.revision = kRevision;
  ExpectIs<etcdserverpb::RangeResponse>(EncodeRangeResponse(kHeader, result),
                                        kHeaderText);
  result.kvs = {small, large};
  result.more = true;
  result.count = 12345;
  ExpectIs<etcdserverpb::RangeResponse>(
      EncodeRangeResponse(kHeader, result),
      std::string(kHeaderText) + "kvs { key: 'k' value: 'v' } kvs { key: 'l' " +
          "value: '" + std::string(100'000, 'x') +
          "' } more: true count: 12345");
}

TEST(EncodeTest, PutAndDelete) {
  const std::string kv = EncodedKv("k", "v");
  PutResult put;
  put.revision = kRevision;
  ExpectIs<etcdserverpb::PutResponse>(EncodePutResponse(kHeader, put),
                                      kHeaderText);
  put.prev.kvs = {kv};
  ExpectIs<etcdserverpb::PutResponse>(
      EncodePutResponse(kHeader, put),
      std::string(kHeaderText) + "prev_kv { key: 'k' value: 'v' }");
  DeleteRangeResult deleted;
  deleted.revision = kRevision;
  deleted.deleted = 2;
  deleted.prev.kvs = {kv, kv};
  ExpectIs<etcdserverpb::DeleteRangeResponse>(
      EncodeDeleteRangeResponse(kHeader, deleted),
      std::string(kHeaderText) +
          "deleted: 2 prev_kvs { key: 'k' value: 'v' } "
          "prev_kvs { key: 'k' value: 'v' }");
}

// Inner headers have only the revision; that of a nested transaction is empty.
TEST(EncodeTest, Txn) {
  const std::string kv = EncodedKv("k", "v");
  RangeResult range;
  range.revision = Revision(129);
  range.kvs = {kv};
  range.count = 1;
  PutResult put;
  put.revision = kRevision;
  auto nested = std::make_unique<TxnResult>();
  nested->revision = kRevision;
  nested->responses.emplace_back(DeleteRangeResult{
      .revision = kRevision, .deleted = 1, .prev = RangeResult()});
  TxnResult txn;
  txn.revision = kRevision;
  txn.succeeded = true;
  txn.responses.emplace_back(std::move(range));
  txn.responses.emplace_back(std::move(put));
  txn.responses.emplace_back(std::move(nested));
  ExpectIs<etcdserverpb::TxnResponse>(EncodeTxnResponse(kHeader, txn),
                                      std::string(kHeaderText) + R"(
        succeeded: true
        responses { response_range {
          header { revision: 129 } kvs { key: 'k' value: 'v' } count: 1 } }
        responses { response_put { header { revision: 130 } } }
        responses { response_txn { header {}
          responses { response_delete_range {
            header { revision: 130 } deleted: 1 } } } })");
}

TEST(EncodeTest, HeaderAlone) {
  ResponseHeader header = kHeader;
  header.revision = kRevision;
  ExpectIs<etcdserverpb::CompactionResponse>(EncodeHeaderResponse(header),
                                             kHeaderText);
}

// Events are encoded once for all watchers of a key on one stream, and each
// gets the same bytes as it would by itself.
TEST(EncodeTest, WatchersOfTheSameEvents) {
  const auto event = [](const std::string& key, int64_t revision) {
    const std::string kv =
        engine::EncodeKeyValue({.key = key,
                                .create_revision = Revision(2),
                                .mod_revision = Revision(revision),
                                .value = "v"});
    return std::make_shared<const engine::WatchEvent>(
        engine::Change{.id = {Revision(revision), 0}, .kv = kv}, /*live=*/true);
  };
  const auto first = event("a", 130), second = event("b", 131);
  const std::vector<engine::SharedResponse> responses = {
      {{.id = WatchId(0), .revision = kRevision, .events = {first}},
       {WatchId(7), WatchId(300)}},
      {{.id = WatchId(5), .revision = kRevision, .created = true}},
      {{.id = WatchId(8), .revision = Revision(131), .events = {first, second}},
       {WatchId(0)}}};
  WatchBatch batch(kHeader, responses.size());
  std::vector<std::string> expected;
  for (const engine::SharedResponse& shared : responses) {
    EXPECT_TRUE(batch.Add(shared, /*max_bytes=*/10'000));
    engine::WatchResponse response = shared.response;
    ResponseHeader header = kHeader;
    header.revision = response.revision;
    std::vector<WatchId> ids = shared.also_for;
    ids.insert(ids.begin(), response.id);
    for (const WatchId id : ids) {
      response.id = id;
      const auto alone = EncodeWatchResponse(header, response, 10'000);
      ASSERT_EQ(alone.size(), 1u);
      expected.push_back(alone.front().pieces().front().own);
    }
  }
  std::vector<std::string> messages;
  for (const StreamMessage& message : batch.Take().Split()) {
    messages.push_back(message.pieces().front().own);
  }
  EXPECT_EQ(messages, expected);
}

TEST(EncodeTest, ALargeResponseGoesAlone) {
  const std::string kv =
      engine::EncodeKeyValue({.key = "k",
                              .create_revision = Revision(2),
                              .mod_revision = Revision(2),
                              .value = std::string(10'000, 'x')});
  const engine::WatchResponse response = {
      .events = {std::make_shared<const engine::WatchEvent>(
          engine::Change{.id = {Revision(2), 0}, .kv = kv}, /*live=*/true)}};
  WatchBatch batch(kHeader, 1);
  EXPECT_FALSE(batch.Add({response}, /*max_bytes=*/1'000'000));
  EXPECT_TRUE(batch.empty());
}

}  // namespace
}  // namespace strata::rpc
