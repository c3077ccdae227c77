#include "node/repair/losses.h"

#include "engine/history/state/kept_state.h"
#include "engine/key_value.h"
#include "engine/read/stamps.h"
#include "engine/store/key_count.h"
#include "engine/store/lease_table.h"
#include "engine/store/pinned_reader.h"
#include "node/repair/kept_losses.h"

namespace strata::node::repair {
namespace {

constexpr std::string_view kLowestKey("\0", 1);
constexpr std::string_view kRepairAuthor = "strata-repair";
constexpr int64_t kKeysPerRange = 4096;

}  // namespace

StatusOr<bool> HasLostValue(const engine::Store& store, std::string_view key,
                            Revision revision) {
  bool lost = false;
  RETURN_IF_ERROR(store.Visit(key, revision, [&lost](const KeyValue& kv) {
    lost = kv.value == kLostValue;
  }));
  return lost;
}

Status Losses::ListVersions(const engine::View& draft) {
  if (!keys_.has_lost_values) return Status::Ok();
  const auto row = draft.NewIterator(engine::Table::kKey);
  for (const ChangeRange& gap : keys_.gaps) {
    for (row->Seek(engine::RevisionKey(gap.begin, /*tombstone=*/false).view());
         row->Valid() && ChangeAt(row->key(), kNoEnd) < gap.end; row->Next()) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(row->value()));
      if (kv.value != kLostValue) continue;
      findings_.LoseVersion(kv.key, kv.mod_revision);
      RETURN_IF_ERROR(ReachEndOf(kv.key, kv.mod_revision));
    }
    RETURN_IF_ERROR(row->status());
  }
  return Status::Ok();
}

// Raises hold_to_ to the first revision at which `key` no longer has the
// placeholder kLostValue. The key's next change need not end that, because a
// replayed put with ignore_value copies the placeholder. So this does a binary
// search over the key's values instead.
Status Losses::ReachEndOf(std::string_view key, Revision lost) {
  hold_to_ = std::max({hold_to_, lost, store_->compact_revision()});
  for (Revision end = store_->revision(), at = hold_to_; hold_to_ < end;
       at = hold_to_ + (end - hold_to_) / 2) {
    ASSIGN_OR_RETURN(const bool lasts, HasLostValue(*store_.get(), key, at));
    if (lasts) {
      hold_to_ = at + 1;
    } else {
      end = at;
    }
  }
  return Status::Ok();
}

StatusOr<bool> Losses::ListKey(const KeyValue& kv) {
  const Revision at = kv.mod_revision;
  const bool in_gap = Overlaps(keys_.gaps, at);
  if (keys_.has_lost_values && (in_gap || at > keys_.place.revision)) {
    ASSIGN_OR_RETURN(const bool lost, HasLostValue(*store_.get(), kv.key));
    if (lost) {
      findings_.LoseKey(kv.key, at);
      return true;
    }
  }
  const bool is_leased = kv.lease != LeaseId();
  // A key is uncertain if an unknown change may have followed its put, if its
  // delete may have been compacted, or if its lease is lost.
  if (findings_.Doubts(at) || (in_gap && at <= keys_.maybe_deleted_up_to) ||
      (is_leased &&
       (leases_.contains(kv.lease) || !store_->leases().Find(kv.lease))))
    findings_.DoubtKey(kv.key, at);
  // A replayed put with ignore_lease, such as that of Update, inherits the
  // deadline of the key's earlier version. If that deadline is lost, the new
  // version lacks it too.
  const bool may_inherit_loss =
      at > keys_.place.revision && kv.create_revision <= keys_.place.revision &&
      (!deadlines_.empty() || !keys_.unknown_deadlines.empty());
  if (Overlaps(deadlines_, at) || keys_.unknown_deadlines.contains(at) ||
      may_inherit_loss) {
    ASSIGN_OR_RETURN(const auto deadline,
                     store_->Pin()->ReadDeadline(kv.key, store_->revision()));
    if (!deadline) findings_.DoubtDeadline(kv.key, at);
  }
  return false;
}

// Visits all current keys, and deletes those whose value is lost.
Status Losses::ListKeys() {
  if (keys_.gaps.empty() && deadlines_.empty() && leases_.empty() &&
      !findings_.has_doubts() && !findings_.LostRowsOf(engine::Table::kLease))
    return Status::Ok();
  RepairProgress progress = {"finishing", 0, engine::CountKeys(*store_.get())};
  for (std::string from(kLowestKey);;) {
    RETURN_IF_ERROR(ShowProgress(attempt_->options, progress));
    ASSIGN_OR_RETURN(const RangeResult page,
                     store_->Range({.range = {from, kLowestKey},
                                    .limit = kKeysPerRange,
                                    .keys_only = true,
                                    .uncounted = true}));
    if (page.empty()) return Status::Ok();
    TxnRequest deletes;
    KeyValue kv;
    for (const std::string_view bytes : page.kvs) {
      ASSIGN_OR_RETURN(kv, engine::DecodeKeyValue(bytes));
      ASSIGN_OR_RETURN(const bool lost, ListKey(kv));
      if (lost)
        deletes.success.emplace_back(
            DeleteRangeRequest{.range = {.key = kv.key}});
    }
    progress.done += page.size();
    from = std::string(kv.key) + '\0';
    if (deletes.success.empty()) continue;
    store_->SetStamp(
        {.micros = engine::Stamp::MicrosOf(store_.loop()->WallNow()),
         .by = kRepairAuthor});
    RETURN_IF_ERROR(store_->Txn(deletes).status());
    RETURN_IF_ERROR(store_.EndEntry());
    hold_to_ = store_->revision();
  }
}

keep::Floor Losses::WithTime(Revision revision) const {
  return engine::KeptState(*store_->Pin()->keyspace()).WithTime(revision);
}

// Compacts to hold_to_, and moves all earlier versions to kept history. That
// move marks as lost each version that has kLostValue, and the missing versions
// of each key whose version numbers skip one.
//
// If some revisions may lack changes of unknown keys, this compacts everything,
// because only such a key's next version shows the skip, and that may be at any
// revision. It then returns a loss that covers all keys in those revisions.
StatusOr<std::optional<keep::Loss>> Losses::Hold() {
  std::optional<keep::Loss> loss;
  if (!keys_.doubted.empty()) {
    hold_to_ = store_->revision();
    // Changes up to this revision were compacted before the damage, so damage
    // to the key table cannot have lost them.
    const Revision erased = attempt_->kept
                                ? std::min(attempt_->state.compacted,
                                           attempt_->kept->progress.saved)
                                : attempt_->state.compacted;
    const Revision first =
        std::max(keys_.doubted.front().begin.main, erased + 1);
    const Revision end = std::min(keys_.doubted.back().last() + 1, hold_to_);
    if (first <= keys_.doubted.back().last())
      loss = {{}, first, WithTime(first), WithTime(end)};
  }
  if (hold_to_ == Revision()) return loss;
  RETURN_IF_ERROR(ShowProgress(attempt_->options, {"finishing"}));
  RETURN_IF_ERROR(store_->ChangeKept({}, hold_to_, nullptr));
  RETURN_IF_ERROR(store_.EndEntry());
  RETURN_IF_ERROR(store_.AwaitCompactions());
  return loss;
}

StatusOr<Revision> Losses::Settle() {
  ASSIGN_OR_RETURN(const engine::Stamp complete,
                   engine::StampReader(*store_->Pin()->keyspace())
                       .At(findings_.CompleteUpTo(store_->revision())));
  RETURN_IF_ERROR(ListKeys());
  ASSIGN_OR_RETURN(const auto loss, Hold());
  const Revision last = store_->revision();
  findings_.SetResult(last, engine::CountKeys(*store_.get()), complete.time());
  RETURN_IF_ERROR(store_.Close());
  Draft& draft = attempt_->draft;
  RETURN_IF_ERROR(draft.Open());
  for (const LeaseId lease : leases_)
    RETURN_IF_ERROR(
        draft.Erase(engine::Table::kLease, engine::LeaseRecordKey(lease)));
  if (!loss) return last;
  ASSIGN_OR_RETURN(const auto view, draft.Commit());
  ASSIGN_OR_RETURN(keep::Progress progress, keep::ReadProgress(*view));
  AddLossOfAllKeys(*loss, &progress.losses);
  keep::PutProgress(std::move(progress), draft.batch());
  return last;
}

}  // namespace strata::node::repair
