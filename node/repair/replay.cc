#include "node/repair/replay.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "base/format.h"
#include "base/limits.h"
#include "engine/history/coding.h"
#include "engine/store/lease_table.h"
#include "node/auth/password.h"
#include "node/auth/simple_tokens.h"
#include "node/directory/stored_cluster.h"
#include "node/repair/losses.h"
#include "node/repair/requests.h"
#include "node/state/applier.h"
#include "node/state/command.h"

namespace strata::node::repair {
namespace {

using LoggedRequest = etcdserverpb::InternalRaftRequest;

bool MayLackLeases(const Attempt& attempt) {
  return attempt.findings.LostRowsOf(engine::Table::kLease) ||
         !attempt.log.Continues(attempt.state.applied);
}

// Removes the time from a logged change of the rules of kept history. Applying
// such a change gives its time to each floor (oldest readable revision) whose
// time is unknown, because a store has normally reached its floors by then. But
// in a repair the key table may be ahead of the entry. A read at that time
// would then get the floor's revision, which is too late.
void DropTimeOfKeepChange(LoggedRequest* request) {
  std::optional<engine::keep::KeepChange> change = KeepChangeOf(*request);
  if (!change) return;
  change->micros = engine::keep::kUnknownTime;
  request->mutable_header()->set_keep_change(engine::keep::EncodeRow(*change));
}

// Replays the log on the new database, whose tables may be at two different
// entries:
//
//   entry        ... 40 | 41 ... 60 | 61 ... 70
//   key table    has    | lacks     | lacks        keys.place.index is 40
//   the others   have   | have      | lack         tables_at_ is 60
//
// From 41 to 60, only the effects on keys are repeated. Those entries were
// checked against the users and leases of their own time, which the tables may
// no longer have. Such a write is admitted, and the next revision that the log
// records shows whether the damaged store admitted it too.
class LogReplay {
 public:
  LogReplay(const CopiedKeys* keys, Level level, engine::ScratchStore* store,
            Attempt* attempt)
      : keys_(*keys),
        level_(level),
        store_(*store),
        attempt_(attempt),
        findings_(attempt->findings),
        tables_at_(attempt->state.applied),
        lacks_leases_(MayLackLeases(*attempt)),
        position_(std::min(keys->place.index, tables_at_)),
        confirmed_(keys->place.revision) {}

  StatusOr<bool> Run(const engine::View& draft) {
    RETURN_IF_ERROR(Restore(draft));
    if (!keys_.is_proved) findings_.DoubtAfter(keys_.reached);
    const DamagedLog& log = attempt_->log;
    const Status replayed = log.ForEach(
        position_, "replaying", std::bind_front(&LogReplay::Visit, this));
    if (diverged_) return false;
    RETURN_IF_ERROR(replayed);
    if (log.MayEndEarly(tables_at_)) LoseEntriesUpTo(LogIndex(UINT64_MAX));
    const Revision last = store_->revision();
    // The log has ended, so no later entry can confirm the writes that the
    // damaged store may have refused. Report them as uncertain.
    if (unconfirmed_) findings_.DoubtLastWrites(*unconfirmed_, last);
    if (read_unconfirmed_) DoubtResultsAfter(confirmed_);
    if (!keys_.is_proved && last > keys_.reached) {
      findings_.DoubtRevisions(keys_.reached + 1, last);
      findings_.Warn(Format(
          "the history after revision {} may repeat earlier writes, because "
          "nothing shows which of the log's writes the database had",
          keys_.reached));
    }
    return last >= keys_.reached;
  }

 private:
  Status Restore(const engine::View& draft) {
    ASSIGN_OR_RETURN(const auto members, StoredMembership(draft));
    ASSIGN_OR_RETURN(const auto voters, StoredConfState(draft, members));
    cluster_.emplace(members, voters, /*max_learners=*/SIZE_MAX);
    AppliedTo parts = {.store = store_.get(),
                       .cluster = &*cluster_,
                       .alarms = &alarms_,
                       .lessor = &lessor_,
                       .auth = &auth_,
                       .counters = &counters_};
    applier_.emplace(parts, /*compacted=*/nullptr);
    parts.auth = &no_auth_;
    trusting_applier_.emplace(parts, /*compacted=*/nullptr);
    RETURN_IF_ERROR(cluster_->Restore(*store_.get()));
    return auth_.Restore(*store_.get());
  }

  Status Visit(const raft::Entry& entry) {
    if (!DecodeCommand(entry, &command_).ok()) {
      LoseEntriesUpTo(entry.index);
      return Status::Ok();
    }
    RETURN_IF_ERROR(CheckCommand(command_, entry.index));
    if (entry.index > position_ + 1) LoseEntriesUpTo(entry.index - 1);
    // The stored alarms refuse writes, but they may have been raised as late as
    // the entry tables_at_. So they are loaded only when the replay passes that
    // entry.
    if (position_ <= tables_at_ && entry.index > tables_at_)
      RETURN_IF_ERROR(alarms_.Restore(*store_.get()));
    position_ = entry.index;
    // Membership changes are skipped, because the new store is a new cluster.
    if (auto* request = std::get_if<LoggedRequest>(&command_)) {
      if (request->has_txn()) RETURN_IF_ERROR(ImposeOutcome(request));
      if (position_ <= keys_.place.index) DropTimeOfKeepChange(request);
      RETURN_IF_ERROR(Apply(*request, entry.term));
    }
    CheckPlace();
    return diverged_ ? Status(Code::kCanceled, "the replay has diverged")
                     : store_.FlushIfFull();
  }

  // Makes a transaction take the same branch as it did originally. If the log
  // shows that it created a revision, and only its success branch writes, then
  // its comparisons held. They are removed, because the keys that they read may
  // be lost.
  Status ImposeOutcome(LoggedRequest* request) {
    if (position_ <= keys_.place.index || !keys_.is_proved ||
        !KeyWrites(*request).has_one_outcome ||
        attempt_->places.RevisionMadeBy(position_) <= Revision())
      return Status::Ok();
    request->mutable_txn()->clear_compare();
    for (auto& op : *request->mutable_txn()->mutable_success()) {
      if (!op.request_put().ignore_lease()) continue;
      bool exists = false;
      RETURN_IF_ERROR(
          store_->Visit(op.request_put().key(), {},
                        [&exists](const KeyValue&) { exists = true; }));
      if (exists) continue;
      // A put with ignore_lease fails if its key does not exist, and this key
      // is lost. So the put is applied without that flag, and its revision is
      // reported as uncertain.
      op.mutable_request_put()->clear_ignore_lease();
      findings_.DoubtRevisions(store_->revision() + 1, store_->revision() + 1);
    }
    return Status::Ok();
  }

  // Applies one request, and records how far its result can be trusted.
  Status Apply(const LoggedRequest& request, Term term) {
    const KeyWrites writes(request);
    if (!IsNeeded(request, writes)) return Status::Ok();
    // Check this before the request is applied, because it may change the keys
    // that it reads.
    ASSIGN_OR_RETURN(const bool may_differ, ReadsInexactKeys(writes));
    const Revision before = store_->revision();
    RETURN_IF_ERROR(Execute(request, writes, term));
    if (unconfirmed_ && writes.reads_keys) read_unconfirmed_ = true;

    if (store_->revision() > before) {
      ASSIGN_OR_RETURN(const auto check, keys_.rewound.Compare(*store_.get()));
      // The damaged store's own rows prove that the result is right.
      if (check == RewoundRows::Check::kSame) return Status::Ok();
      if (check == RewoundRows::Check::kDifferent) diverged_ = true;
      NoteUnprovedRevision(request, writes);
    }
    if (writes.any && may_differ) DoubtResultsAfter(before);
    return Status::Ok();
  }

  // Whether the tables other than the key table already include this entry.
  bool TablesHaveEntry() const { return position_ <= tables_at_; }

  // Whether the new database still lacks the effect of the current entry.
  bool IsNeeded(const LoggedRequest& request, const KeyWrites& writes) const {
    if (IsLoadRequest(request)) return false;  // CheckPlace notices a loss
    if (writes.any) {
      // A write that made no revision the first time must not make one now.
      const bool had_no_effect =
          attempt_->places.RevisionMadeBy(position_) == Revision();
      return position_ > keys_.place.index && !had_no_effect;
    }
    // Lease revocations and grants are repeated even if the lease table already
    // includes them, because a revocation deletes keys, and later puts need the
    // leases of their time.
    return !TablesHaveEntry() || request.has_lease_revoke() ||
           request.has_lease_grant();
  }

  // Whether the new database has the users and roles against which the current
  // entry was originally checked. It does not if they are lost, or if it
  // includes a later change of them.
  bool KnowsUsers() const {
    return !findings_.lost_auth_rows() &&
           (!TablesHaveEntry() ||
            position_ > attempt_->places.last_auth_change());
  }

  // Whether the request reads keys that may differ from what they were when it
  // was originally applied.
  StatusOr<bool> ReadsInexactKeys(const KeyWrites& writes) const {
    ASSIGN_OR_RETURN(const bool compares_lost, ComparesLostValue(writes));
    return compares_lost || (writes.reads_keys && !KeysAreExact());
  }

  Status Execute(const LoggedRequest& request, const KeyWrites& writes,
                 Term term) {
    if (request.has_lease_grant()) granted_.insert(request.lease_grant().id());
    // If the original users and roles are unknown, skip the permission checks,
    // because refusing a write by the wrong permissions would lose it.
    const bool may_write = writes.any || request.has_lease_revoke();
    Applier& applier =
        may_write && !KnowsUsers() ? *trusting_applier_ : *applier_;
    // The log also has the requests that were refused, and those fail again.
    applier.Apply(request, position_, term, Waiter::kNone)
        .status()
        .IgnoreError();
    return applier.damage();
  }

  // Called if the request has created the store's newest revision, and no
  // intact row of the damaged store confirms the result. Records why it may be
  // wrong.
  void NoteUnprovedRevision(const LoggedRequest& request,
                            const KeyWrites& writes) {
    // A request without puts and deletes is a revocation, which deletes keys.
    const bool deletes_keys = !writes.deletes.empty() || !writes.any;
    if (deletes_keys && !KeysAreExact()) {
      findings_.Warn(
          "a delete in the log may now remove a key that a lost change had "
          "removed first");
    }
    const bool has_login =
        auth_.enabled() || !request.header().username().empty();
    const bool may_have_been_refused =
        !KnowsLeases(writes) || (has_login && !KnowsUsers());
    if (may_have_been_refused && !unconfirmed_)
      unconfirmed_ = store_->revision();
  }

  // Whether the lease of each of these puts is known to have existed at this
  // entry, and is not just a placeholder from AddStandInLeases.
  bool KnowsLeases(const KeyWrites& writes) const {
    if (position_ > tables_at_ && !lacks_leases_) return true;
    return std::ranges::all_of(writes.puts, [this](const auto* put) {
      return put->lease() == 0 || granted_.contains(put->lease());
    });
  }

  // Compares the store's revision with the one that the log records after this
  // entry. If their difference has changed since the last comparison, some
  // entry in between has had another result than originally. If that is within
  // the revisions of the intact rows, the attempt fails. Otherwise the results
  // are reported as uncertain.
  void CheckPlace() {
    const auto logged = attempt_->places.RevisionAfter(position_);
    if (!logged || position_ <= keys_.place.index || !keys_.is_proved) return;
    const int64_t behind = *logged - store_->revision();
    if (const int64_t skipped = behind - std::exchange(behind_, behind)) {
      if (skipped > 0 && attempt_->places.HasLoad(position_ - 1, position_)) {
        findings_.Warn(Format(
            "the revisions {} to {} are lost, because a bulk load wrote them "
            "without the log; later writes now have lower revisions",
            *logged - skipped + 1, *logged));
      }
      diverged_ |= confirmed_ < keys_.reached && *logged <= keys_.reached;
      DoubtResultsAfter(confirmed_);
    }
    confirmed_ = store_->revision();
    unconfirmed_.reset();
    read_unconfirmed_ = false;
  }

  void DoubtResultsAfter(Revision revision) {
    findings_.DoubtAfter(revision);
    if (store_->revision() > revision)
      findings_.DoubtRevisions(revision + 1, store_->revision());
    findings_.Warn(
        "writes in the log depend on lost data, and may have had another "
        "result");
  }

  // Whether the keys and their revisions are those that the entry first met.
  bool KeysAreExact() const {
    return !findings_.has_doubts() && !keys_.may_lack_versions &&
           !Overlaps(keys_.gaps, kFirstChange,
                     engine::EndOf(keys_.maybe_deleted_up_to));
  }

  // Whether the transaction compares a value that is lost. A comparison over a
  // range of keys is assumed to do so, to avoid searching the range.
  StatusOr<bool> ComparesLostValue(const KeyWrites& writes) const {
    if (!keys_.has_lost_values) return false;
    for (const etcdserverpb::Compare* compare : writes.compares) {
      if (compare->target() != etcdserverpb::Compare::VALUE) continue;
      ASSIGN_OR_RETURN(const bool lost,
                       HasLostValue(*store_.get(), compare->key()));
      if (lost || !compare->range_end().empty()) return true;
    }
    return false;
  }

  // Records that the entries after position_, up to `last`, are lost. They may
  // have been any requests, so every table that lacks them is in doubt.
  void LoseEntriesUpTo(LogIndex last) {
    granted_.clear();
    if (last > keys_.place.index) {
      diverged_ |= store_->revision() < keys_.reached;
      findings_.DoubtAfter(store_->revision());
      findings_.Warn(
          Format("writes after revision {} may be lost; repeat any purge or "
                 "change of a rule since then",
                 first_loss_.value_or(store_->revision())));
      if (!first_loss_) first_loss_ = store_->revision();
    }
    if (last <= tables_at_) return;
    if (std::max(position_, tables_at_) < keys_.place.index) {
      findings_.Warn(
          "some log entries are lost whose writes to keys are intact; repeat "
          "any recent purge or change of a rule, because it may be missing");
    }
    for (const engine::Table table :
         {engine::Table::kLease, engine::Table::kAuth,
          engine::Table::kAuthUsers, engine::Table::kAuthRoles,
          engine::Table::kLimits}) {
      findings_.LoseRowsOf(table);
    }
  }

  const CopiedKeys& keys_;
  const Level level_;
  engine::ScratchStore& store_;
  Attempt* const attempt_;
  Findings& findings_;
  // The last entry that the tables other than the key table include.
  const LogIndex tables_at_;
  const bool lacks_leases_;
  LogIndex position_;  // the current entry
  Command command_;
  // The store's revision when the replay met its first lost entry.
  std::optional<Revision> first_loss_;
  // The leases that the log has granted since the last lost entry.
  std::set<int64_t> granted_;

  // The store's revision when CheckPlace last compared it with the log's
  // record, and by how many revisions it was behind that record.
  Revision confirmed_;
  int64_t behind_ = 0;
  // The first revision after confirmed_ whose request the damaged store may
  // have refused.
  std::optional<Revision> unconfirmed_;
  // Set if a request after unconfirmed_ has read keys, and so may depend on
  // that revision.
  bool read_unconfirmed_ = false;
  // Set if the replay contradicts the intact rows, so that this attempt fails.
  bool diverged_ = false;

  std::optional<Cluster> cluster_;
  Alarms alarms_;
  Lessor lessor_{store_.loop(), /*revoke=*/nullptr, /*checkpoint=*/nullptr,
                 limits::kMinLeaseTtlSeconds};
  SimpleTokens tokens_{level_, Duration::zero(), store_.loop(),
                       /*secrets=*/nullptr};
  AuthStore auth_{level_, kDefaultBcryptCost, &tokens_, Logger::Null()};
  AuthStore no_auth_{level_, kDefaultBcryptCost, &tokens_, Logger::Null()};
  NodeCounters counters_;
  std::optional<Applier> applier_;
  // An applier that checks no permissions, for the writes whose original users
  // and roles are unknown.
  std::optional<Applier> trusting_applier_;
};

}  // namespace

StatusOr<std::set<LeaseId>> AddStandInLeases(const CopiedKeys& keys,
                                             Attempt* attempt) {
  const bool lacks_leases = MayLackLeases(*attempt);
  const LogIndex tables_at = attempt->state.applied;
  std::set<int64_t> granted = {0};
  std::set<LeaseId> added;
  if (!lacks_leases && keys.place.index == tables_at) return added;
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  const auto add = [&](int64_t id, std::optional<int64_t> ttl = {}) -> Status {
    if (!granted.insert(id).second) return Status::Ok();
    const std::string key = engine::LeaseRecordKey(LeaseId(id));
    ASSIGN_OR_RETURN(const auto stored, view->Get(engine::Table::kLease, key));
    if (stored) return Status::Ok();
    if (!ttl) added.emplace(id);
    return attempt->draft.Put(
        engine::Table::kLease, key,
        engine::EncodeLeaseRecord(
            {LeaseId(id),
             std::max<int64_t>(ttl.value_or(0), limits::kMinLeaseTtlSeconds)}));
  };
  RETURN_IF_ERROR(ForEachRequest(
      attempt->log, std::min(keys.place.index, tables_at),
      [&](LogIndex entry, const LoggedRequest& request) -> Status {
        const auto& grant = request.lease_grant();
        // The key table includes this entry, so its rows may use the lease that
        // it grants. Opening the store attaches keys only to leases that exist,
        // so the lease must be added now for a later revocation to delete those
        // keys.
        if (entry <= keys.place.index)
          return grant.ttl() > limits::kMaxLeaseTtlSeconds
                     ? Status::Ok()
                     : add(grant.id(), grant.ttl());
        granted.insert(grant.id());
        if (lacks_leases) {
          const KeyWrites writes(request);
          for (const auto* put : writes.puts)
            RETURN_IF_ERROR(add(put->lease()));
        }
        const int64_t revoked = request.lease_revoke().id();
        if (lacks_leases || entry <= tables_at) RETURN_IF_ERROR(add(revoked));
        added.erase(LeaseId(revoked));
        return Status::Ok();
      }));
  return added;
}

StatusOr<bool> ReplayLog(const CopiedKeys& keys, Level level,
                         const engine::View& draft, engine::ScratchStore* store,
                         Attempt* attempt) {
  return LogReplay(&keys, level, store, attempt).Run(draft);
}

}  // namespace strata::node::repair
