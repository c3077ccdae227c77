#include "node/auth/access.h"

#include <gtest/gtest.h>

#include <memory>

#include "node/common/errors.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

// Reads [a, m), writes [c, d) and "k".
Access Limited() {
  auto account = std::make_shared<Account>();
  account->roles = {"own"};
  account->read.Grant({"a", "m"});
  account->write.Grant({"c", "d"});
  account->write.Grant({"k", ""});
  account->read.Merge();
  account->write.Merge();
  return Access({.user = "ann", .revision = 1}, account, Status::Ok());
}

TEST(AccessTest, APutNeedsItsKeyAndAllOfItsLease) {
  engine::LeaseTable leases;
  leases.Grant({.id = LeaseId(1), .ttl_seconds = 10});
  leases.Grant({.id = LeaseId(2), .ttl_seconds = 10});
  leases.Attach("c1", LeaseId(1));
  leases.Attach("z", LeaseId(2));
  InternalRaftRequest request;
  auto* const put = request.mutable_put();
  put->set_key("c2");
  EXPECT_EQ(Limited().Check(request, leases), Status::Ok());
  put->set_lease(1);
  EXPECT_EQ(Limited().Check(request, leases), Status::Ok());
  put->set_lease(2);
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
  put->clear_lease();
  put->set_key("z");
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
  request.mutable_lease_revoke()->set_id(2);
  request.clear_put();
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
}

TEST(AccessTest, NoKeyOfALeaseHidesBetweenGrantedRanges) {
  using namespace std::string_view_literals;
  for (const std::string_view other : {"b"sv, "d"sv, "j"sv, "k\0"sv, "z"sv}) {
    engine::LeaseTable leases;
    const LeaseId id(1);
    leases.Grant({.id = id, .ttl_seconds = 10});
    for (const char* key : {"c", "c1", "c\xff", "k"}) leases.Attach(key, id);
    EXPECT_EQ(Limited().CheckLeaseWrite(leases, id), Status::Ok());
    leases.Attach(other, id);
    EXPECT_EQ(Limited().CheckLeaseWrite(leases, id), errors::PermissionDenied())
        << other;
    EXPECT_EQ(Limited().CheckLeaseRead(leases, id).ok(), other < "m") << other;
  }
}

// Decided when the entry is applied, so a different result would leave the
// lease's keys on some members of a mixed cluster.
TEST(AccessTest, RootRevokesALeaseWithAnOldToken) {
  engine::LeaseTable leases;
  leases.Grant({.id = LeaseId(1), .ttl_seconds = 10});
  leases.Attach("k", LeaseId(1));
  InternalRaftRequest request;
  request.mutable_lease_revoke()->set_id(1);
  const auto account = std::make_shared<Account>();
  const Access old({.user = "ann", .revision = 1}, account,
                   errors::AuthOldRevision());
  EXPECT_EQ(old.Check(request, leases), errors::AuthOldRevision());
  account->is_root = true;
  EXPECT_EQ(old.Check(request, leases), Status::Ok());
}

TEST(AccessTest, WhoIsToldWhatWasBeforeHasToReadIt) {
  const engine::LeaseTable leases;
  InternalRaftRequest request;
  request.mutable_delete_range()->set_key("c");
  request.mutable_delete_range()->set_range_end("d");
  request.mutable_delete_range()->set_prev_kv(true);
  EXPECT_EQ(Limited().Check(request, leases), Status::Ok());
  auto blind = std::make_shared<Account>();
  blind->write.Grant({"c", "d"});
  blind->write.Merge();
  const Access writes({.user = "bob", .revision = 1}, blind, Status::Ok());
  EXPECT_EQ(writes.Check(request, leases), errors::PermissionDenied());
  request.mutable_delete_range()->clear_prev_kv();
  EXPECT_EQ(writes.Check(request, leases), Status::Ok());
}

// The branch that is not taken counts too, and so do transactions in it.
TEST(AccessTest, ATransactionNeedsAllOfItsBranches) {
  const engine::LeaseTable leases;
  const auto check = [&](const auto& fill) {
    InternalRaftRequest request;
    request.mutable_txn()->add_compare()->set_key("a");
    request.mutable_txn()->add_success()->mutable_request_put()->set_key("c");
    fill(request.mutable_txn());
    return Limited().Check(request, leases);
  };
  EXPECT_EQ(check([](auto*) {}), Status::Ok());
  EXPECT_EQ(check([](auto* txn) { txn->add_compare()->set_key("z"); }),
            errors::PermissionDenied());
  EXPECT_EQ(check([](auto* txn) {
              txn->add_failure()->mutable_request_put()->set_key("a");
            }),
            errors::PermissionDenied());
  EXPECT_EQ(check([](auto* txn) {
              auto* const inner =
                  txn->add_failure()->mutable_request_txn()->add_success();
              inner->mutable_request_range()->set_key("z");
            }),
            errors::PermissionDenied());
}

TEST(AccessTest, UsersSeeThemselves) {
  const engine::LeaseTable leases;
  InternalRaftRequest request;
  request.mutable_auth_user_get()->set_name("ann");
  EXPECT_EQ(Limited().Check(request, leases), Status::Ok());
  request.mutable_auth_user_get()->set_name("bob");
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
  request.clear_auth_user_get();
  request.mutable_auth_role_get()->set_role("own");
  EXPECT_EQ(Limited().Check(request, leases), Status::Ok());
  request.mutable_auth_role_get()->set_role("other");
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
  request.clear_auth_role_get();
  request.mutable_auth_user_list();
  EXPECT_EQ(Limited().Check(request, leases), errors::PermissionDenied());
  EXPECT_EQ(Access().Check(request, leases), Status::Ok());
}

}  // namespace
}  // namespace strata::node
