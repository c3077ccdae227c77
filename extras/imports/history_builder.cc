#include "extras/imports/history_builder.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/logger.h"
#include "engine/backends/btree_backend.h"
#include "engine/history/keep_requests.h"
#include "engine/history/progress.h"
#include "engine/meta.h"

namespace strata::utl {

namespace {

namespace keep = engine::keep;

constexpr std::string_view kLostInExport =
    "\xff lost before an export 51c7e0a98b24d63f";

// Lists of changes hide this key.
void AddHiddenChange(TxnRequest* txn) {
  txn->success.emplace_back(PutRequest{.key = engine::kPurgeKey});
  txn->success.emplace_back(
      DeleteRangeRequest{.range = {.key = engine::kPurgeKey}});
}

}  // namespace

StatusOr<std::unique_ptr<engine::Backend>> HistoryBuilder::OpenFile() const {
  return engine::OpenBtreeBackend(
      env_, path_, {.initial_mmap_bytes = 0, .fsync = false}, Logger::Null());
}

Status HistoryBuilder::Open(const std::string& index_directory) {
  ASSIGN_OR_RETURN(auto backend, OpenFile());
  return store_.Open(std::move(backend), env_, index_directory,
                     engine::StoreOptions().level,
                     {.lost_value = kLostInExport});
}

Status HistoryBuilder::Add(std::span<const HistoryLine> lines) {
  // A transaction has happened when its last row has.
  engine::Stamp stamp = {.micros = lines[0].micros, .by = lines[0].author};
  for (const HistoryLine& line : lines) {
    if (line.has_stamp()) stamp = {.micros = line.micros, .by = line.author};
  }
  const std::vector<const HistoryLine*> unknown = FindUnknownPasts(lines);
  RETURN_IF_ERROR(PutPlaceholders(unknown, stamp.micros));
  RETURN_IF_ERROR(WriteRevision(lines, stamp));
  for (const HistoryLine* const line : unknown)
    AddUnknownPast(line->record.key, stamp.micros);
  for (const HistoryLine& line : lines) {
    if (line.kind == HistoryLine::Kind::kGap) AddGap(line, stamp.micros);
  }
  return Status::Ok();
}

// An update or a delete of a key that has no earlier value shows that part of
// its past is unknown. Say the triggers of an audit table were added after the
// row "tea" was inserted, and bob changes its price. If that update counted as
// the key's creation, its revert would delete the tea.
std::vector<const HistoryLine*> HistoryBuilder::FindUnknownPasts(
    std::span<const HistoryLine> lines) const {
  using enum HistoryLine::Kind;
  std::vector<const HistoryLine*> unknown;
  const auto lacks_past = [this](const HistoryLine& line) {
    if (!line.is_update && line.kind != kDelete) return false;
    const auto last =
        store_->KeyChanges(line.record.key, store_->revision(), 1);
    // An update of a deleted key shows that its insertion is missing.
    return last.empty() || (line.is_update && last[0].version == 0);
  };
  if (std::ranges::none_of(lines, lacks_past)) return unknown;
  std::unordered_set<std::string_view> changed;
  for (const HistoryLine& line : lines) {
    if (line.kind == kGap || line.kind == kPartial) continue;
    if (changed.insert(line.record.key).second && lacks_past(line))
      unknown.push_back(&line);
  }
  return unknown;
}

// Puts a placeholder value for each key that the input deletes without having
// given its value, because the store does not record the delete of an absent
// key. The history would then lack who deleted the key, and a revert would
// mistake the rest of that revision for all of it. The placeholders get a
// revision of their own, and count as lost versions.
Status HistoryBuilder::PutPlaceholders(
    std::span<const HistoryLine* const> unknown, int64_t micros) {
  TxnRequest txn;
  for (const HistoryLine* const line : unknown) {
    if (line->kind != HistoryLine::Kind::kDelete) continue;
    txn.success.emplace_back(
        PutRequest{.key = line->record.key, .value = kLostInExport});
  }
  if (txn.success.empty()) return Status::Ok();
  store_->SetStamp({.micros = micros});
  RETURN_IF_ERROR(store_->Txn(txn).status());
  return store_.EndEntry();
}

void HistoryBuilder::AddUnknownPast(const std::string& key, int64_t micros) {
  if (unknown_pasts_++ == 0) first_unknown_key_ = key;
  const keep::Floor end = {store_->revision(),
                           micros == 0 ? keep::kUnknownTime : micros};
  keep::AddLoss({.keys = keep::LostKeys(key),
                 .from = Revision(1),
                 .unlisted = {keep::kNever},
                 .until = end},
                &losses_);
}

Status HistoryBuilder::WriteRevision(std::span<const HistoryLine> lines,
                                     const engine::Stamp& stamp) {
  using enum HistoryLine::Kind;
  TxnRequest txn;
  for (const HistoryLine& line : lines) {
    if (line.kind == kGap || line.kind == kPartial) continue;
    const auto& [key, value, deadline] = line.record;
    if (lowest_.empty() || key < lowest_) lowest_ = key;
    if (key > highest_) highest_ = key;
    untimed_deadlines_.erase(key);
    if (line.kind == kLost) {
      lost_.insert(key);
      txn.success.emplace_back(PutRequest{.key = key, .value = kLostInExport});
      continue;
    }
    ++changes_;
    if (lost_.erase(key) > 0) lost_until_ = store_->revision() + 1;
    if (line.kind == kDelete) {
      txn.success.emplace_back(DeleteRangeRequest{.range = {.key = key}});
      continue;
    }
    PutRequest put = {.key = key, .value = value};
    if (deadline && stamp.known()) {
      put.ttl = std::max<Duration>(Duration(1), *deadline - *stamp.time());
    } else if (deadline) {
      untimed_deadlines_[key] = *deadline;
    }
    txn.success.emplace_back(put);
  }
  std::set<std::string> ended;
  for (const HistoryLine& line : lines) {
    if (line.kind == kGap) EndLosses(line, &ended, &txn);
  }
  // It shows a revert that the revision has more changes than are listed.
  const bool is_partial =
      std::ranges::count(lines, kPartial, &HistoryLine::kind) > 0;
  const Revision revision = store_->revision() + 1;
  if (is_partial) {
    last_partial_ = revision;
    if (std::ranges::any_of(lines, &HistoryLine::may_be_purged))
      last_purged_ = revision;
    AddHiddenChange(&txn);
  }
  store_->SetStamp(stamp);
  ASSIGN_OR_RETURN(const TxnResult result, store_->Txn(txn));
  // A gap, which is a span of unknown history, needs a revision to end at. If
  // the lines have changed no key, create that revision with a hidden change.
  if (store_->revision() < revision &&
      std::ranges::count(lines, kGap, &HistoryLine::kind) > 0) {
    TxnRequest filler;
    AddHiddenChange(&filler);
    RETURN_IF_ERROR(store_.EndEntry());
    store_->SetStamp(stamp);
    RETURN_IF_ERROR(store_->Txn(filler).status());
  }
  RETURN_IF_ERROR(store_.EndEntry());
  for (const auto& response : result.responses) {
    const auto* const erased = std::get_if<DeleteRangeResult>(&response);
    if (erased != nullptr && erased->deleted == 0) ++absent_deletes_;
  }
  return Status::Ok();
}

Status HistoryBuilder::SetUntimedDeadlines(Timestamp now) {
  const engine::Stamp stamp = {.micros = now.time_since_epoch() /
                                         std::chrono::microseconds(1)};
  for (const auto& [key, deadline] : untimed_deadlines_) {
    PutRequest put = {.key = key, .ignore_value = true};
    put.ttl = std::max<Duration>(Duration(1), deadline - now);
    TxnRequest txn;
    txn.success.emplace_back(put);
    store_->SetStamp(stamp);
    RETURN_IF_ERROR(store_->Txn(txn).status());
    RETURN_IF_ERROR(store_.EndEntry());
  }
  return Status::Ok();
}

// These keys were deleted at an unknown time. The history leaves out a delete
// that has the revision of a lost version.
void HistoryBuilder::EndLosses(const HistoryLine& gap,
                               std::set<std::string>* keys, TxnRequest* txn) {
  const KeyBounds span = {gap.record.key, gap.gap_end};
  for (auto at = lost_.lower_bound(span.begin);
       at != lost_.end() && span.EndsAfter(*at);) {
    const std::string& key = *keys->insert(lost_.extract(at++)).position;
    txn->success.emplace_back(PutRequest{.key = key, .value = kLostInExport});
    txn->success.emplace_back(DeleteRangeRequest{.range = {.key = key}});
  }
}

void HistoryBuilder::AddGap(const HistoryLine& gap, int64_t micros) {
  const keep::Floor end = {store_->revision(),
                           micros == 0 ? keep::kUnknownTime : micros};
  const KeyBounds keys = {gap.record.key, gap.gap_end};
  ++gaps_;
  has_versions_in_gap_ |= std::cmp_greater(changes_, store_->stats().keys);
  keep::AddLoss(
      {.keys = keys, .from = Revision(1), .unlisted = end, .until = end},
      &losses_);
}

// If the history of all keys is unknown up to the same revision, an ordinary
// compaction expresses that. Anything else is uneven.
bool HistoryBuilder::has_uneven_past() const {
  if (has_versions_in_gap_ || unknown_pasts_ > 0 || gaps_ > 1 ||
      last_partial_ != Revision())
    return true;
  return !losses_.empty() && !lowest_.empty() &&
         !(losses_[0].keys.Contains(lowest_) &&
           losses_[0].keys.Contains(highest_));
}

Status HistoryBuilder::SetRules(std::span<const KeepRule> rules) {
  for (const KeepRule& rule : rules) {
    RETURN_IF_ERROR(
        store_->ChangeKept({.kind = keep::KeepChange::Kind::kSet, .rule = rule},
                           Revision(), nullptr));
    RETURN_IF_ERROR(store_.EndEntry());
  }
  return Status::Ok();
}

// Compacts up to `last` as a purge does: the store moves the history of all
// keys into kept history, and holds it until a user or the retention compacts
// it. A plain compaction would discard that of the keys without a rule, and let
// the rules age theirs too early.
//
// A revert under a prefix reports an incomplete revision as uncertain only up
// to Db::PurgedRevision, and only a purge raises that. So if the exported store
// has had a purge, the new store purges the internal key kPurgeKey, which costs
// it no history.
Status HistoryBuilder::CompactAndHold(Revision last) {
  keep::KeepChange change;
  if (last_purged_ != Revision()) {
    change = {.kind = keep::KeepChange::Kind::kPurge,
              .purged = KeyBounds::OfKey(engine::kPurgeKey),
              .counted_at = last,
              .last_removed = last_purged_};
  }
  RETURN_IF_ERROR(store_->ChangeKept(change, last, nullptr));
  return store_.EndEntry();
}

// Only kept history, which a compaction writes, can record that versions are
// lost or that a revision is incomplete. So the store must be compacted up to
// `last`, the last revision of that kind, which is 0 if there is none.
Status HistoryBuilder::Compact(Revision last, std::span<const KeepRule> rules) {
  if (last == Revision()) return SetRules(rules);
  if (has_uneven_past()) {
    RETURN_IF_ERROR(SetRules(rules));
    RETURN_IF_ERROR(CompactAndHold(last));
  } else {
    // The rules come second, so that their history begins at the compaction.
    RETURN_IF_ERROR(store_->Compact(last, nullptr));
    RETURN_IF_ERROR(store_.EndEntry());
    RETURN_IF_ERROR(SetRules(rules));
  }
  return store_.AwaitCompactions();
}

Status HistoryBuilder::Finish(std::span<const KeepRule> rules, Timestamp now) {
  RETURN_IF_ERROR(SetUntimedDeadlines(now));
  Revision last;
  for (const keep::Loss& loss : losses_)
    last = std::max(last, loss.until.revision);
  if (!lost_.empty() || lost_until_ > last)
    return InvalidArgumentError("the export has a lost_key outside its gaps");
  RETURN_IF_ERROR(Compact(std::max(last, last_partial_), rules));
  RETURN_IF_ERROR(store_.Close());
  ASSIGN_OR_RETURN(const auto file, OpenFile());
  engine::Batch batch;
  batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
  if (has_uneven_past()) {
    ASSIGN_OR_RETURN(const auto view, file->NewView());
    ASSIGN_OR_RETURN(keep::Progress progress, keep::ReadProgress(*view));
    for (const keep::Loss& loss : losses_)
      keep::AddLoss(loss, &progress.losses);
    keep::PutProgress(std::move(progress), &batch);
  }
  return file->Write(batch);
}

}  // namespace strata::utl
