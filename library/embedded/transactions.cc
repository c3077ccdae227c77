// NodeDb as an api::LocalStore.
#include <array>
#include <charconv>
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

std::vector<KeyRange> KeysReadBy(const api::LocalStore::Commit& commit) {
  std::vector<KeyRange> keys(std::from_range, commit.reads.ranges);
  for (const auto& read : commit.reads.keys) keys.push_back({.key = read.key});
  for (const auto compares : {commit.required, commit.reads.compares}) {
    for (const Compare& compare : compares) keys.push_back(compare.range);
  }
  return keys;
}

}  // namespace

StatusOr<std::optional<Record>> NodeDb::ReadAt(std::string_view key,
                                               Revision* at) {
  return ReadKey(key, *at, [&](HeldStore store) {
    if (*at == Revision()) *at = store->revision();
    return ReadUncompactedRecord(*store, key, *at);
  });
}

Committed NodeDb::TryCommit(const Commit& commit) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(CheckPlainLimits(commit.writes, commit.ops, options_));
  for (const Compare& required : commit.required) {
    if (required.range.key.empty()) return errors::EmptyKey();
  }
  const api::TakenAuthor author;
  const auto write = node::PlainWrite::Batch(commit.ops, author.name());
  std::optional<Committed> outcome;
  const auto job = [&](node::SyncTime sync) {
    if (const Status checked = CheckCommit(*keyspace_, commit); !checked.ok()) {
      outcome = FailureOf(checked);
      return outcome->ok() ? Next::kComesBack : Next::kReturns;
    }
    const auto written = commit.ops.empty()
                             ? node::PlainWrite::Result{keyspace_->written()}
                             : node_->WriteNow(write, sync);
    if (!written.has_value()) return Next::kReturns;
    committer_->Release(commit.exclusive);
    if (!written->ok()) {
      outcome = written->status();
      return Next::kReturns;
    }
    const auto [revision, changed] = **written;
    outcome = std::optional(WriteResult{revision, changed == 0});
    if (commit.on_applied != nullptr) commit.on_applied(revision);
    return Next::kReturns;
  };
  if (write.is_plain() && !expirer_->IsBehind()) {
    RETURN_IF_ERROR(RunJob({.sync = Syncs(), .holder = commit.exclusive},
                           write.quota_cost(), commit.ops.size(), job));
  }
  if (!outcome.has_value()) return ProposeCommit(commit, author);
  if (!outcome->ok()) return ExplainFullDisk(outcome->status());
  return *std::move(outcome);
}

// For a store with users, limits on prefixes, an alarm or overdue keys.
Committed NodeDb::ProposeCommit(const Commit& commit,
                                const api::TakenAuthor& author) {
  etcdserverpb::InternalRaftRequest proposal;
  node::ToProto(api::TxnOf(commit.ops), proposal.mutable_txn());
  author.SetIn(proposal.mutable_txn());
  RETURN_IF_ERROR(node::CheckTxn(proposal.txn(), INT64_MAX));
  if (commit.exclusive == 0 && expirer_->IsBehind()) {
    RETURN_IF_ERROR(AwaitExpiry(KeysReadBy(commit), /*local=*/false));
  }
  Status checked;
  const std::function<Status()> condition = [&] {
    return checked = CheckCommit(*keyspace_, commit);
  };
  const auto applied = Write(&proposal, {.condition = &condition,
                                         .passes_hold = commit.exclusive != 0});
  if (!checked.ok()) return FailureOf(checked);
  if (!applied.ok()) return NameLimit(applied.status(), proposal, options_);
  const auto& result = std::get<TxnResult>(*applied);
  return std::optional(
      WriteResult{result.revision, !engine::HasChanged(result)});
}

StatusOr<std::optional<int64_t>> NodeDb::TryAdd(const Addition& addition) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (addition.key.empty()) return errors::EmptyKey();
  const api::TakenAuthor author;
  std::optional<int64_t> sum;
  const auto add = [&](node::SyncTime sync) -> Status {
    keyspace_->CountRanges(1);
    ASSIGN_OR_RETURN(const engine::KeyCopy now,
                     engine::ReadKeyCopy(*keyspace_, addition.key, Revision(),
                                         std::nullopt, keyspace_->written()));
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
    const node::PlainWrite write(
        PutRequest{.key = addition.key,
                   .value = {text.data(), end},
                   .ignore_lease = keeps,
                   .ttl = exists ? std::nullopt : addition.ttl},
        author.name());
    const auto written =
        write.is_plain() ? node_->WriteNow(write, sync) : std::nullopt;
    if (!written.has_value()) return Status::Ok();
    sum = number;
    return written->status();
  };
  if (expirer_->IsBehind()) return sum;
  Status added;
  const uint64_t bytes = addition.key.size() + kCounterBytesMax;
  RETURN_IF_ERROR(RunJob({.sync = Syncs()}, node::kPutOverhead + bytes, bytes,
                         [&](node::SyncTime sync) {
                           added = add(sync);
                           return Next::kReturns;
                         }));
  if (!added.ok()) return ExplainFullDisk(added);
  return sum;
}

Status NodeDb::AwaitDurable(Revision revision) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (revision <= store_->revision()) return Status::Ok();
  RETURN_IF_ERROR(committer_->AwaitGroup());
  if (revision <= store_->revision()) return Status::Ok();
  return UnavailableError(
      "the transaction has read a write that the log has failed to sync");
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
  const Committer::Terms terms = {.sync = Syncs()};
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
  const Committer::Terms terms = {.sync = false, .holder = attempt};
  if (committer_->TryAlone(terms, release)) return Status::Ok();
  return committer_->Run(terms, std::cref(release));
}

}  // namespace strata::embed
