#include "engine/store/deadlines.h"

#include <algorithm>
#include <memory>

#include "engine/background/memtable_flusher.h"
#include "engine/read/keyspace.h"

namespace strata::engine {
namespace {

constexpr size_t kBlockDeadlines = 256;
// The limits of one FindDue: puts that it looks up, and bytes of keys.
constexpr size_t kDueLookupsMax = 4 * kBlockDeadlines;
constexpr size_t kDueBytesMax = 128 << 10;
// A large row counts as several lookups.
constexpr size_t kBytesPerLookup = 8 << 10;

// The first row of the queue that is not before `from`.
StatusOr<std::optional<QueuedBlock>> QueuedFrom(const ReadState& state,
                                                const QueuedBlock& from) {
  ASSIGN_OR_RETURN(const auto row,
                   state.RecordFrom(Table::kDeadlines, DeadlineQueueKey(from)));
  QueuedBlock queued;
  if (row && ParseDeadlineQueueKey(row->first, &queued)) {
    return std::optional(queued);
  }
  return std::optional<QueuedBlock>();
}

void Requeue(const QueuedBlock& queued, DeadlineTime time, Memtable* memtable) {
  if (time == queued.time) return;
  memtable->EraseRecord(Table::kDeadlines, DeadlineQueueKey(queued));
  if (time == kNoDeadline) return;
  memtable->PutRecord(Table::kDeadlines, DeadlineQueueKey({time, queued.block}),
                      "");
}

ChangeId ChangeAfter(ChangeId id) { return {id.main, id.sub + 1}; }

}  // namespace

struct Deadlines::Search {
  bool full() const {
    return due.keys.size() >= max_keys || bytes >= kDueBytesMax ||
           lookups >= kDueLookupsMax;
  }

  DeadlineTime now;
  size_t max_keys = 0;
  size_t bytes = 0;
  size_t lookups = 0;
  Due due = {};
};

Status Deadlines::Open() {
  flusher_->BeforeFreeze([this](Memtable* memtable) {
    if (count() == 0) return;
    const MutexLock lock(&mutex_);
    Seal(memtable);
  });
  const std::shared_ptr<const ReadState> state = keyspace_->CurrentState();
  ASSIGN_OR_RETURN(const auto row,
                   state->Record(Table::kDeadlines, DeadlineSummary::kKey));
  if (!row.has_value()) return Status::Ok();
  ASSIGN_OR_RETURN(const DeadlineSummary summary,
                   DeadlineSummary::Decode(*row));
  ASSIGN_OR_RETURN(const auto first, QueuedFrom(*state, {}));
  if (first.has_value()) next_ = first->time;
  // A restore that skips revisions compacts them too.
  if (std::max(summary.revision, keyspace_->compact_revision()) <
      keyspace_->revision()) {
    first_foreign_ = summary.revision + 1;
  }
  count_ = summary.count;
  const MutexLock lock(&mutex_);
  summary_ = summary;
  return Status::Ok();
}

// --- adding ---

void Deadlines::Add(const PutDeadline& deadline, Memtable* memtable) {
  count_.store(count() + 1, std::memory_order_relaxed);
  if (deadline.time < next()) next_ = deadline.time;
  const MutexLock lock(&mutex_);
  tail_.push_back(deadline);
  tail_first_ = std::min(tail_first_, deadline.time);
  if (tail_.size() == kBlockDeadlines) Seal(memtable);
}

void Deadlines::RaiseCount(uint64_t count) {
  if (count <= this->count()) return;
  lost_ += count - this->count();
  count_ = count;
}

void Deadlines::AddUnsealed(Batch* rows) const {
  DeadlineSummary summary = summary_;
  summary.count = count();
  summary.revision = keyspace_->revision();
  rows->Put(Table::kDeadlines, DeadlineSummary::kKey, summary.Encode());
  if (tail_.empty()) return;
  const ChangeId name = tail_.back().put;
  rows->Put(Table::kDeadlines, DeadlineBlockKey(name),
            EncodeDeadlineBlock(tail_));
  rows->Put(Table::kDeadlines, DeadlineQueueKey({tail_first_, name}), "");
}

Batch Deadlines::Unsealed() const {
  Batch rows;
  const MutexLock lock(&mutex_);
  if (count() > 0) AddUnsealed(&rows);
  return rows;
}

void Deadlines::Seal(Memtable* memtable) {
  Batch rows;
  AddUnsealed(&rows);
  for (const Batch::Change& row : rows.changes()) {
    memtable->PutRecord(row.table, row.key, row.value);
  }
  tail_.clear();
  tail_first_ = kNoDeadline;
}

// --- reading ---

StatusOr<std::optional<Deadlines::Block>> Deadlines::BlockFrom(
    const ReadState& state, ChangeId put) {
  ASSIGN_OR_RETURN(const auto row,
                   state.RecordFrom(Table::kDeadlines, DeadlineBlockKey(put)));
  Block block;
  if (!row || !ParseDeadlineBlockKey(row->first, &block.name)) {
    return std::optional<Block>();
  }
  ASSIGN_OR_RETURN(block.deadlines, DecodeDeadlineBlock(row->second));
  return std::optional(std::move(block));
}

StatusOr<std::optional<DeadlineTime>> Deadlines::Find(std::string_view key,
                                                      Revision revision) const {
  using Found = std::optional<DeadlineTime>;
  if (count() == 0) return Found();
  std::optional<KeyState> record;
  {
    const ReaderLock lock(&keyspace_->lock);
    ASSIGN_OR_RETURN(record, keyspace_->index.Get(key, revision));
  }
  if (!record.has_value()) return Found();
  const auto find = [put = record->id](const std::vector<PutDeadline>& all) {
    const auto at = std::ranges::lower_bound(all, put, {}, &PutDeadline::put);
    return at != all.end() && at->put == put ? Found(at->time) : Found();
  };
  // In this order, because a deadline moves from the tail to a block.
  {
    const MutexLock lock(&mutex_);
    if (!tail_.empty() && tail_.front().put <= record->id) return find(tail_);
    if (found_ && found_from_ <= record->id && record->id <= found_->name) {
      return find(found_->deadlines);
    }
  }
  ASSIGN_OR_RETURN(auto block,
                   BlockFrom(*keyspace_->CurrentState(), record->id));
  if (!block.has_value()) return Found();
  const MutexLock lock(&mutex_);
  found_.swap(block);
  found_from_ = record->id;
  return find(found_->deadlines);
}

StatusOr<std::optional<std::string>> Deadlines::KeyOf(const ReadState& state,
                                                      ChangeId put,
                                                      Revision revision,
                                                      size_t* work) const {
  using Key = std::optional<std::string>;
  std::shared_ptr<const View> fork;  // frees a copy of the row
  std::optional<std::string_view> row;
  if (const Memtable* const memtable = state.MemtableOf(put.main)) {
    row = memtable->Find(put);
  } else {
    fork = state.view->Fork();
    const RevisionKey stored(put, /*tombstone=*/false);
    ASSIGN_OR_RETURN(
        row,
        (fork == nullptr ? state.view : fork)->Get(Table::kKey, stored.view()));
  }
  *work += 1 + row.value_or("").size() / kBytesPerLookup;
  if (!row.has_value()) return Key();
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(*row));
  ASSIGN_OR_RETURN(const auto record, keyspace_->damage->Run([&] {
    const ReaderLock lock(&keyspace_->lock);
    return keyspace_->index.Get(kv.key, revision);
  }));
  return record && record->id == put ? Key(kv.key) : Key();
}

// --- expiry ---

StatusOr<DeadlineTime> Deadlines::Visit(const ReadState& state,
                                        QueuedBlock queued,
                                        Search* search) const {
  ASSIGN_OR_RETURN(const auto block, BlockFrom(state, queued.block));
  DeadlineTime next = kNoDeadline;
  if (!block.has_value() || block->name != queued.block) return next;
  // Counted afterwards, so that a visit always gets past the dead puts.
  size_t lookups = 1;
  for (const auto& [put, time] : block->deadlines) {
    if (time < queued.time) continue;
    if (time <= search->now && search->full()) {
      search->due.more = true;
    } else if (time <= search->now) {
      ASSIGN_OR_RETURN(const auto key,
                       KeyOf(state, put, keyspace_->revision(), &lookups));
      if (!key.has_value()) continue;
      search->bytes += key->size();
      search->due.keys.push_back({*key, put.main});
    }
    next = std::min(next, time);
  }
  search->lookups += lookups;
  return next;
}

Status Deadlines::WalkQueue(Search* search, Memtable* memtable) {
  DeadlineTime next = kNoDeadline;
  {
    const MutexLock lock(&mutex_);
    if (tail_first_ <= search->now) Seal(memtable);
    next = tail_first_;
  }
  const auto state = keyspace_->CurrentState();
  // Rows move afterwards, so that the search meets none twice.
  std::vector<std::pair<QueuedBlock, DeadlineTime>> moves;
  for (QueuedBlock from = {.time = this->next(), .block = {}};;) {
    ASSIGN_OR_RETURN(const auto queued, QueuedFrom(*state, from));
    if (!queued.has_value()) break;
    if (queued->time > search->now || search->full()) {
      search->due.more |= queued->time <= search->now;
      next = std::min(next, queued->time);
      break;
    }
    ASSIGN_OR_RETURN(const DeadlineTime time, Visit(*state, *queued, search));
    moves.emplace_back(*queued, time);
    next = std::min(next, time);
    from = {queued->time, ChangeAfter(queued->block)};
  }
  for (const auto& [queued, time] : moves) Requeue(queued, time, memtable);
  next_ = next;
  return Status::Ok();
}

StatusOr<Deadlines::Due> Deadlines::FindDue(DeadlineTime now, size_t max_keys) {
  if (now < next()) return Due();
  RETURN_IF_ERROR(flusher_->broken());
  Memtable* const memtable = flusher_->BeginUnlogged();
  if (memtable == nullptr) return Due();
  Search search = {.now = now, .max_keys = max_keys};
  const Status status = WalkQueue(&search, memtable);
  flusher_->EndUnlogged();
  if (!status.ok()) return status;
  return std::move(search.due);
}

// --- the sweep ---
//
// Each block is visited once a compaction has passed it. A deadline that
// survives may lose its put later, so the sweep starts again when the survivors
// and the compacted revisions since its last start outnumber the deadlines that
// it kept then. That bounds the table, at a constant cost per write.

bool Deadlines::WantsSweep() const {
  if (count() == 0) return false;
  const Revision compacted = keyspace_->compact_revision();
  if (keyspace_->intact_revision() < compacted ||
      !keyspace_->pins.MayCompact(compacted)) {
    return false;
  }
  const MutexLock lock(&mutex_);
  return summary_.sweeps_all || summary_.swept < compacted;
}

StatusOr<int64_t> Deadlines::SweepBlock(const ReadState& state,
                                        const Block& block, Revision compacted,
                                        Memtable* memtable,
                                        size_t* work) const {
  std::vector<PutDeadline> kept;
  std::optional<QueuedBlock> queued;  // if it is at a deadline that goes
  DeadlineTime probed = kNoDeadline;
  for (const PutDeadline& deadline : block.deadlines) {
    ASSIGN_OR_RETURN(const auto key,
                     KeyOf(state, deadline.put, compacted, work));
    if (key.has_value()) {
      kept.push_back(deadline);
    } else if (!queued &&
               std::exchange(probed, deadline.time) != deadline.time) {
      const QueuedBlock row = {deadline.time, block.name};
      ASSIGN_OR_RETURN(const auto found,
                       state.Record(Table::kDeadlines, DeadlineQueueKey(row)));
      if (found.has_value()) queued = row;
    }
  }
  if (queued.has_value()) {
    DeadlineTime next = kNoDeadline;
    for (const PutDeadline& deadline : kept) {
      if (deadline.time >= queued->time) next = std::min(next, deadline.time);
    }
    Requeue(*queued, next, memtable);
  }
  const std::string key = DeadlineBlockKey(block.name);
  if (kept.empty()) {
    memtable->EraseRecord(Table::kDeadlines, key);
  } else if (kept.size() < block.deadlines.size()) {
    memtable->PutRecord(Table::kDeadlines, key, EncodeDeadlineBlock(kept));
  }
  return static_cast<int64_t>(kept.size());
}

Status Deadlines::SweepBlocks(Memtable* memtable) {
  const Revision compacted = keyspace_->compact_revision();
  DeadlineSummary sweep;
  {
    const MutexLock lock(&mutex_);
    Seal(memtable);
    sweep = summary_;
  }
  const auto state = keyspace_->CurrentState();
  for (size_t work = 0; work < kDueLookupsMax;) {
    ASSIGN_OR_RETURN(const auto block, BlockFrom(*state, sweep.sweep_from));
    if (!block.has_value() || block->name.main > compacted) {
      if (!sweep.sweeps_all) sweep.sweep_credit -= compacted - sweep.swept;
      sweep.swept = compacted;
      sweep.sweeps_all = sweep.sweep_credit < 0;
      if (sweep.sweeps_all) {
        sweep.sweep_from = {};
        sweep.sweep_credit = 0;
      }
      break;
    }
    ASSIGN_OR_RETURN(const int64_t kept,
                     SweepBlock(*state, *block, compacted, memtable, &work));
    sweep.sweep_credit += sweep.sweeps_all ? kept : -kept;
    sweep.sweep_from = ChangeAfter(block->name);
    ++work;
  }
  const MutexLock lock(&mutex_);
  summary_ = sweep;
  return Status::Ok();
}

Status Deadlines::Sweep() {
  if (!WantsSweep()) return Status::Ok();
  Memtable* const memtable = flusher_->BeginUnlogged();
  if (memtable == nullptr) return UnavailableError("the store takes no writes");
  Status status = SweepBlocks(memtable);
  flusher_->EndUnlogged();
  return status;
}

}  // namespace strata::engine
