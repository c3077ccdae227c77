#include "rpc/channel/codec.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "engine/key_value.h"
#include "engine/store/txn_writes.h"
#include "node/common/message_text.h"
#include "node/proto/rpc.pb.h"

// Compares the codec with the protobuf library, as the reference.
namespace strata::client {
namespace {

TEST(CodecTest, ARangeSaysAllThatWasAsked) {
  etcdserverpb::RangeRequest read;
  ASSERT_TRUE(read.ParseFromString(Encode(
      RangeRequest{.range = {.key = "a", .end = std::string_view("\0", 1)},
                   .limit = 3,
                   .revision = Revision(4),
                   .sort_order = SortOrder::kDescend,
                   .sort_target = SortTarget::kValue,
                   .keys_only = true,
                   .count_only = true,
                   .min_mod_revision = Revision(5),
                   .max_mod_revision = Revision(6),
                   .min_create_revision = Revision(7),
                   .max_create_revision = Revision(8)},
      /*serializable=*/true)));
  EXPECT_EQ(node::MessageText(read),
            "key: \"a\" range_end: \"\\000\" limit: 3 revision: 4 sort_order: "
            "DESCEND sort_target: VALUE serializable: true keys_only: true "
            "count_only: true min_mod_revision: 5 max_mod_revision: 6 "
            "min_create_revision: 7 max_create_revision: 8");
}

TEST(CodecTest, ATransactionSaysAllThatWasAsked) {
  TxnRequest txn;
  txn.compare.push_back({.range = {.key = "a", .end = "b"},
                         .result = CompareResult::kNotEqual,
                         .target = CompareTarget::kLease,
                         .number = -1});
  txn.compare.push_back({.range = {.key = "c", .end = {}},
                         .target = CompareTarget::kValue,
                         .value = ""});
  txn.success.emplace_back(PutRequest{.key = "a",
                                      .value = "1",
                                      .lease = LeaseId(7),
                                      .prev_kv = true,
                                      .ignore_value = true,
                                      .ignore_lease = true});
  txn.failure.emplace_back(
      DeleteRangeRequest{.range = {.key = "a", .end = {}}, .prev_kv = true});
  auto nested = std::make_unique<TxnRequest>();
  nested->success.emplace_back(RangeRequest{.range = {.key = "r", .end = {}}});
  EXPECT_FALSE(engine::HasWrite(*nested));
  txn.failure.emplace_back(std::move(nested));
  EXPECT_TRUE(engine::HasWrite(txn));
  etcdserverpb::TxnRequest read;
  ASSERT_TRUE(read.ParseFromString(Encode(txn, /*serializable=*/false)));
  EXPECT_EQ(
      node::MessageText(read),
      "compare { result: NOT_EQUAL target: LEASE key: \"a\" lease: -1 "
      "range_end: \"b\" } compare { target: VALUE key: \"c\" value: \"\" } "
      "success { request_put { key: \"a\" value: \"1\" lease: 7 prev_kv: true "
      "ignore_value: true ignore_lease: true } } failure { "
      "request_delete_range { key: \"a\" prev_kv: true } } failure { "
      "request_txn { success { request_range { key: \"r\" } } } }");
}

TEST(CodecTest, AnswersAreReadWhole) {
  etcdserverpb::TxnResponse answer;
  answer.mutable_header()->set_revision(9);
  answer.set_succeeded(true);
  auto* const range = answer.add_responses()->mutable_response_range();
  range->mutable_header()->set_revision(9);
  range->add_kvs()->set_key("a");
  range->set_more(true);
  range->set_count(5);
  auto* const gone = answer.add_responses()->mutable_response_delete_range();
  gone->set_deleted(2);
  gone->add_prev_kvs()->set_value("old");
  answer.add_responses()->mutable_response_put()->mutable_prev_kv()->set_key(
      "p");
  answer.add_responses()->mutable_response_txn()->set_succeeded(true);

  const auto read = DecodeTxn(answer.SerializeAsString());
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->revision, Revision(9));
  EXPECT_TRUE(read->succeeded);
  ASSERT_EQ(read->responses.size(), 4U);
  const auto& read_range = std::get<RangeResult>(read->responses[0]);
  EXPECT_EQ(engine::DecodeKeyValue(read_range.kvs.at(0))->key, "a");
  EXPECT_TRUE(read_range.more);
  EXPECT_EQ(read_range.count, 5);
  const auto& read_gone = std::get<DeleteRangeResult>(read->responses[1]);
  EXPECT_EQ(read_gone.deleted, 2);
  EXPECT_EQ(engine::DecodeKeyValue(read_gone.prev.kvs.at(0))->value, "old");
  const auto& read_put = std::get<PutResult>(read->responses[2]);
  EXPECT_EQ(engine::DecodeKeyValue(read_put.prev.kvs.at(0))->key, "p");
  EXPECT_TRUE(
      std::get<std::unique_ptr<TxnResult>>(read->responses[3])->succeeded);
}

TEST(CodecTest, AnInvalidKeyValueIsDataLoss) {
  EXPECT_EQ(DecodeRange("\x12\x01\xff").status().code(), Code::kDataLoss);
  EXPECT_EQ(DecodePut("\x12\x01\xff").status().code(), Code::kDataLoss);
  EXPECT_EQ(DecodeDeleteRange("\x1a\x01\xff").status().code(), Code::kDataLoss);
}

TEST(CodecTest, WhatIsNoMessageIsSaid) {
  EXPECT_EQ(DecodeRange("\xff\xff").status().code(), Code::kDataLoss);
  EXPECT_EQ(DecodeTxn("\x1a\x02\x7a\x01").status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace strata::client
