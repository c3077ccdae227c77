#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "library/db/forwarding_db.h"
#include "strata/prefixed.h"
#include "strata/transaction.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

// Purges the key "z" after its first transaction.
struct PurgingDb : api::ForwardingDb<PurgingDb, Db> {
  explicit PurgingDb(Db* db) : inner(db) {}

  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    auto result = inner->Txn(request);
    if (!std::exchange(purged, true)) CHECK_OK(inner->Purge({"z"}));
    return result;
  }
  Status Close() override { return Status::Ok(); }
  bool closed() const override { return false; }
  auto Forward(api::CallKind /*kind*/, const auto& body) const {
    return body(*inner);
  }

  Db* const inner;
  bool purged = false;
};

// Fails its second transaction.
struct FailingDb : api::ForwardingDb<FailingDb, Db> {
  explicit FailingDb(Db* db) : inner(db) {}

  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    if (++calls == 2) return UnavailableError("the connection is lost");
    return inner->Txn(request);
  }
  Status Close() override { return Status::Ok(); }
  bool closed() const override { return false; }
  auto Forward(api::CallKind /*kind*/, const auto& body) const {
    return body(*inner);
  }

  Db* const inner;
  int calls = 0;
};

class RevertTest : public ApiTest {
 protected:
  Revision Write(const char* author, const WriteBatch& batch) {
    return db_->By(author)->Write(batch).value().revision;
  }
  std::string All() { return Join(db_->NewIterator()); }
  static bool HasOwnCalls() {
    return !IsEtcd() && (GetParam() != Access::kWrapped || IsClient());
  }
};
INSTANTIATE_TEST_SUITE_P(, RevertTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(RevertTest, WritesTheInverseAndTouchesNothingElse) {
  Write("ann", WriteBatch().Put("a", "1").Put("b", "1"));
  const Revision mistake =
      Write("bob", WriteBatch().Put("c", "2").Delete("a").Put("b", "2"));
  Put("b", "2");  // the same value is no conflict
  const Revision later = Put("d", "3");
  EXPECT_EQ(db_->Revert({.revision = mistake, .dry_run = true})
                .value()
                .changes.size(),
            3U);
  EXPECT_EQ(db_->By("cy")->Revert(mistake).value().revision, later + 1);
  EXPECT_EQ(All(), "a=1, b=1, d=3");
  EXPECT_EQ(db_->History("a").value().at(0).by, IsEtcd() ? "" : "cy");
  EXPECT_EQ(db_->Revert(mistake).status().code(), Code::kAborted);
  CHECK_OK(db_->Revert(later + 1));
  EXPECT_EQ(All(), "b=2, c=2, d=3");
  CHECK_OK(db_->Revert({.revision = mistake, .prefix = "c"}));
  EXPECT_EQ(All(), "b=2, d=3");
  EXPECT_EQ(db_->Revert({.revision = mistake, .prefix = "x"}).status().code(),
            Code::kNotFound);
  EXPECT_EQ(db_->Revert(later + 9).status().reason(), Reason::kFutureRevision);
}

TEST_P(RevertTest, ListsTheRevisionsThatHadKeysOutsideThePrefix) {
  const Revision after = Put("x", "");
  const Revision before = Write("", WriteBatch().Put("a", "").Put("k1", ""));
  const Revision whole = Write("", WriteBatch().Put("k2", "").Put("k3", ""));
  // These puts move the next revision so far away that the revert reads it in a
  // separate call.
  for (int i = 0; i < 40; ++i) Put("x", "");
  const Revision behind = Write("", WriteBatch().Put("k4", "").Put("z", ""));
  const RevertResult done =
      db_->Revert({.after = after, .prefix = "k"}).value();
  EXPECT_EQ(done.reverted, (std::vector{behind, whole, before}));
  EXPECT_EQ(done.partial, (std::vector{behind, before}));
  EXPECT_TRUE(done.complete);
  EXPECT_EQ(All(), "a=, x=, z=");
  EXPECT_TRUE(db_->Revert(done.revision).value().partial.empty());
  EXPECT_EQ(Prefixed(db_, "k")->Revert(behind).value().partial,
            std::vector{behind});
  EXPECT_TRUE(Prefixed(db_, "k")->Revert(whole).value().partial.empty());
}

TEST_P(RevertTest, AWholeRevisionIsRevertedDespiteAGapUnderThePrefix) {
  if (!HasOwnCalls()) GTEST_SKIP() << "not applicable: no rules";
  CHECK_OK(db_->Keep({"k", kTtlMax}));
  CHECK_OK(db_->Keep({"k/hits", Duration::zero()}));
  const Revision whole = Write("", WriteBatch().Put("k/a", "").Put("kz", ""));
  const Revision part =
      Write("", WriteBatch().Put("k/b", "").Put("k/hits", "0"));
  CHECK_OK(db_->Compact(Put("k/hits", "1")));
  const RevertResult done =
      db_->Revert({.revision = whole, .prefix = "k/"}).value();
  EXPECT_EQ(done.partial, std::vector{whole});
  EXPECT_TRUE(done.complete);
  EXPECT_EQ(db_->Revert({.revision = part, .prefix = "k/"}).status().reason(),
            Reason::kCompacted);
  EXPECT_EQ(All(), "k/b=, k/hits=1, kz=");
  CHECK_OK(db_->RemoveKeepRule("k/hits"));
  CHECK_OK(db_->RemoveKeepRule("k"));
}

TEST_P(RevertTest, SkipsARevisionThatConflictsAsAWhole) {
  if (IsEtcd()) GTEST_SKIP() << "not applicable: no authors";
  RevertOptions options = {.made_by = "bob", .after = Put("a", "0")};
  const Revision first = Write("bob", WriteBatch().Put("a", "1").Put("b", "1"));
  const Revision anns = Write("ann", WriteBatch().Put("b", "2"));
  const Revision last = Write("bob", WriteBatch().Put("b", "3").Put("c", "3"));
  const std::string text = RevertConflict{first, "b", anns, "ann"}.ToString();
  EXPECT_EQ(db_->Revert(options).status(), Status(Code::kAborted, text));
  EXPECT_EQ(db_->revision(), last);
  options.skip_conflicts = true;
  const RevertResult done = db_->Revert(options).value();
  EXPECT_EQ(done.reverted, std::vector{last});
  EXPECT_EQ(done.skipped.at(0).ToString(), text);
  EXPECT_FALSE(done.complete);
  EXPECT_EQ(All(), "a=1, b=2");
  options.made_by = "Bob";
  EXPECT_FALSE(db_->Revert(options).value().complete);
}

TEST_P(RevertTest, WritesOnlyTheConfirmedPlan) {
  const Revision after = Put("a", "1") - 1;
  Put("b", "1");
  const auto interfere = [&](auto&) { return db_->Put("a", "2").ok(); };
  EXPECT_EQ(
      db_->Revert(
             {.after = after, .skip_conflicts = true, .confirm = interfere})
          .status()
          .code(),
      Code::kAborted);
  EXPECT_EQ(All(), "a=2, b=1");
  // The error says to try again.
  CHECK_OK(
      db_->Revert({.after = after, .confirm = [](auto&) { return true; }}));
  EXPECT_EQ(All(), "");
}

TEST_P(RevertTest, IsPartOfATransaction) {
  Put("a", "1");
  Revision mistake;
  Status end = NotFoundError("changed my mind");
  const auto body = [&](Transaction& txn) -> Status {
    RETURN_IF_ERROR(txn.Increment("reverts", 1).status());
    const OutsideTransaction rival;
    if (mistake == Revision()) mistake = Put("a", "2");  // after its first read
    RETURN_IF_ERROR(txn.Revert({.revision = mistake}).status());
    EXPECT_EQ(Text(txn.Get("a")), "a=1");
    return end;
  };
  EXPECT_EQ(Transact(db_, body).status(), end);
  end = Status::Ok();
  EXPECT_EQ(Transact(db_, body).value(), mistake + 1);
  EXPECT_EQ(All(), "a=1, reverts=1");
}

TEST_P(RevertTest, RestoresLeasesAndDeadlinesButNoLeadership) {
  const LeaseId lease = db_->GrantLease(600).value();
  const std::string leader = "e/" + HexId(static_cast<uint64_t>(lease.value()));
  const Revision elected = Write("", WriteBatch().Put(leader, "ann", lease));
  EXPECT_EQ(db_->Revert(elected).value().locks, std::vector{leader});
  Write("", WriteBatch().Put("a", "1", lease));
  CHECK_OK(db_->Revert(Write("", WriteBatch().Delete("a").Delete(leader))));
  EXPECT_EQ(All(), "a=1");
  EXPECT_EQ(db_->Get("a").value().value()->lease, lease);
  const Revision detached = Write("", WriteBatch().Put("a", "2").Put("b", "2"));
  CHECK_OK(db_->RevokeLease(lease));
  EXPECT_TRUE(db_->Revert({.revision = detached, .skip_conflicts = true})
                  .value()
                  .skipped.at(0)
                  .expired);
  EXPECT_EQ(All(), "a=2, b=2");
  if (!HasOwnCalls()) return;
  CHECK_OK(db_->Put("t", "1", std::chrono::hours(1)));
  CHECK_OK(db_->Revert(Put("t", "1")));
  EXPECT_TRUE(db_->GetWithDeadline("t").value()->deadline.has_value());
}

TEST_P(RevertTest, ACompactedRevisionMustBeWholeOrNeedsAPrefix) {
  if (!HasOwnCalls()) GTEST_SKIP() << "not applicable: no rules";
  CHECK_OK(db_->Keep({"k", kTtlMax}));
  const Revision whole = Write("", WriteBatch().Put("k1", "").Put("k2", ""));
  const Revision parts[] = {
      Write("", WriteBatch().Put("a", "").Put("k3", "")),
      Write("", WriteBatch().Put("k4", "").Put("z", "")),
      Write("", WriteBatch().Put("k5", "").Put("k6", ""))};
  const Revision gone = Put("b", "");
  CHECK_OK(db_->Compact(Delete("k6")));
  CHECK_OK(
      db_->Revert({.revision = whole, .dry_run = true}));  // perhaps unsaved
  CHECK_OK(db_->Purge({"k6"}));
  CHECK_OK(db_->Revert(whole));
  EXPECT_EQ(db_->Revert(gone).status().reason(), Reason::kCompacted);
  for (const Revision part : parts) {
    EXPECT_EQ(db_->Revert(part).status().reason(), Reason::kCompacted);
    const RevertResult done =
        db_->Revert({.revision = part, .prefix = "k"}).value();
    EXPECT_EQ(done.partial, std::vector{part});
    // The store cannot rule out that the missing change was one of the key k6.
    EXPECT_EQ(done.uncertain, std::vector{part});
    EXPECT_FALSE(done.complete);
  }
  EXPECT_EQ(All(), "a=, b=, z=");
  CHECK_OK(db_->RemoveKeepRule("k"));
  CHECK_OK(db_->Compact(db_->revision()));
}

TEST_P(RevertTest, APurgeDuringTheConfirmationIsNotTakenBack) {
  if (!HasOwnCalls() || GetParam() != Access::kDirect)
    GTEST_SKIP() << "not applicable: one kind of purge suffices";
  const auto purge = [&](auto&) { return db_->Purge({"a"}).ok(); };
  Put("a", "secret");
  EXPECT_FALSE(db_->Revert({.revision = Delete("a"), .confirm = purge}).ok());
  for (const bool deleted : {true, false}) {
    const Revision then = Put("a", "secret");
    deleted ? Delete("a") : Put("a", "new");
    EXPECT_FALSE(db_->Undo(then, {.confirm = purge}).value().complete);
  }
  EXPECT_EQ(All(), "a=new");
  CHECK_OK(db_->Compact(db_->revision()));
}

TEST_P(RevertTest, APurgeDuringATransactionOrTheWritesIsNotTakenBack) {
  if (!HasOwnCalls() || GetParam() != Access::kDirect)
    GTEST_SKIP() << "not applicable: one kind of purge suffices";
  Put("z", "secret");
  const Revision rotated = Put("z", "new");
  const auto body = [&](Transaction& txn) -> Status {
    RETURN_IF_ERROR(txn.Revert({.revision = rotated}).status());
    return db_->Purge({"z"}).status();
  };
  EXPECT_EQ(Transact(db_, body).status().reason(), Reason::kCompacted);
  EXPECT_EQ(All(), "z=new");

  // These values take several transactions.
  for (const char* const key : {"a", "b", "c"})
    Put(key, std::string(600'000, 'x'));
  const Revision then = Put("z", "secret");
  Write("", WriteBatch().Delete("a").Delete("b").Delete("c").Put("z", "new"));
  const UndoResult undone =
      PurgingDb(db_).Db::Undo(then, {.atomic = false}).value();
  EXPECT_EQ(undone.written, 3U);
  EXPECT_FALSE(undone.complete);
  EXPECT_EQ(Text(db_->Get("z")), "z=new");
  CHECK_OK(db_->Compact(db_->revision()));
}

TEST_P(RevertTest, APrefixDoesNotHideAPurgedPartOfTheRevision) {
  if (!HasOwnCalls()) GTEST_SKIP() << "not applicable: no purges";
  Write("", WriteBatch().Put("k/ann", "9").Put("k/bob", "0"));
  const Revision paid =
      Write("", WriteBatch().Put("k/ann", "5").Put("k/bob", "4"));
  const Revision other = Write("", WriteBatch().Put("k/cy", "1").Put("z", "1"));
  Put("k/bob", "3");
  Put("k/bob", "4");
  CHECK_OK(db_->Purge({"k/bob"}));
  EXPECT_EQ(db_->Revert({.revision = paid, .prefix = "k/"}).status().reason(),
            Reason::kCompacted);
  EXPECT_EQ(db_->Revert({.after = paid - 1, .until = other, .prefix = ""})
                .status()
                .reason(),
            Reason::kCompacted);
  CHECK_OK(db_->Revert({.revision = other, .prefix = "k/"}));
  CHECK_OK(db_->Revert({.revision = paid, .prefix = "k/a"}));
  EXPECT_EQ(All(), "k/ann=9, k/bob=4, z=1");
  CHECK_OK(db_->Compact(db_->revision()));
}

TEST_P(RevertTest, AnInterruptedUndoCanBeFinishedOrReversed) {
  Revision to;
  for (const char* const key : {"a", "b", "c"})
    to = Put(key, std::string(600'000, 'x'));
  const auto count = [this] {
    return db_->Range({.range = {"a", "d"}, .count_only = true}).value().count;
  };
  for (const bool finishes : {false, true}) {
    const Revision from = db_->DeleteRange({.range = {"a", "d"}})->revision;
    const Status error =
        FailingDb(db_).Db::Undo(to, {.atomic = false}).status();
    EXPECT_EQ(error.hint(),
              "the undo has restored 1 key; undo to revision " +
                  std::to_string(to.value()) + " to finish it, or to " +
                  std::to_string(from.value()) + " to reverse it");
    EXPECT_TRUE(db_->Undo(finishes ? to : from).value().complete);
    EXPECT_EQ(count(), finishes ? 3 : 0);
  }
}

TEST_P(RevertTest, AWriteSaysWhetherItHasARevisionOfItsOwn) {
  EXPECT_FALSE(db_->Write(WriteBatch().Put("a", "")).value().unchanged);
  for (const bool again : {false, true})
    EXPECT_EQ(db_->Write(WriteBatch().Delete("a")).value().unchanged, again);
}

TEST_P(RevertTest, RefusesMoreThanOneWrite) {
  Fill(200, "");
  const Revision mistake =
      db_->DeleteRange({.range = {"k", "l"}}).value().revision;
  EXPECT_EQ(
      db_->Revert({.revision = mistake, .max_bytes = 1000}).status().code(),
      Code::kResourceExhausted);
  const Status planned =
      db_->Revert({.revision = mistake, .dry_run = true}).status();
  if (IsClient()) {
    EXPECT_EQ(planned.reason(), Reason::kTooManyOps);
  }
  EXPECT_EQ(db_->Revert(mistake).status(), planned);
  EXPECT_EQ(db_->revision(), mistake + (planned.ok() ? 1 : 0));
}

}  // namespace
}  // namespace strata::api_test
