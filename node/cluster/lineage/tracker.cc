#include "node/cluster/lineage/tracker.h"

#include <algorithm>
#include <string_view>

#include "base/crc32c.h"
#include "engine/index/checksum.h"
#include "engine/key_value.h"
#include "engine/meta.h"

namespace strata::node {
namespace {

using engine::ExtendChecksum;

// A follower that is further behind is compared once it has caught up.
constexpr uint64_t kRecentChecksums = 1 << 14;
// No leader has this term. Its entries add the first members.
constexpr Term kFoundingTerm(1);

// Unlike HashKv, this does not depend on the progress of a compaction.
StatusOr<uint64_t> HashCurrentKeys(const engine::Store& store) {
  const std::string_view zero("\0", 1);
  uint64_t hash =
      ExtendChecksum(0, static_cast<uint64_t>(store.revision().value()));
  for (const auto table :
       {engine::Table::kLease, engine::Table::kAlarm, engine::Table::kAuthUsers,
        engine::Table::kAuthRoles}) {
    ASSIGN_OR_RETURN(const auto records, store.List(table));
    for (const auto& record : records)
      hash = ExtendChecksum(hash, crc32c::Value(record.first));
  }
  if (store.revision() <= Revision(1)) return hash;
  for (std::string from(zero);;) {
    ASSIGN_OR_RETURN(const RangeResult page,
                     store.Range({.range = {from, zero},
                                  .limit = 1000,
                                  .uncounted = true,
                                  .max_bytes = 1 << 20}));
    for (const std::string_view kv : page.kvs)
      hash = ExtendChecksum(hash, crc32c::Value(kv));
    if (!page.more) return hash;
    ASSIGN_OR_RETURN(const KeyValue last,
                     engine::DecodeKeyValue(page.kvs.back()));
    from.assign(last.key).append(zero);
  }
}

}  // namespace

Status HistoryTracker::Load(engine::Store* store, const Start& start) {
  if (!enabled_) return Status::Ok();
  ASSIGN_OR_RETURN(const auto record,
                   store->Get(engine::Table::kMeta, engine::meta::kHistory));
  ASSIGN_OR_RETURN(const auto sum,
                   store->Get(engine::Table::kMeta, engine::meta::kChecksum));
  History history = DecodeHistory(record.value_or("")).value_or(History());
  Lineage& lineage = history.lineage;
  history.checksum =
      engine::DecodeChecksum(sum.value_or(""), store->applied(), start.term);
  if (history.checksum == 0 || lineage.id == 0) {
    // Another program has written since, and may have done anything.
    history = {.lineage = {.parent = lineage.id}};
  }
  if (start.has_log && start.term <= kFoundingTerm) {
    const bool restored =
        lineage.parent != 0 || store->revision() > Revision(1);
    lineage.origin = restored ? Origin::kRestored : Origin::kFounded;
    uint64_t keys = process_;  // no other member needs to get the same
    if (!restored || !start.alone) {
      ASSIGN_OR_RETURN(keys, HashCurrentKeys(*store));
    }
    lineage.base = ExtendChecksum(keys, restored ? 1 : 0);
  }
  store->SetChecksum(history.checksum);
  history.applied = store->applied();
  history.term = start.term;
  history.revision = store->revision();
  const MutexLock lock(&mutex_);
  applied_ = history;
  last_term_ = std::max(last_term_, start.term);
  unapplied_.erase(unapplied_.begin(), unapplied_.upper_bound(history.applied));
  checksums_.assign(kRecentChecksums, 0);
  checksums_[history.applied.value() % kRecentChecksums] = history.checksum;
  return Status::Ok();
}

void HistoryTracker::Logged(std::span<const raft::Entry> entries) {
  if (!enabled_ || entries.empty()) return;
  const MutexLock lock(&mutex_);
  unapplied_.erase(unapplied_.lower_bound(entries.front().index),
                   unapplied_.end());
  for (const raft::Entry& entry : entries) {
    if (entry.index <= applied_.applied) continue;
    if (const auto mark = DecodeMark(entry.data))
      unapplied_[entry.index] = {entry.term, *mark};
  }
  last_term_ = entries.back().term;
  if (applied_.lineage.id == 0 && unapplied_.empty() &&
      last_term_ > kFoundingTerm) {
    applied_.lineage.origin = Origin::kAdopted;  // its leader wrote no mark
  }
}

void HistoryTracker::LogReplaced(Term term) {
  const MutexLock lock(&mutex_);
  unapplied_.clear();
  last_term_ = term;
}

// A leader commits its whole log, so the last mark in it decides.
Lineage HistoryTracker::NextLineage(LogIndex index, std::optional<Origin> fork,
                                    int64_t wall_now) {
  Lineage lineage = unapplied_.empty()
                        ? applied_.lineage
                        : unapplied_.rbegin()->second.mark.lineage;
  if (lineage.id != 0 && !fork) return lineage;
  if (lineage.id != 0) lineage.parent = lineage.id;
  if (last_term_ > kFoundingTerm)
    lineage.origin = fork.value_or(Origin::kAdopted);
  lineage.id = random_.Next() | 1;
  lineage.since = index;
  if (lineage.origin == Origin::kForced) {
    ++lineage.forcings;
    lineage.forced_millis = ToWallMillis(wall_now);
  } else {
    lineage.family = lineage.id;
    lineage.forcings = lineage.forced_millis = 0;
  }
  return lineage;
}

std::string HistoryTracker::NewMark(Term term, LogIndex index,
                                    std::optional<Origin> fork,
                                    int64_t wall_now) {
  if (!enabled_ || passive_) return "";
  const MutexLock lock(&mutex_);
  if (led_.term != term) led_ = {.term = term, .nonce = random_.Next() | 1};
  return EncodeMark(
      {.lineage = NextLineage(index, fork, wall_now), .nonce = led_.nonce});
}

bool HistoryTracker::NeedsOpening() const {
  if (!passive_) return enabled_;
  const MutexLock lock(&mutex_);
  return !applied_.epochs.empty() && applied_.epochs.back().term != Term();
}

void HistoryTracker::BeforeApply(const raft::Entry& entry,
                                 engine::Store* store) {
  if (!enabled_) return;
  const std::optional<HistoryMark> mark = DecodeMark(entry.data);
  const MutexLock lock(&mutex_);
  std::vector<Epoch>& epochs = applied_.epochs;
  if (!mark && (epochs.empty() || entry.term == applied_.term)) return;
  const bool open_ended = passive_ && !mark;
  if (open_ended && epochs.back().term == Term()) return;
  if (epochs.size() >= kMaxEpochs) epochs.erase(epochs.begin());
  epochs.push_back({.term = open_ended ? Term() : entry.term,
                    .first = entry.index,
                    .nonce = mark ? mark->nonce : 0,
                    .checksum_before = store->checksum()});
  if (mark) {
    // The common start, also for members that had no checksum.
    store->SetChecksum(
        ExtendChecksum(ExtendChecksum(mark->nonce, entry.index.value()),
                       static_cast<uint64_t>(store->revision().value())));
    unapplied_.erase(entry.index);
    // The entry does nothing else, and no greeting may show half of it.
    applied_.lineage = mark->lineage;
    applied_.applied = entry.index;
    applied_.term = entry.term;
    applied_.checksum = store->checksum();
    checksums_[entry.index.value() % kRecentChecksums] = applied_.checksum;
  }
  store->PutRecord(engine::Table::kMeta, engine::meta::kHistory,
                   EncodeHistory(applied_));
}

void HistoryTracker::Advance(LogIndex index, Term term,
                             const engine::Store& store) {
  const Revision revision = store.revision();
  const MutexLock lock(&mutex_);
  if (index < applied_.applied) return;  // a snapshot from etcd had it already
  applied_.applied = index;
  applied_.term = term;
  applied_.revision = revision;
  applied_.checksum = store.checksum();
  checksums_[index.value() % kRecentChecksums] = applied_.checksum;
}

History HistoryTracker::history() const {
  const MutexLock lock(&mutex_);
  History history = applied_;
  size_t left = unapplied_.size();
  for (const auto& [index, logged] : unapplied_) {
    if (left-- > kMaxEpochs) continue;
    history.epochs.push_back(
        {.term = logged.term, .first = index, .nonce = logged.mark.nonce});
  }
  return history;
}

HistoryTracker::Current HistoryTracker::current() const {
  const MutexLock lock(&mutex_);
  if (applied_.epochs.empty()) return {};
  return {.id = applied_.lineage.id, .epoch = applied_.epochs.back().nonce};
}

uint64_t HistoryTracker::ChecksumAt(LogIndex index) const {
  const MutexLock lock(&mutex_);
  if (checksums_.empty() || index > applied_.applied ||
      index + kRecentChecksums <= applied_.applied) {
    return 0;
  }
  return checksums_[index.value() % kRecentChecksums];
}

}  // namespace strata::node
