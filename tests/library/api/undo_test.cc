#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "library/db/gaps.h"
#include "library/db/undo/atomic_write.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class UndoTest : public ApiTest {
 protected:
  static std::string Listed(const StatusOr<UndoResult>& result) {
    if (!result.ok()) return result.status().ToString();
    std::string text;
    for (const UndoChange& change : result->changes) {
      text += change.key + " " + UndoActionName(change.action) + " " +
              change.before.value_or("-") + ">" + change.after.value_or("-") +
              " " + UndoOutcomeName(change.outcome) + "; ";
    }
    return text + (result->complete ? "complete" : "partial");
  }
  std::string All() { return Join(db_->NewIterator()); }
  static bool HasOwnCalls() {
    return !IsEtcd() && (GetParam() != Access::kWrapped || IsClient());
  }
};
INSTANTIATE_TEST_SUITE_P(, UndoTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(UndoTest, RestoresAPrefixInOneRevisionAndCanBeReversed) {
  for (const char* key : {"a1", "a2", "a4"}) Put(key, "1");
  const Revision then = Put("b", "1");
  Delete("a1");
  for (const char* key : {"a2", "a3", "b"}) Put(key, "2");
  const Revision now = Put("a4", "1");
  EXPECT_EQ(Listed(db_->Undo(
                then, {.prefix = "a", .dry_run = true, .keep_new = true})),
            "a1 create ->1 ; a2 change 2>1 ; a3 keep 2>- ; complete");
  const UndoResult done = db_->By("ann")->Undo(then, {.prefix = "a"}).value();
  EXPECT_EQ(done.written, 3U);
  EXPECT_EQ(db_->revision(), now + 1);
  EXPECT_EQ(All(), "a1=1, a2=1, a4=1, b=2");
  EXPECT_EQ(db_->History("a3").value().at(0).by, IsEtcd() ? "" : "ann");
  EXPECT_EQ(Listed(db_->Undo(then, {.prefix = "a"})), "complete");
  ASSERT_TRUE(db_->Undo(done.from).ok());
  EXPECT_EQ(All(), "a2=2, a3=2, a4=1, b=2");
}

TEST_P(UndoTest, ByKeyItLeavesAKeyThatChangesAfterThePlan) {
  const LeaseId lease = db_->GrantLease(600).value();
  ASSERT_TRUE(db_->Put({.key = "d", .value = "1", .lease = lease}).ok());
  for (const char* key : {"a", "b", "c"}) Put(key, "1");
  const Revision then = db_->revision();
  for (const char* key : {"a", "b", "c", "d"}) Put(key, "2");
  const auto interfere = [&](const UndoResult&) {
    Put("a", "3");
    Put("b", "1");
    return db_->RevokeLease(lease).ok();
  };
  EXPECT_EQ(Listed(db_->Undo(then, {.confirm = interfere, .atomic = false})),
            "a change 2>1 conflict; b change 2>1 written; c change 2>1 "
            "written; d change 2>1 lease_gone; partial");
  EXPECT_EQ(All(), "a=3, b=1, c=1, d=2");
  EXPECT_EQ(Listed(db_->Undo(then, {.begin = "d", .dry_run = true})),
            "d lease_gone 2>- ; partial");
}

TEST_P(UndoTest, RestoresALeaseButNeitherTakesNorReleasesALock) {
  const LeaseId lease = db_->GrantLease(600).value();
  const std::string id = HexId(static_cast<uint64_t>(lease.value()));
  ASSERT_TRUE(
      db_->Write(WriteBatch().Put("a", "1", lease).Put("old/" + id, "", lease))
          .ok());
  const Revision then = db_->revision();
  ASSERT_TRUE(db_->Write(WriteBatch()
                             .Delete("a")
                             .Delete("old/" + id)
                             .Put("new/" + id, "", lease))
                  .ok());
  EXPECT_EQ(Listed(db_->Undo(then)), "a create ->1 written; complete");
  EXPECT_EQ(db_->Get("a").value().value()->lease, lease);
}

TEST_P(UndoTest, AConfirmedPlanIsVoidIfAnyKeyEntersOrLeavesItsRange) {
  Fill(IsEtcd() ? 100 : 5000, "1");
  const Revision then = db_->revision();
  Put(Key(0), "2");
  for (const std::string& key : {Key(0), Key(7), Key(7) + "new"}) {
    const auto interfere = [&](const UndoResult& plan) {
      CHECK_OK(key.ends_with("new") ? store_.other()->Put(key, "").status()
                                    : store_.other()->Delete(key).status());
      return plan.atomic;
    };
    const UndoResult done = db_->Undo(then, {.confirm = interfere}).value();
    EXPECT_EQ(db_->revision(), done.from + 1);
    EXPECT_EQ(done.conflicts, std::vector{key});
    EXPECT_FALSE(done.complete);
  }
  EXPECT_EQ(db_->Undo(then, {.atomic = true}).value().written, 3U);
}

TEST_P(UndoTest, AConfirmedPlanOutlastsWhatDoesNotAlterIt) {
  const LeaseId lease = db_->GrantLease(600).value();
  const std::string candidate =
      "a/" + HexId(static_cast<uint64_t>(lease.value()));
  const std::function<Status()> events[] = {
      [&] { return db_->Compact(Put("b", "")); },
      [&] { return db_->Put("a/new", "").status(); },
      [&] { return db_->Put({candidate, "ann", lease}).status(); }};
  for (const auto& event : events) {
    const Revision then = Put("a", "1");
    Put("a", "2");
    EXPECT_EQ(Listed(db_->Undo(
                  then, {.prefix = "a",
                         .keep_new = &event == &events[1],
                         .confirm = [&](auto&) { return event().ok(); }})),
              "a change 2>1 written; complete");
  }
  EXPECT_EQ(db_->Undo(db_->revision() - 2).value().locks,
            std::vector{candidate});
}

TEST_P(UndoTest, PlansAgainAfterAConflict) {
  struct InterruptedDb : MinimalDb {
    using MinimalDb::MinimalDb;
    StatusOr<TxnResult> Txn(const TxnRequest& request) override {
      if (!request.success.empty() && std::exchange(first, false))
        CHECK_OK(Delete("b"));
      return MinimalDb::Txn(request);
    }
    bool first = true;
  };
  Put("a", "1");
  const Revision then = Put("b", "1");
  Put("a", "2");
  EXPECT_EQ(Listed(InterruptedDb(db_).Undo(then)),
            "a change 2>1 written; b create ->1 written; complete");
}

TEST_P(UndoTest, AnOutageDoesNotCostAWriteItsGuards) {
  struct FlakyDb : MinimalDb {
    using MinimalDb::MinimalDb;
    StatusOr<RangeResult> Range(const RangeRequest& request) const override {
      if (down) return UnavailableError("no leader");
      return MinimalDb::Range(request);
    }
    bool down = true;
  };
  FlakyDb db(db_);
  undo::AtomicWrite write(&db);
  EXPECT_FALSE(write
                   .Prepare({.from = Put("a", "1"),
                             .ranges = {{"a", "c"}},
                             .changes = {{.key = "b"}}})
                   .ok());
  Delete("a");
  db.down = false;
  EXPECT_FALSE(write.Commit(nullptr).value().committed);
}

TEST_P(UndoTest, IsAtomicIfItFitsIntoOneWrite) {
  Fill(300, std::string(4000, 'v'));
  const Revision then = db_->revision();
  ASSERT_TRUE(db_->DeleteRange({.range = {"k", "l"}}).ok());
  const auto plan = db_->Undo(then, {.dry_run = true, .atomic = true});
  if (IsLocal() || IsClient()) {
    EXPECT_EQ(plan.status().code(),
              IsLocal() ? Code::kOk : Code::kFailedPrecondition);
  }
  const UndoResult done = db_->Undo(then).value();
  EXPECT_EQ(done.written, 300U);
  EXPECT_EQ(done.atomic, plan.ok());
  EXPECT_EQ(done.atomic, db_->revision() == then + 2);
  EXPECT_EQ(Listed(db_->Undo(then)), "complete");
}

TEST_P(UndoTest, ARefusalWritesNothing) {
  const Revision then = Put("a", "1");
  const Revision now = Put("a", "2");
  EXPECT_EQ(db_->Undo(Revision()).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(db_->Undo(now + 1).status().code(), Code::kOutOfRange);
  EXPECT_EQ(db_->Undo(then, {.max_bytes = 10}).status().code(),
            Code::kResourceExhausted);
  EXPECT_EQ(
      db_->Undo(then, {.confirm = [](auto&) { return false; }}).status().code(),
      Code::kCanceled);
  EXPECT_EQ(Listed(db_->Undo(then, {.begin = "b", .end = "a"})), "complete");
  ASSERT_EQ(db_->Compact(now), Status::Ok());
  const Status compacted = db_->Undo(then).status();
  EXPECT_EQ(compacted.reason(), Reason::kCompacted);
  EXPECT_EQ(compacted.message(), db_->Get("a", then).status().message());
  EXPECT_EQ(db_->revision(), now);
}

TEST_P(UndoTest, GoesToAKeptTimeAndSparesKeysWithAnUnknownPast) {
  if (!HasOwnCalls()) GTEST_SKIP() << "not applicable: no rules";
  ASSERT_EQ(db_->Keep({"a", kTtlMax}), Status::Ok());
  ASSERT_TRUE(db_->Put("a", "1", std::chrono::hours(1)).ok());
  const Timestamp then = db_->History("a").value().at(0).time.value();
  Put("a", "2");
  ASSERT_EQ(db_->Compact(Put("b", "2")), Status::Ok());
  EXPECT_EQ(Listed(db_->Undo(then, {.begin = "a"})),
            "a change 2>1 written; b unknown ->- ; partial");
  EXPECT_EQ(All(), "a=1, b=2");
  EXPECT_TRUE(db_->GetWithDeadline("a").value()->deadline.has_value());
  EXPECT_EQ(db_->RemoveKeepRule("a"), Status::Ok());
}

TEST_P(UndoTest, ReadsOnlyTheChangedPartsBetweenPurgedKeys) {
  if (!HasOwnCalls() || GetParam() != Access::kDirect)
    GTEST_SKIP() << "not applicable: one purge suffices";
  const std::string between = Key(7) + "x";
  const Revision then = Put(between, "1");
  Fill(40, "");
  ASSERT_TRUE(db_->Purge({.key = "k", .prefix = true}).ok());
  Put(Key(20), "");
  const Revision now = Delete(between);
  int parts = 0;
  const auto count = [&parts](const KeyBounds&) {
    ++parts;
    return Status::Ok();
  };
  EXPECT_EQ(api::ForEachPart(api::GapsAt(*db_, then), {"k", "l"}, count,
                             nullptr, api::ChangesBetween(db_, then, now)),
            Status::Ok());
  EXPECT_EQ(parts, 3);
  EXPECT_EQ(db_->Undo(then, {.prefix = "k"}).value().written, 1U);
  EXPECT_EQ(Text(db_->Get(between)), between + "=1");
  EXPECT_EQ(db_->Compact(db_->revision()), Status::Ok());
}

}  // namespace
}  // namespace strata::api_test
