// NodeDb as an api::LocalStore.
#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <vector>

#include "base/format.h"
#include "engine/errors.h"
#include "engine/read/key_copy.h"
#include "engine/store/deadlines.h"
#include "engine/store/read_check.h"
#include "engine/store/txn_writes.h"
#include "library/db/author.h"
#include "library/db/batch_ops.h"
#include "library/db/txn/counter.h"
#include "library/embedded/node_db.h"
#include "library/embedded/short_txns.h"
#include "library/embedded/write_limits.h"
#include "node/state/convert.h"
#include "node/state/quota.h"
#include "node/state/validate.h"

namespace strata::embed {
namespace {

using Committed = StatusOr<std::optional<WriteResult>>;
using Next = Committer::Next;

constexpr size_t kCounterBytesMax = 20;

// Returns Aborted after a conflict.
Status CheckCommit(const engine::Keyspace& keyspace,
                   const api::LocalStore::Commit& commit) {
  if (!commit.required.empty()) {
    ASSIGN_OR_RETURN(
        const bool met,
        engine::StillHolds(keyspace, {.compares = commit.required}));
    if (!met) return api::RequirementFailedError();
  }
  ASSIGN_OR_RETURN(const bool holds,
                   engine::StillHolds(keyspace, commit.reads));
  return holds ? Status::Ok() : Status(Code::kAborted, "conflict");
}

Committed FailureOf(const Status& checked) {
  if (checked.code() == Code::kAborted) return std::optional<WriteResult>();
  return checked;
}

uint64_t BytesOf(const api::LocalStore::Addition& addition) {
  return addition.key.size() + kCounterBytesMax;
}

uint64_t BytesOf(const NodeDb::GroupedCommit& one) {
  return one.write ? one.write->body_bytes() : BytesOf(one.addition);
}

}  // namespace

StatusOr<std::optional<Record>> NodeDb::ReadAt(std::string_view key,
                                               Revision* at) {
  return ReadKeyAt(key, at);
}

StatusOr<engine::KeyCopy> NodeDb::ReadWritten(std::string_view key) const {
  return engine::ReadKeyCopy(*keyspace_, key, Revision(), std::nullopt,
                             keyspace_->written());
}

Revision NodeDb::written_revision() const { return keyspace_->written(); }

std::optional<Committed> NodeDb::CommitNow(const Commit& commit,
                                           const node::PlainWrite& write,
                                           node::SyncTime sync) {
  if (const Status checked = CheckCommit(*keyspace_, commit); !checked.ok())
    return FailureOf(checked);
  const auto written = commit.ops.empty()
                           ? node::PlainWrite::Result{keyspace_->written()}
                           : node_->WriteNow(write, sync);
  if (!written.has_value()) return std::nullopt;
  committer_->Release(commit.exclusive);
  if (!written->ok()) return Committed(written->status());
  const auto [revision, changed] = **written;
  if (commit.on_applied != nullptr) commit.on_applied(revision);
  return Committed(std::optional(WriteResult{revision, changed == 0}));
}

Committed NodeDb::TryCommit(const Commit& commit) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(CheckPlainLimits(commit.writes, commit.ops, options_));
  RETURN_IF_ERROR(commit.Check());
  // A conflict that is certain already need not wait for a group's turn.
  if (committer_->withholds() && commit.required.empty()) {
    const engine::ReadSet& reads = commit.reads;
    ASSIGN_OR_RETURN(const bool holds,
                     engine::StillHolds(*keyspace_, {reads.revision, reads.keys,
                                                     reads.ranges}));
    if (!holds) return std::optional<WriteResult>();
  }
  const api::TakenAuthor author;
  const auto write = node::PlainWrite::Batch(commit.ops, author.name());
  std::optional<Committed> outcome;
  const auto job = [&](node::SyncTime sync) {
    outcome = CommitNow(commit, write, sync);
    const bool conflicts = outcome && outcome->ok() && !(*outcome)->has_value();
    return conflicts ? Next::kComesBack : Next::kReturns;
  };
  if (write.is_plain() && !expirer_->IsBehind()) {
    RETURN_IF_ERROR(RunJob({.sync = Syncs(),
                            .holder = commit.exclusive,
                            .blocks_others = commit.exclusive != 0 ||
                                             commit.on_applied != nullptr},
                           write.quota_cost(), commit.ops.size(), job));
  }
  if (!outcome.has_value()) return ProposeCommit(commit, author.name());
  if (!outcome->ok()) return ExplainFullDisk(outcome->status());
  // It has logged nothing, so it has not met the failure of an earlier sync.
  if (commit.ops.empty() && (*outcome)->has_value())
    RETURN_IF_ERROR(AwaitDurable((**outcome)->revision));
  return *std::move(outcome);
}

StatusOr<std::optional<TxnResult>> NodeDb::TryGuardedWrite(
    const TxnRequest& request) {
  std::optional<TxnResult> result;
  if (replicated_ || InCallback()) return result;
  const auto op = GuardedWriteOf(request, options_.max_txn_ops);
  if (!op.has_value()) return result;
  std::string ops;
  engine::AppendOp(&ops, *op);
  const Revision before = keyspace_->written();
  ASSIGN_OR_RETURN(
      const std::optional<WriteResult> written,
      TryCommit(
          {.reads = {.compares = request.compare}, .ops = ops, .writes = 1}));
  if (written.has_value()) {
    result = ResultOfGuardedWrite(*op, *written);
  } else if (request.failure.empty() && keyspace_->written() == before &&
             !expirer_->IsBehind() && node_->alarms().empty()) {
    // Nothing was written meanwhile, so a compare is false at `before`.
    RETURN_IF_ERROR(AwaitDurable(before));
    result = {.revision = before, .succeeded = false, .responses = {}};
  }
  return result;
}

// For a store with users, limits on prefixes, an alarm or overdue keys.
Committed NodeDb::ProposeCommit(const Commit& commit, std::string_view by,
                                uint64_t call, std::optional<bool> sync) {
  etcdserverpb::InternalRaftRequest proposal;
  node::ToProto(api::TxnOf(commit.ops), proposal.mutable_txn());
  proposal.set_id(call);
  if (!by.empty()) proposal.mutable_txn()->set_strata_by(std::string(by));
  RETURN_IF_ERROR(node::CheckTxn(proposal.txn(), INT64_MAX));
  if (commit.exclusive == 0 && expirer_->IsBehind()) {
    RETURN_IF_ERROR(AwaitExpiry(commit.KeysRead(), /*local=*/false));
  }
  Status checked;
  const std::function<Status()> condition = [&] {
    return checked = CheckCommit(*keyspace_, commit);
  };
  const auto applied = Write(&proposal, {.sync = sync,
                                         .condition = &condition,
                                         .passes_hold = commit.exclusive != 0});
  if (!checked.ok()) return FailureOf(checked);
  if (!applied.ok()) return NameLimit(applied.status(), proposal, options_);
  const auto& result = std::get<TxnResult>(*applied);
  return std::optional(
      WriteResult{result.revision, !engine::HasChanged(result)});
}

StatusOr<std::optional<int64_t>> NodeDb::AddNow(const Addition& addition,
                                                std::string_view by,
                                                uint64_t call,
                                                node::SyncTime sync) {
  keyspace_->CountRanges(1);
  ASSIGN_OR_RETURN(const engine::KeyCopy now, ReadWritten(addition.key));
  const bool exists = now.bytes != nullptr;
  ASSIGN_OR_RETURN(
      const int64_t number,
      api::AddToCounter(addition.name,
                        exists ? std::optional(now.kv.value) : std::nullopt,
                        addition.delta));
  std::array<char, kCounterBytesMax> text;
  const char* const end = std::to_chars(text.begin(), text.end(), number).ptr;
  // A put that keeps nothing is quicker.
  const bool keeps = exists && (now.kv.lease != LeaseId() ||
                                node_->store()->deadlines()->count() > 0);
  node::PlainWrite write(
      PutRequest{.key = addition.key,
                 .value = {text.data(), end},
                 .ignore_lease = keeps,
                 .ttl = exists ? std::nullopt : addition.ttl},
      by);
  write.set_call(call);
  const auto written =
      write.is_plain() ? node_->WriteNow(write, sync) : std::nullopt;
  if (!written.has_value()) return std::optional<int64_t>();
  if (!written->ok()) return written->status();
  return std::optional(number);
}

StatusOr<std::optional<int64_t>> NodeDb::TryAdd(const Addition& addition) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (addition.key.empty()) return errors::EmptyKey();
  const api::TakenAuthor author;
  StatusOr<std::optional<int64_t>> sum = std::optional<int64_t>();
  if (expirer_->IsBehind()) return sum;
  const uint64_t bytes = BytesOf(addition);
  RETURN_IF_ERROR(RunJob({.sync = Syncs()}, node::kPutOverhead + bytes, bytes,
                         [&](node::SyncTime sync) {
                           sum = AddNow(addition, author.name(), 0, sync);
                           return Next::kReturns;
                         }));
  if (!sum.ok()) return ExplainFullDisk(sum.status());
  return sum;
}

Status NodeDb::CheckQuotaOf(const GroupedCommit& one) {
  const uint64_t cost =
      one.write ? one.write->quota_cost() : node::kPutOverhead + BytesOf(one);
  return CheckQuota(cost, BytesOf(one), one.etcd_quota);
}

void NodeDb::CommitInGroup(GroupedCommit* one, node::SyncTime sync) {
  if (one->outcome.has_value() || expirer_->IsBehind()) return;
  if (one->write.has_value()) {
    one->write->set_call(one->call);
    if (one->write->is_plain())
      one->outcome = CommitNow(one->commit, *one->write, sync);
  } else if (const auto sum = AddNow(one->addition, one->by, one->call, sync);
             !sum.ok()) {
    one->outcome.emplace(sum.status());
  } else if (sum->has_value()) {
    one->outcome.emplace(std::optional(WriteResult()));
  }
}

void NodeDb::CommitGroup(Commits group, const std::function<Commits()>& more) {
  const Call call(calls());
  uint64_t bytes = 0;
  for (GroupedCommit& one : group) {
    Status fits = call.refused() ? StoreClosedError() : CheckQuotaOf(one);
    if (!fits.ok()) one.outcome.emplace(std::move(fits));
    bytes += BytesOf(one);
  }
  if (call.refused()) return;
  std::vector<Commits> late;
  const auto job = [&](node::SyncTime sync) {
    for (GroupedCommit& one : group) CommitInGroup(&one, sync);
    while (more != nullptr && !late.emplace_back(more()).empty()) {
      for (GroupedCommit& one : late.back()) {
        // A job cannot wait for room, so without it the commit is declined.
        if (CheckQuotaOf(one).ok()) CommitInGroup(&one, sync);
      }
    }
    return Next::kReturns;
  };
  // The quota is checked, and max_request_bytes does not limit a group.
  const Status ran = RunJob(
      {.sync = std::ranges::any_of(group, &GroupedCommit::sync),
       .several = group.size() > 1 || more != nullptr},
      /*cost=*/0, std::min<uint64_t>(bytes, options_.max_request_bytes), job);
  const auto finish = [&](GroupedCommit& one) {
    if (!ran.ok()) {
      one.outcome.emplace(ran);
    } else if (!one.outcome.has_value() && one.may_propose) {
      one.outcome = ProposeCommit(one.commit, one.by, one.call, one.sync);
    } else if (one.outcome.has_value() && !one.outcome->ok()) {
      one.outcome = Committed(ExplainFullDisk(one.outcome->status()));
    }
  };
  std::ranges::for_each(group, finish);
  for (const Commits some : late) std::ranges::for_each(some, finish);
}

Status NodeDb::AwaitDurable(Revision revision) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (revision <= store_->revision()) return Status::Ok();
  RETURN_IF_ERROR(committer_->AwaitGroup());
  return revision <= store_->revision() ? Status::Ok()
                                        : api::UnsyncedReadError();
}

StatusOr<Revision> NodeDb::BeginExclusive(uint64_t attempt) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (InCallback()) return WouldDeadlock("an exclusive transaction");
  RETURN_IF_ERROR(RefuseOwnHold());
  // Its commit can wait neither for these nor at the gate.
  RETURN_IF_ERROR(AwaitExpiry({kAllKeys}, /*local=*/false));
  if (!gate_.IsClear(store_->memtable_bytes())) {
    RETURN_IF_ERROR(gate_.Enter(0, /*may_wait=*/true));
    gate_.Leave(0);
  }
  Revision newest;
  const auto hold = [&](node::SyncTime /*sync*/) {
    if (!committer_->Hold(attempt)) return Next::kReturns;
    newest = keyspace_->written();
    return Next::kComesBack;
  };
  const Committer::Terms terms = {.sync = Syncs(), .blocks_others = true};
  while (newest == Revision()) {
    if (calls()->closed()) return StoreClosedError();
    if (!committer_->TryAlone(terms, hold))
      RETURN_IF_ERROR(committer_->Run(terms, std::cref(hold)));
  }
  return newest;
}

Status NodeDb::EndExclusive(uint64_t attempt) {
  const Call call(calls());
  if (call.refused() || committer_->holder() != attempt) return Status::Ok();
  const auto release = [&](node::SyncTime /*sync*/) {
    committer_->Release(attempt);
    return Next::kComesBack;
  };
  const Committer::Terms terms = {
      .sync = false, .holder = attempt, .blocks_others = true};
  if (committer_->TryAlone(terms, release)) return Status::Ok();
  return committer_->Run(terms, std::cref(release));
}

}  // namespace strata::embed
