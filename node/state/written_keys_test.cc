#include <gtest/gtest.h>

#include "node/state/command.h"

namespace strata::node {
namespace {

TEST(WrittenKeysTest, PutsDeletesAndTheSuccessOfATransaction) {
  std::vector<etcdserverpb::InternalRaftRequest> requests(4);
  requests[0].mutable_put()->set_key("a");
  requests[1].mutable_delete_range()->set_key("b");
  requests[2].mutable_lease_grant()->set_ttl(1);
  etcdserverpb::TxnRequest* const txn = requests[3].mutable_txn();
  txn->add_success()->mutable_request_put()->set_key("c");
  txn->add_success()->mutable_request_range()->set_key("read");
  txn->add_success()->mutable_request_delete_range()->set_key("d");
  txn->add_failure()->mutable_request_put()->set_key("failure");
  std::vector<std::string_view> keys;
  for (const auto& request : requests) AddWrittenKeys(request, &keys);
  EXPECT_EQ(keys, (std::vector<std::string_view>{"a", "b", "c", "d"}));
}

}  // namespace
}  // namespace strata::node
