#include "extras/proxy/cluster/key_prefix.h"

#include <gtest/gtest.h>

#include <string>

namespace strata::proxy {
namespace {

const std::string kNoEnd(1, '\0');

// The range that is sent to the member, as "key..end".
std::string Asked(const std::string& prefix, const std::string& key,
                  const std::string& end) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_range_end(end);
  KeyPrefix(prefix).Add(&request);
  return request.key() + ".." + request.range_end();
}

TEST(KeyPrefixTest, KeepsRangesInside) {
  EXPECT_EQ(Asked("ns/", "a", ""), "ns/a..");
  EXPECT_EQ(Asked("ns/", "a", "b"), "ns/a..ns/b");
  EXPECT_EQ(Asked("ns/", "a", kNoEnd), "ns/a..ns0");
  EXPECT_EQ(Asked("a\xff", "k", kNoEnd), "a\xffk..b");
  EXPECT_EQ(Asked("\xff", "k", kNoEnd), "\xffk.." + kNoEnd);
  // An empty key is left for the member to reject.
  EXPECT_EQ(Asked("ns/", "", ""), "..");
}

TEST(KeyPrefixTest, ReachesIntoTransactions) {
  etcdserverpb::TxnRequest request;
  request.add_compare()->set_key("c");
  auto* const inner = request.add_success()->mutable_request_txn();
  inner->add_failure()->mutable_request_put()->set_key("p");
  inner->add_failure()->mutable_request_delete_range()->set_key("d");
  KeyPrefix("ns/").Add(&request);
  EXPECT_EQ(request.compare(0).key(), "ns/c");
  const auto& failure = request.success(0).request_txn().failure();
  EXPECT_EQ(failure[0].request_put().key(), "ns/p");
  EXPECT_EQ(failure[1].request_delete_range().key(), "ns/d");
}

TEST(KeyPrefixTest, HidesKeysOfALeaseThatAreOutside) {
  etcdserverpb::LeaseTimeToLiveResponse answer;
  for (const char* key : {"other", "ns/a", "ns"}) answer.add_keys(key);
  KeyPrefix("ns/").Remove(&answer);
  ASSERT_EQ(answer.keys_size(), 1);
  EXPECT_EQ(answer.keys(0), "a");
}

TEST(KeyPrefixTest, AWatchOfNoKeyIsOneOfTheFirstInside) {
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_range_end(kNoEnd);
  KeyPrefix("ns/").Add(&request);
  EXPECT_EQ(request.create_request().key(), "ns/" + kNoEnd);
  EXPECT_EQ(request.create_request().range_end(), "ns0");
}

TEST(KeyPrefixTest, WhatIsNoRequestStaysNone) {
  const KeyPrefix prefix("ns/");
  std::string bytes = "\x0a\x7fshort";
  prefix.TranslateRequest("/etcdserverpb.KV/Put", &bytes);
  EXPECT_FALSE(etcdserverpb::PutRequest().ParseFromString(bytes));
  // An unknown field could contain a key, so it is dropped.
  etcdserverpb::PutRequest put;
  put.set_key("a");
  bytes = put.SerializeAsString() + "\xfa\x01\x03key";
  prefix.TranslateRequest("/etcdserverpb.KV/Put", &bytes);
  put.set_key("ns/a");
  EXPECT_EQ(bytes, put.SerializeAsString());
}

}  // namespace
}  // namespace strata::proxy
