// Db::Revert and Transaction::Revert.
#include "library/db/undo/revert.h"

#include <algorithm>
#include <map>
#include <new>
#include <span>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/limits.h"
#include "base/shortage.h"
#include "base/text.h"
#include "engine/errors.h"
#include "library/db/txn/attempt.h"
#include "library/db/undo/key_rules.h"
#include "library/db/undo/limits.h"
#include "library/db/undo/purge_check.h"
#include "library/db/undo/remedies.h"
#include "library/db/undo/revisions.h"

namespace strata {
namespace undo {
namespace {

// Describe skips at most this many ignored changes. After that, the error names
// no writer.
constexpr int kIgnoredChangesMax = 1000;

bool SameValue(const std::optional<Record>& a, const std::optional<Record>& b) {
  return a && b ? (*a)->value == (*b)->value : !a && !b;
}

bool TouchesLock(const KeyDiff& key) {
  return MayBeLock(OrNull(key.before)) || MayBeLock(OrNull(key.after));
}

Status WithSizeRemedy(const Status& error, const RevertOptions& options) {
  if (!IsTooLarge(error)) return error;
  return error.WithHint(Format(
      "a revert is one write, and this one exceeds the store's {}, so nothing "
      "was written; raise that limit, {}, or use undo, which can take several "
      "writes",
      error.reason() == Reason::kTooManyOps
          ? "max_txn_ops (--max-txn-ops of a server, by default 128 keys)"
          : "max_request_bytes (--max-request-bytes of a server)",
      RemedyForSize(options)));
}

// Takes the revisions back one at a time, the newest first, on a copy of their
// keys. Say bob has set k from a to b in revision 5, ann to c in 6, and bob to
// d in 7. Reverting 7 finds d, and leaves c. Reverting 5 expects b, and so
// conflicts with ann's change.
//
// It compares values, so a change that was itself reverted is no conflict.
class Reversal {
 public:
  // The arguments outlive this object.
  Reversal(Db* db, Transaction* txn, const RevertOptions& options,
           const ValueRules& rules)
      : db_(*db), txn_(*txn), options_(options), rules_(rules) {}

  // Makes Plan assume that the keys are still as `revision` has left them,
  // instead of reading each. The commit fails if that is wrong.
  void Assume(const RevisionDiff& revision) {
    assumes_ = true;
    api::Attempt& attempt = api::AttemptOf(txn_);
    attempt.NoteRevision(revision.revision);
    for (const KeyDiff& diff : revision.keys) {
      if (TouchesLock(diff)) continue;
      keys_[diff.key()].now = diff.after;
      attempt.NoteKey(diff.key(), diff.after ? revision.revision : Revision());
    }
  }

  // Reads the keys through the transaction.
  Status Plan(std::span<const RevisionDiff> revisions) {
    RETURN_IF_ERROR(ReadKeys(revisions));
    // Only the finished plan shows that a key's earlier value has expired. Its
    // revisions then conflict, so the plan is made again with the key marked.
    for (bool again = true; std::exchange(again, false);) {
      RETURN_IF_ERROR(Decide(revisions));
      for (const Change& change : changes_) {
        if (IsLeftDifferent(change))
          again = keys_.at(change.key).expired = true;
      }
    }
    // A name that matches nothing is probably misspelled, as "Bob" for "bob".
    if (revisions.empty() && (options_.made_by || options_.user))
      result_.complete = false;
    if (result_.reverted.empty()) return Status::Ok();
    return rules_.Review(result_.reverted.back() - 1, read_at(), &changes_);
  }

  // Refuses a plan that exceeds one write, so that a dry run fails where the
  // commit would. If the store does not report its limit in bytes, only the
  // commit finds out.
  Status CheckSize() const {
    TxnSize size = {.assumed_bytes_max = UINT64_MAX};
    for (const auto& [name, key] : keys_) {
      if (!key.is_lock) size.AddCompare({.key = name});
    }
    for (const Change& change : changes_) {
      if (IsWrite(change.action) && !change.alone)
        size.AddWrite(ChangeView::Of(change));
    }
    if (size.compares == 0) return Status::Ok();
    return WithSizeRemedy(
        ProbeLimits(&db_, keys_.begin()->first, size).status(), options_);
  }

  void Buffer() {
    const bool expires = std::ranges::any_of(changes_, &Change::deadline);
    const int64_t now = expires ? SystemWallNow() : 0;
    for (const Change& change : changes_) {
      if (change.alone) continue;
      if (change.action == Action::kDelete) txn_.Delete(change.key);
      if (!IsPut(change.action)) continue;
      // If the deadline has passed since the plan was made, the key gets the
      // shortest TTL, and expires immediately.
      txn_.Put(
          ChangeView::Of(change).ToPut(std::min(now, change.deadline - 1)));
    }
  }

  // A transaction may stay open for long, and a purge may remove a restored
  // value in that time. This lets the commit check for that.
  void NoteRestored() {
    for (const Change& change : changes_) {
      if (!IsPut(change.action)) continue;
      api::AttemptOf(txn_).NoteRestored(change.key, keys_.at(change.key).as_of);
    }
  }

  RevertResult TakeResult() {
    if (!result_.skipped.empty() || !result_.uncertain.empty())
      result_.complete = false;
    for (Change& change : changes_) {
      if (change.action == Action::kLeave) result_.complete = false;
      if (change.action == Action::kLock) {
        result_.locks.push_back(std::move(change.key));
      } else {
        result_.changes.push_back(Listed(std::move(change)));
      }
    }
    return std::move(result_);
  }

 private:
  struct Key {
    bool is_lock = false;  // a lock is only listed in the result, and not read
    std::optional<Record> now;
    // Its state after the revisions that have been taken back so far.
    std::optional<Record> wanted;
    Revision as_of;        // at which it had `wanted`; 0: that is still `now`
    bool expired = false;  // as in RevertConflict
    // It becomes `wanted` if no key of the current revision conflicts.
    std::optional<Record> earlier = std::nullopt;
  };

  // The change of a key that is in the way of a revert.
  struct Obstacle {
    RevertConflict conflict = {};
    // False for an expiry: a revert does not bring an expired value back.
    bool can_be_reverted = false;
  };

  Status ReadKeys(std::span<const RevisionDiff> revisions) {
    for (const RevisionDiff& revision : revisions) {
      for (const KeyDiff& diff : revision.keys) {
        Key& key = keys_[diff.key()];
        if (TouchesLock(diff))
          key = {true, diff.after, diff.before, revision.revision - 1};
      }
    }
    if (keys_.size() > limits::kMaxTxnOps) RETURN_IF_ERROR(CheckSize());
    for (auto& [name, key] : keys_) {
      if (key.is_lock || assumes_) continue;
      ASSIGN_OR_RETURN(key.now, txn_.Get(name));
      if (key.now && (*key.now)->mod_revision == Revision()) {
        // The transaction has put this value, so it has no revision yet.
        // KeyRules would take the revision 0 for an absent key.
        KeyValue own = **key.now;
        own.mod_revision = Revision(INT64_MAX);
        key.now = Record::Copy(own);
      }
    }
    return Status::Ok();
  }

  Status Decide(std::span<const RevisionDiff> revisions) {
    changes_.clear();
    result_ = {};
    for (auto& [name, key] : keys_) {
      if (key.is_lock) continue;
      key.wanted = key.now;
      key.as_of = {};
    }
    for (const RevisionDiff& revision : revisions)
      RETURN_IF_ERROR(TakeBack(revision));
    KeyRules rules(
        {.store = &db_,
         .past_deadlines = std::bind_front(&Reversal::PastDeadlines, this),
         .present_deadlines = std::bind_front(&Reversal::NowDeadlines, this),
         .add = [this](Change change) {
           changes_.push_back(std::move(change));
           return Status::Ok();
         }});
    for (const auto& [name, key] : keys_) {
      if (key.as_of != Revision())
        RETURN_IF_ERROR(rules.Add(OrNull(key.wanted), OrNull(key.now)));
    }
    return rules.Flush();
  }

  Status TakeBack(const RevisionDiff& revision) {
    for (const KeyDiff& diff : revision.keys) {
      Key& key = keys_.at(diff.key());
      key.earlier = key.wanted;
      const bool same = rules_.TakeBack(diff, &key.earlier);
      if (key.is_lock || (same && !key.expired)) continue;
      Obstacle obstacle = same ? Obstacle{.conflict = {.expired = true}}
                               : Describe(revision.revision, diff.key());
      obstacle.conflict.revision = revision.revision;
      obstacle.conflict.key = diff.key();
      if (!options_.skip_conflicts) return Refusal(revision, obstacle);
      result_.skipped.push_back(std::move(obstacle.conflict));
      return Status::Ok();
    }
    for (const KeyDiff& diff : revision.keys) {
      Key& key = keys_.at(diff.key());
      if (key.is_lock) continue;
      key.wanted = std::move(key.earlier);
      key.as_of = revision.revision - 1;
    }
    result_.reverted.push_back(revision.revision);
    if (revision.partial) result_.partial.push_back(revision.revision);
    if (revision.uncertain) result_.uncertain.push_back(revision.revision);
    return Status::Ok();
  }

  Status Refusal(const RevisionDiff& revision, const Obstacle& obstacle) const {
    const bool is_back =
        std::ranges::all_of(revision.keys, [this](const KeyDiff& diff) {
          const std::optional<Record>& wanted = keys_.at(diff.key()).wanted;
          return SameValue(wanted, diff.before) ||
                 rules_.Ignores({diff.before, wanted});
        });
    const std::string undo = Format("undo that revision's keys to revision {}",
                                    revision.revision.value() - 1);
    std::string hint = "nothing was written";
    if (is_back && !obstacle.conflict.expired)
      hint += "; that revision seems to be reverted already";
    if (options_.revision == Revision()) {
      hint +=
          "; to revert the other revisions, set `skip_conflicts` "
          "(--skip-conflicts)";
    } else if (obstacle.conflict.expired) {
      hint += Format("; to restore all but that key, {}", undo);
    } else if (!is_back) {
      // The conflict names only the key's last change. If there were several,
      // reverting that one is not enough.
      hint += obstacle.can_be_reverted
                  ? "; revert the key's later changes, the newest first, or "
                  : "; ";
      hint += Format("{}, which discards their later changes", undo);
    }
    return Status(Code::kAborted, obstacle.conflict.ToString()).WithHint(hint);
  }

  // Finds the key's last change after `revision`, unless its history cannot be
  // read. The result is cached, because many revisions may conflict with it.
  Obstacle Describe(Revision revision, std::string_view name) {
    const Revision as_of = keys_.at(name).as_of;
    const auto [known, is_new] = writers_.try_emplace({name, as_of});
    Revision at = as_of != Revision() ? as_of : read_at();
    for (int i = 0; is_new && i < kIgnoredChangesMax; ++i) {
      const auto found = db_.History(name, {.limit = 2, .revision = at});
      if (!found.ok() || found->empty()) break;
      const WatchedChange& last = found->front();
      at = last.kv->mod_revision - 1;
      if (found->size() == 2 && last.kv->version > 1 &&
          rules_.Ignores({found->back().kv, last.kv}))
        continue;
      const bool may_be_expiry =
          last.expired() ||
          (last.is_delete && found->back().kv->lease != LeaseId());
      known->second = {
          {.changed = last.kv->mod_revision, .by = last.by, .user = last.user},
          !may_be_expiry};
      break;
    }
    const Obstacle& found = known->second;
    return found.conflict.changed > revision ? found : Obstacle();
  }

  Revision read_at() const { return api::AttemptOf(txn_).revision(); }

  StatusOr<Deadlines> NowDeadlines(const std::vector<std::string>& names) {
    return DeadlinesIn(db_.NewPartialView(read_at()), names);
  }

  StatusOr<Deadlines> PastDeadlines(const std::vector<std::string>& names) {
    std::map<Revision, std::vector<std::string>> groups;
    for (const std::string& name : names)
      groups[keys_.at(name).as_of].push_back(name);
    Deadlines all;
    for (const auto& [revision, group] : groups) {
      ASSIGN_OR_RETURN(Deadlines found,
                       DeadlinesIn(db_.NewPartialView(revision), group));
      all.merge(found);
    }
    return all;
  }

  Db& db_;
  Transaction& txn_;
  const RevertOptions& options_;
  const ValueRules& rules_;
  std::map<std::string_view, Key> keys_;  // the names are in the revisions
  std::map<std::pair<std::string_view, Revision>, Obstacle> writers_;
  bool assumes_ = false;
  std::vector<Change> changes_;
  RevertResult result_;
};

StatusOr<RevertResult> Reverse(Db* db, Transaction& txn,
                               std::span<const RevisionDiff> revisions,
                               const RevertOptions& options,
                               const ValueRules& rules, bool writes) {
  Reversal reversal(db, &txn, options, rules);
  RETURN_IF_ERROR(reversal.Plan(revisions));
  if (writes) {
    reversal.Buffer();
    reversal.NoteRestored();
  } else {
    RETURN_IF_ERROR(reversal.CheckSize());
  }
  return reversal.TakeResult();
}

bool IsSamePlan(const RevertResult& a, const RevertResult& b) {
  const auto same = [](const UndoChange& x, const UndoChange& y) {
    return x.action == y.action && x.key == y.key;
  };
  return a.reverted == b.reverted && a.uncertain == b.uncertain &&
         std::ranges::equal(a.changes, b.changes, same);
}

// Usually no key has changed since the revision. This writes its inverse on
// that assumption, which saves a read for each key. Returns 0 if it has written
// nothing, and the caller then reads the keys.
StatusOr<Revision> RevertIfUntouched(Db* db, const RevisionDiff& revision,
                                     const RevertOptions& options,
                                     const ValueRules& rules,
                                     RevertResult* result) {
  ASSIGN_OR_RETURN(const auto txn, Transaction::Begin(db));
  Reversal reversal(db, txn.get(), options, rules);
  reversal.Assume(revision);
  const Status planned = reversal.Plan({&revision, 1});
  // This conflict rests on the assumption. The keys may really have another.
  if (planned.code() == Code::kAborted) return Revision();
  RETURN_IF_ERROR(planned);
  reversal.Buffer();
  *result = reversal.TakeResult();
  ASSIGN_OR_RETURN(const auto outcome, txn->Commit(Duration::max()));
  return outcome.unchanged ? Revision() : outcome.revision;
}

// If `confirmed` is not null, no other plan than that is written.
StatusOr<RevertResult> CommitRevert(Db* db,
                                    std::span<const RevisionDiff> revisions,
                                    const RevertOptions& options,
                                    const ValueRules& rules,
                                    const RevertResult* confirmed) {
  RevertResult result;
  const auto body = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(
        result, Reverse(db, txn, revisions, options, rules, /*writes=*/true));
    if (confirmed == nullptr || IsSamePlan(*confirmed, result))
      return Status::Ok();
    return Status(Code::kAborted,
                  "the revert's plan has changed since it was confirmed, and "
                  "nothing was written; try again");
  };
  StatusOr<Revision> written = Revision();
  if (revisions.size() == 1 && confirmed == nullptr)
    written = RevertIfUntouched(db, revisions.front(), options, rules, &result);
  if (written.ok() && *written == Revision()) written = Transact(db, body);
  // A lease has ended between the plan and the commit. A second plan sees that,
  // and reports the key as expired.
  if (written.status().reason() == Reason::kLeaseNotFound)
    written = Transact(db, body);
  RETURN_IF_ERROR(WithSizeRemedy(written.status(), options));
  for (UndoChange& change : result.changes) {
    if (!IsWrite(change.action)) continue;
    change.outcome = UndoOutcome::kWritten;
    result.revision = *written;
  }
  return result;
}

}  // namespace

bool ValueRules::TakeBack(const KeyDiff& diff,
                          std::optional<Record>* state) const {
  if (!SameValue(*state, diff.after)) return false;
  *state = diff.before;
  return true;
}

StatusOr<RevertResult> Revert(Db* db, const RevertOptions& options,
                              const ValueRules& rules) {
  ASSIGN_OR_RETURN(auto revisions, ReadRevisions(db, options, Revision()));
  RETURN_IF_ERROR(rules.Select(&revisions));
  if (!options.dry_run && options.confirm == nullptr)
    return CommitRevert(db, revisions, options, rules, nullptr);
  RevertResult plan;
  const auto look = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(
        plan, Reverse(db, txn, revisions, options, rules, /*writes=*/false));
    return Status::Ok();
  };
  RETURN_IF_ERROR(Transact(db, look).status());
  if (options.dry_run) return plan;
  if (!options.confirm(plan)) {
    return Status(Code::kCanceled,
                  "the revert was not confirmed; nothing was written");
  }
  if (revisions.empty()) return plan;
  // The revisions are read again, so that a value that was purged during the
  // confirmation does not come back.
  const Revision newest = std::exchange(revisions, {}).front().revision;
  ASSIGN_OR_RETURN(revisions, ReadRevisions(db, options, newest));
  RETURN_IF_ERROR(rules.Select(&revisions));
  return CommitRevert(db, revisions, options, rules, &plan);
}

}  // namespace undo

StatusOr<RevertResult> api::Attempt::Revert(Transaction& txn,
                                            const RevertOptions& options) {
  if (options.confirm != nullptr) {
    return InvalidArgumentError(
        "a revert in a transaction takes no `confirm`; check its result, and "
        "return an error from the transaction to discard it");
  }
  RETURN_IF_ERROR(AwaitDurable());
  ASSIGN_OR_RETURN(const auto revisions,
                   undo::ReadRevisions(db_, options, revision_));
  if (revision_ != Revision() && !revisions.empty() &&
      revisions.front().revision > revision_) {
    outdated_ = true;
    return errors::Compacted().WithMessage(
        "this attempt has read the store before the revision that it reverts");
  }
  return undo::Reverse(db_, txn, revisions, options, undo::ValueRules(),
                       !options.dry_run);
}

StatusOr<bool> api::Attempt::RestoresPurged() const {
  if (restored_.empty()) return false;
  undo::PurgeCheck purges(db_, revision_);
  for (const auto& [key, past] : restored_) {
    const Status known = purges.Check(key, past);
    if (known.code() == Code::kAborted) return true;
    RETURN_IF_ERROR(known);
  }
  return false;
}

std::string RevertConflict::ToString() const {
  std::string text =
      Format("cannot revert revision {}: {}", revision, QuotedShort(key, 256));
  if (expired)
    return Format("{} had a value whose lease or deadline has ended", text);
  text += " was changed since";
  if (changed != Revision()) text += Format(", in revision {}", changed);
  if (!by.empty()) text += Format(" by {}", QuotedShort(by, kAuthorBytesMax));
  if (!user.empty())
    text += Format(" as user {}", QuotedShort(user, kAuthorBytesMax));
  return text;
}

StatusOr<RevertResult> Db::Revert(const RevertOptions& options) try {
  return undo::Revert(this, options, undo::ValueRules());
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

}  // namespace strata
