#include "engine/store/applied_state.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/testing/sim_loop.h"
#include "engine/backends/mem_backend.h"
#include "engine/errors.h"
#include "engine/read/range.h"
#include "engine/store/transaction.h"

namespace strata::engine {
namespace {

// The state of an empty store, and what becomes of it; no work is done.
struct Bed {
  Bed() {
    auto view = backend->NewView();
    CHECK_OK(view);
    CHECK_OK(
        state.Open(std::move(*view), {.flusher = loop.get()}, Logger::Null()));
  }

  // "value@mod", or "" if the key does not exist; as readers see it.
  std::string Get(std::string_view key) const {
    const auto result =
        ReadRange(*state.keyspace(), {.range = {key, {}}}, std::nullopt);
    CHECK_OK(result);
    if (result->kvs.empty()) return "";
    const auto kv = DecodeKeyValue(result->kvs[0]);
    CHECK_OK(kv);
    return std::string(kv->value) + "@" +
           std::to_string(kv->mod_revision.value());
  }

  SimWorld world;
  std::unique_ptr<SimLoop> loop = world.NewLoop("worker");
  std::unique_ptr<Backend> backend = NewMemBackend();
  Worker worker{loop.get()};
  AppliedState state{&worker, backend.get(), StoreOptions(),
                     [] {},   [] {},         Logger::Null()};
};

TEST(AppliedStateTest, AChangeIsSeenWhenItIsMade) {
  Bed bed;
  EXPECT_EQ(bed.state.Put({.key = "a", .value = "1"})->revision, Revision(2));
  EXPECT_EQ(bed.Get("a"), "1@2");
  EXPECT_EQ(bed.state.DeleteRange({.range = {"b", {}}})->revision, Revision(2))
      << "nothing was deleted";
  EXPECT_EQ(bed.state.DeleteRange({.range = {"a", {}}})->revision, Revision(3));
  EXPECT_EQ(bed.Get("a"), "");
}

TEST(AppliedStateTest, SeveralChangesAtOneRevisionAreSeenTogether) {
  Bed bed;
  bed.state.BeginEntry();
  PutResult result;
  CHECK_OK(bed.state.AddPut({.key = "a", .value = "1"}, &result));
  CHECK_OK(bed.state.AddPut({.key = "b", .value = "2"}, &result));
  EXPECT_EQ(bed.state.ReadRevision(), Revision(2));
  EXPECT_EQ(bed.Get("a"), "");
  EXPECT_EQ(bed.state.EndChanges(), Revision(2));
  EXPECT_EQ(bed.Get("a") + " " + bed.Get("b"), "1@2 2@2");
}

TEST(AppliedStateTest, AnEntryIsOpenUntilItEnds) {
  Bed bed;
  EXPECT_FALSE(bed.state.in_entry());
  bed.state.PutRecord(Table::kMembers, "m", "");
  EXPECT_TRUE(bed.state.in_entry());
  EXPECT_EQ(bed.state.flusher()->applied(), LogIndex(0));
  bed.state.EndEntry(LogIndex(7), Term(1));
  EXPECT_FALSE(bed.state.in_entry());
  EXPECT_EQ(bed.state.flusher()->applied(), LogIndex(7));
}

TEST(AppliedStateTest, ALeaseTakesItsKeysWithIt) {
  Bed bed;
  const LeaseId lease(5);
  EXPECT_EQ(bed.state.Put({.key = "a", .lease = lease}).status(),
            errors::LeaseNotFound());
  CHECK_OK(bed.state.GrantLease({.id = lease, .ttl_seconds = 9}));
  CHECK_OK(bed.state.Put({.key = "a", .lease = lease}));
  CHECK_OK(bed.state.Put({.key = "b", .lease = lease}));
  CHECK_OK(bed.state.Put({.key = "b"}));  // hangs on it no more
  EXPECT_EQ(*bed.state.RevokeLease(lease), Revision(5));
  EXPECT_EQ(bed.Get("a") + "," + bed.Get("b"), ",@4");
}

TEST(AppliedStateTest, WhatIsCompactedIsRefusedAtOnce) {
  Bed bed;
  for (int i = 0; i < 5; ++i) CHECK_OK(bed.state.Put({.key = "a"}));
  EXPECT_EQ(*bed.state.SetCompacted(Revision(4)), Revision(-1));
  EXPECT_EQ(*bed.state.SetCompacted(Revision(5)), Revision(4));
  EXPECT_EQ(bed.state.SetCompacted(Revision(5)).status(), errors::Compacted());
  EXPECT_EQ(bed.state.SetCompacted(Revision(7)).status(),
            errors::FutureRevision());
  EXPECT_EQ(
      ReadRange(*bed.state.keyspace(),
                {.range = {"a", {}}, .revision = Revision(4)}, std::nullopt)
          .status(),
      errors::Compacted());
}

TEST(TransactionTest, BranchesAreChosenBeforeAnythingChanges) {
  Bed bed;
  TxnRequest request;
  request.success.push_back(PutRequest{.key = "a", .value = "1"});
  auto nested = std::make_unique<TxnRequest>();
  // "a" has no version yet, whatever the put above does.
  nested->compare.push_back({.range = {"a", {}}, .number = 0});
  nested->success.push_back(PutRequest{.key = "b", .value = "2"});
  request.success.push_back(std::move(nested));
  request.success.push_back(RangeRequest{.range = {"a", {}}});
  const auto result = Transaction(request, &bed.state).Run();
  CHECK_OK(result);
  EXPECT_EQ(result->revision, Revision(2));
  EXPECT_EQ(bed.Get("a") + " " + bed.Get("b"), "1@2 2@2");
  EXPECT_EQ(std::get<RangeResult>(result->responses[2]).count, 1)
      << "operations see each other's changes";
}

TEST(TransactionTest, WhatIsRefusedChangesNothing) {
  Bed bed;
  TxnRequest request;
  request.success.push_back(PutRequest{.key = "a", .value = "1"});
  request.success.push_back(PutRequest{.key = "b", .lease = LeaseId(5)});
  EXPECT_EQ(Transaction(request, &bed.state).Run().status(),
            errors::LeaseNotFound());
  EXPECT_EQ(bed.Get("a"), "");
  EXPECT_FALSE(bed.state.in_entry());
  EXPECT_EQ(bed.state.ReadRevision(), Revision(1));
}

}  // namespace
}  // namespace strata::engine
