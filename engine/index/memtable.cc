#include "engine/index/memtable.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/format.h"
#include "base/memory.h"
#include "engine/index/checksum.h"
#include "engine/index/read_probe.h"
#include "engine/meta.h"

namespace strata::engine {

Memtable::~Memtable() = default;

inline void Memtable::BeginChange(ChangeId id) {
  if (id.main == end()) {
    starts_.Append(values_.size());
    next_sub_ = 0;
  }
  CHECK_EQ(id.main, end() - 1);
  CHECK_EQ(id.sub, next_sub_);
}

void Memtable::Append(DeletedKeys::Pointer keys) {
  constexpr size_t kStretchBytes = 256;
  BeginChange(keys->first());
  next_sub_ += keys->size();
  CountChange(kStretchBytes + keys->begin().size() + keys->end().size());
  changes_.store(changes() + keys->size() - 1, std::memory_order_relaxed);
  stretches_.Append({std::move(keys), values_.size()});
}

char* Memtable::Append(ChangeId id, size_t value_bytes, bool tombstone) {
  BeginChange(id);
  ++next_sub_;
  char* data = arena_.Allocate(value_bytes);
  // The next change is likely to have about this size.
  PrefetchLines(data + value_bytes, value_bytes < 256 ? 256 : 1024);
  values_.Append({data, static_cast<uint32_t>(value_bytes), tombstone});
  CountChange(value_bytes);
  return data;
}

void Memtable::AddStamp(Revision main, const Stamp& stamp) {
  const Names* names = nullptr;
  if (!stamp.user.empty() || !stamp.by.empty()) {
    auto known = names_.find({stamp.user, stamp.by});
    if (known == names_.end()) {
      known =
          names_.emplace(arena_.Copy(stamp.user), arena_.Copy(stamp.by)).first;
      // Each write may have another author, so the names count for the flush.
      bytes_.store(
          bytes() + stamp.user.size() + stamp.by.size() + kChangeOverhead,
          std::memory_order_relaxed);
    }
    names = &*known;
  }
  while (stamps_.size() < static_cast<size_t>(main - first_)) {
    stamps_.Append({0, nullptr});
  }
  stamps_.Append({stamp.micros, names});
}

// Only one thread adds, so a separate load and store are enough.
void Memtable::CountChange(size_t bytes) {
  dirty_.store(true, std::memory_order_relaxed);
  changes_.store(changes() + 1, std::memory_order_relaxed);
  bytes_.store(this->bytes() + bytes + kChangeOverhead,
               std::memory_order_relaxed);
}

size_t Memtable::StretchesBefore(ChangeId id) const {
  size_t low = 0;
  for (size_t high = stretches_.size(); low < high;) {
    const size_t middle = (low + high) / 2;
    const DeletedKeys& keys = *stretches_[middle].keys;
    if (keys.IdAt(keys.size()) <= id) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

inline std::pair<size_t, bool> Memtable::PlaceOf(ChangeId id) const {
  if (has_deleted_keys()) [[unlikely]] {
    const size_t before = StretchesBefore(id);
    if (before < stretches_.size() && stretches_[before].keys->first() <= id) {
      return {stretches_[before].values, false};
    }
    if (before > 0) {
      const Stretch& last = stretches_[before - 1];
      const ChangeId end = last.keys->IdAt(last.keys->size());
      if (end.main == id.main) return {last.values + id.sub - end.sub, true};
    }
  }
  return {starts_[static_cast<size_t>(id.main - first_)] + id.sub, true};
}

std::optional<std::string_view> Memtable::Find(ChangeId id) const {
  const auto revision = static_cast<size_t>(id.main - first_);
  if (!Covers(id.main) || revision >= starts_.size()) return std::nullopt;
  const auto [at, stored] = PlaceOf(id);
  if (!stored || at >= values_.size()) return std::nullopt;
  const Value& value = values_[at];
  return std::string_view(value.data, value.size);
}

void Memtable::PrefetchAfter(ChangeId id) const {
  constexpr size_t kEntriesBytes = 192, kMaxRowBytes = 1024, kSlackBytes = 128;
  const auto revision = static_cast<size_t>(id.main - first_);
  if (revision >= starts_.size()) return;
  const uint64_t& start = starts_[revision];
  if (start + id.sub >= values_.size()) return;
  const Value& value = values_[start + id.sub];
  PrefetchLines(&start, kEntriesBytes);
  PrefetchLines(&value, kEntriesBytes);
  PrefetchLines(value.data + value.size,
                std::min(value.size + kSlackBytes, kMaxRowBytes));
}

Memtable::Cursor::Cursor(const Memtable* memtable, ChangeId from, Revision end)
    : memtable_(memtable),
      end_(std::min(end, memtable->first_ + static_cast<int64_t>(revisions_))),
      next_(std::max(from, ChangeId{memtable->first_, 0})),
      value_(next_.main < end_ ? memtable->PlaceOf(next_).first : 0),
      stretch_(memtable->StretchesBefore(next_)) {}

StatusOr<bool> Memtable::Cursor::Next() {
  for (; next_.main < end_; next_ = {next_.main + 1, 0}) {
    if (stretch_ < memtable_->stretches_.size()) {
      const DeletedKeys& keys = *memtable_->stretches_[stretch_].keys;
      if (keys.first() <= next_) return NextDeleted(keys);
    }
    const auto later = static_cast<size_t>(next_.main - memtable_->first_) + 1;
    const size_t stop =
        later < revisions_ ? memtable_->starts_[later] : values_;
    if (value_ < stop) {
      const Value& value = memtable_->values_[value_++];
      tombstone_ = value.tombstone;
      row_ = {value.data, value.size};
      ++next_.sub;
      return true;
    }
    value_ = stop;
  }
  return false;
}

// The cursor of the keys does not end before their number is reached.
StatusOr<bool> Memtable::Cursor::NextDeleted(const DeletedKeys& keys) {
  const uint64_t rank = next_.sub - keys.first().sub;
  if (deleted_) {
    RETURN_IF_ERROR(deleted_->Next().status());
  } else {
    std::string from;
    if (rank > 0) RETURN_IF_ERROR(keys.KeyAt(rank, &from));
    RETURN_IF_ERROR(
        deleted_.emplace(&keys, /*reverse=*/false).Seek(from).status());
  }
  const KeyValue kv{.key = deleted_->key()};
  made_row_.resize(KeyValueSize(kv));
  EncodeKeyValue(kv, made_row_.data());
  tombstone_ = true;
  row_ = made_row_;
  ++next_.sub;
  if (rank + 1 == keys.size()) {
    deleted_.reset();
    ++stretch_;
  }
  return true;
}

void Memtable::PutRecord(Table table, std::string_view key,
                         std::string_view value) {
  const MutexLock lock(&records_mutex_);
  const auto old =
      std::exchange(records_[RecordKey(table, key)], std::string(value));
  // These bytes count for the quota, and a purge may put one row 1,000 times.
  CountChange(key.size() + value.size() -
              std::min(value.size(), old ? old->size() : 0));
}

void Memtable::EraseRecord(Table table, std::string_view key) {
  CountChange(key.size());
  const MutexLock lock(&records_mutex_);
  records_[RecordKey(table, key)] = std::nullopt;
}

std::optional<std::optional<std::string>> Memtable::FindRecord(
    Table table, std::string_view key) const {
  const MutexLock lock(&records_mutex_);
  auto found = records_.find(RecordKey(table, key));
  if (found == records_.end()) return std::nullopt;
  return found->second;
}

std::optional<std::string> Memtable::ChangedKeyFrom(
    Table table, std::string_view from) const {
  const MutexLock lock(&records_mutex_);
  const auto at = records_.lower_bound(RecordKey(table, from));
  if (at == records_.end() || at->first.first != table) return std::nullopt;
  return at->first.second;
}

void Memtable::OverlayRecords(
    Table table, std::map<std::string, std::string>* records) const {
  const MutexLock lock(&records_mutex_);
  for (auto at = records_.lower_bound(RecordKey(table, ""));
       at != records_.end() && at->first.first == table; ++at) {
    if (at->second.has_value()) {
      (*records)[at->first.second] = *at->second;
    } else {
      records->erase(at->first.second);
    }
  }
}

void Memtable::EndEntry(LogIndex index, Term term, uint64_t checksum) {
  index_ = index;
  term_ = term;
  checksum_ = checksum;
  dirty_.store(true, std::memory_order_relaxed);
}

StatusOr<bool> Memtable::Cursor::AddSome(Batch* part) {
  constexpr size_t kPartRows = 4096, kPartBytes = 1 << 20;
  for (size_t i = 0, bytes = 0; i < kPartRows && bytes < kPartBytes; ++i) {
    ASSIGN_OR_RETURN(const bool valid, Next());
    if (!valid) return false;
    const RevisionKey key(id(), tombstone_);
    if (stays()) {
      part->PutBorrowed(Table::kKey, key.view(), row_);
    } else {
      part->Put(Table::kKey, key.view(), row_);
    }
    bytes += row_.size();
  }
  return true;
}

void Memtable::AddRecordsTo(Level level, Batch* batch) const {
  {
    const MutexLock lock(&records_mutex_);
    for (const auto& [key, value] : records_) {
      if (value.has_value()) {
        batch->Put(key.first, key.second, *value);
      } else {
        batch->Erase(key.first, key.second);
      }
    }
  }
  // etcd never stores 0: it would read as "not known".
  if (index_ > LogIndex(0)) {
    batch->Put(Table::kMeta, meta::kConsistentIndex,
               meta::EncodeNumber(index_.value()));
    if (level.StoresTerm() && term_ > Term(0)) {
      batch->Put(Table::kMeta, meta::kTerm, meta::EncodeNumber(term_.value()));
    }
  }
  if (checksum_ != 0) {
    batch->Put(Table::kMeta, meta::kChecksum,
               EncodeChecksum(index_, term_, checksum_));
  }
}

const Memtable* ReadState::MemtableOf(Revision main) const {
  if (active->Covers(main)) return active.get();
  for (size_t i = frozen.size(); i-- > 0;) {
    if (frozen[i]->Covers(main)) return frozen[i].get();
  }
  return nullptr;
}

uint64_t ReadState::memtable_bytes() const {
  uint64_t bytes = active->bytes();
  for (const auto& memtable : frozen) bytes += memtable->bytes();
  return bytes;
}

ReadState::Located ReadState::Locate(std::span<const KeyState> keys) const {
  CHECK_LE(keys.size(), kLocateKeys);
  Located located = {};
  const Revision end = first_in_memtables();
  std::vector<RevisionKey> stored;
  stored.reserve(keys.size());
  Located names;
  for (const KeyState& key : keys) {
    if (key.id.main >= end) continue;
    stored.emplace_back(key.id, /*tombstone=*/false);
    names[stored.size() - 1] = stored.back().view();
  }
  size_t count = stored.size();
  view->GetManyUnverified(Table::kKey, std::span(names).first(count),
                          std::span(located).first(count));
  // Moves each result to the place of its key.
  for (size_t i = keys.size(); i > count; --i) {
    located[i - 1] = keys[i - 1].id.main < end ? located[--count] : "";
  }
  return located;
}

// A record's own checksum costs less than those of the pages that lead to it.
// Only after a mismatch are the pages verified, to name the damaged one.
StatusOr<std::string_view> ReadState::Value(const KeyState& key,
                                            std::string_view located) const {
  ProbeRead();
  const ChangeId id = key.id;
  std::optional<std::string_view> value;
  if (const Memtable* const memtable = MemtableOf(id.main)) {
    value = memtable->Find(id);
    if (value.has_value()) return *value;
  } else {
    const RevisionKey stored(id, /*tombstone=*/false);
    value = located;
    if (located.empty()) {
      ASSIGN_OR_RETURN(value, view->GetUnverified(Table::kKey, stored.view()));
    }
    if (value && crc32c::Value(*value) == key.checksum) return *value;
    ASSIGN_OR_RETURN(value, view->Get(Table::kKey, stored.view()));
  }
  return DataLossError(Format("{} revision {}.{}",
                              value ? "the key table has a checksum mismatch at"
                                    : "the key table is missing",
                              id.main, id.sub));
}

StatusOr<std::optional<std::string>> ReadState::Record(
    Table table, std::string_view key) const {
  if (auto found = active->FindRecord(table, key)) return *found;
  for (size_t i = frozen.size(); i-- > 0;) {
    if (auto found = frozen[i]->FindRecord(table, key)) return *found;
  }
  const std::shared_ptr<const View> fork = view->Fork();
  ASSIGN_OR_RETURN(auto stored,
                   (fork == nullptr ? view : fork)->Get(table, key));
  if (!stored.has_value()) return std::optional<std::string>();
  return std::optional<std::string>(*stored);
}

StatusOr<std::optional<std::pair<std::string, std::string>>>
ReadState::RecordFrom(Table table, std::string from) const {
  using Row = std::optional<std::pair<std::string, std::string>>;
  const auto stored = view->NewIterator(table);
  for (stored->Seek(from);; from.push_back('\0')) {
    RETURN_IF_ERROR(stored->status());
    const Memtable* newest = active.get();
    std::optional<std::string> key = active->ChangedKeyFrom(table, from);
    for (size_t i = frozen.size(); i-- > 0;) {
      auto older = frozen[i]->ChangedKeyFrom(table, from);
      if (!older.has_value() || (key.has_value() && *key <= *older)) continue;
      key = std::move(older);
      newest = frozen[i].get();
    }
    if (stored->Valid() && (!key.has_value() || stored->key() < *key)) {
      return Row(std::in_place, stored->key(), stored->value());
    }
    if (!key.has_value()) return Row();
    if (auto value = newest->FindRecord(table, *key).value_or(std::nullopt)) {
      return Row(std::in_place, *std::move(key), *std::move(value));
    }
    if (stored->Valid() && stored->key() == *key) stored->Next();
    from = *std::move(key);
  }
}

StatusOr<std::vector<std::pair<std::string, std::string>>> ReadState::Records(
    Table table) const {
  std::map<std::string, std::string> records;
  auto iterator = view->NewIterator(table);
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
    records.emplace(iterator->key(), iterator->value());
  }
  RETURN_IF_ERROR(iterator->status());
  for (const auto& memtable : frozen) memtable->OverlayRecords(table, &records);
  active->OverlayRecords(table, &records);
  return std::vector<std::pair<std::string, std::string>>(records.begin(),
                                                          records.end());
}

}  // namespace strata::engine
