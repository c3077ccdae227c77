#include "engine/read/key_copy.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/memory.h"
#include "engine/arena.h"
#include "engine/read/row_reader.h"
#include "engine/read/selection.h"

namespace strata::engine {
namespace {

// Has room for a zero byte after the row.
struct SharedRow final : RowMemory {
  char* Allocate(size_t size) override {
    bytes = std::make_shared_for_overwrite<char[]>(size + 1);
    return bytes.get();
  }
  // `kv` points into the row.
  KeyCopy Release(const KeyValue& kv) {
    // The zero byte must not fall into the key.
    if (kv.value.empty() || kv.value.data() < kv.key.data())
      return KeyCopy::Of(kv);
    bytes[kv.value.data() - bytes.get() + std::ssize(kv.value)] = '\0';
    return {kv, std::move(bytes)};
  }

  std::shared_ptr<char[]> bytes;
};

StatusOr<KeyCopy> CopyOne(const Keyspace& keyspace, std::string_view key,
                          Revision revision, std::optional<Revision> compacted,
                          std::optional<Revision> current, bool may_guess) {
  using Found = KeyIndex::Found;
  RecordBuffer buffer;
  KeyRecord record;
  Found found = Found::kNothing;
  std::shared_ptr<const ReadState> state;
  {
    const ReaderLock lock(&keyspace.lock);
    const Revision last = current.value_or(keyspace.revision());
    const Revision at = revision > Revision(0) ? revision : last;
    RETURN_IF_ERROR(
        CheckRevision(at, last, compacted.value_or(keyspace.compacted)));
    const KeyIndex& index = keyspace.index;
    if (may_guess && keyspace.state->view->mapped() != nullptr) {
      ASSIGN_OR_RETURN(found, index.FindOrGuess(key, at, &buffer, &record));
    } else {
      ASSIGN_OR_RETURN(const bool known,
                       index.Find(key, EndOf(at), &buffer, &record));
      if (known) found = Found::kRecord;
    }
    if (found != Found::kGuess) {
      if (found == Found::kNothing || !record.live()) return KeyCopy();
      if (record.Serves(/*keys_only=*/false)) {
        return KeyCopy::Of(record.ToKeyValue(/*keys_only=*/false));
      }
    }
    state = keyspace.state.Share();
  }
  WantedRow row(key, record);
  SharedRow memory;
  RowReader reader(keyspace, std::move(state), {&row, 1}, &memory);
  KeyValue kv;
  if (!reader.ReadOneFromItsPlace(&kv)) {
    // A wrong guess is another key's row, which a compaction may have erased.
    if (found == Found::kGuess)
      return CopyOne(keyspace, key, revision, compacted, current,
                     /*may_guess=*/false);
    RETURN_IF_ERROR(reader.Read({&kv, 1}, /*max_bytes=*/SIZE_MAX).status());
  }
  return memory.Release(kv);
}

// Reads one part of the keys of ReadKeyCopies.
class ManyKeys final : public RowMemory {
 public:
  static constexpr size_t kKeysMax = MappedView::kLocateRows;

  ManyKeys(const Keyspace& keyspace, std::span<const std::string_view> keys,
           size_t first, const std::function<void(size_t, KeyCopy)>& found)
      : keyspace_(keyspace), keys_(keys), first_(first), found_(found) {}

  Status Read(Revision revision) {
    for (const std::string_view key : keys_) PrefetchLines(key.data(), 1);
    for (size_t at = 0; at < keys_.size(); at += Layer::kFindKeys) {
      const ReaderLock lock(&keyspace_.lock);
      RETURN_IF_ERROR(keyspace_.index.FindMany(
          keys_.subspan(at, std::min(keys_.size() - at, Layer::kFindKeys)),
          revision, [this, at](size_t i, const KeyRecord& record) {
            Take(at + i, record);
          }));
    }
    return rows_.empty() ? Status::Ok() : ReadRows();
  }

  char* Allocate(size_t bytes) override { return row_bytes_->Allocate(bytes); }

 private:
  // Small copies share an allocation of up to this size.
  static constexpr size_t kSharedBytes = 4 << 10;

  void Take(size_t i, const KeyRecord& record) {
    if (!record.Serves(/*keys_only=*/false)) {
      rows_.emplace_back(keys_[i], record);
      row_numbers_.push_back(i);
      return;
    }
    const size_t bytes = record.key.size() + record.value.size();
    if (bytes > free_.size()) {
      const size_t size =
          std::max(bytes, std::min(bytes * keys_.size(), kSharedBytes));
      shared_ = std::make_shared_for_overwrite<char[]>(size);
      free_ = {shared_.get(), size};
    }
    KeyValue kv = record.ToKeyValue(/*keys_only=*/false);
    CopyShort(kv.key, free_.data());
    kv.key = {free_.data(), kv.key.size()};
    char* const value = free_.data() + kv.key.size();
    kv.value = {value, kv.value.copy(value, kv.value.size())};
    free_ = free_.subspan(bytes);
    found_(first_ + i, {kv, shared_});
  }

  Status ReadRows() {
    row_bytes_ = std::make_shared<Arena>();
    RowReader reader(keyspace_, keyspace_.CurrentState(), rows_, this);
    reader.Locate();
    std::vector<KeyValue> kvs(rows_.size());
    RETURN_IF_ERROR(reader.Read(kvs, /*max_bytes=*/SIZE_MAX).status());
    for (size_t i = 0; i < kvs.size(); ++i) {
      found_(first_ + row_numbers_[i], {kvs[i], row_bytes_});
    }
    return Status::Ok();
  }

  const Keyspace& keyspace_;
  const std::span<const std::string_view> keys_;
  const size_t first_;  // the number of keys_[0]
  const std::function<void(size_t, KeyCopy)>& found_;
  std::shared_ptr<char[]> shared_;
  std::span<char> free_;  // in shared_
  // The values that the index lacks, and the memory for their rows.
  std::vector<WantedRow> rows_;
  std::vector<size_t> row_numbers_;
  std::shared_ptr<Arena> row_bytes_;
};

}  // namespace

StatusOr<KeyCopy> ReadKeyCopy(const Keyspace& keyspace, std::string_view key,
                              Revision revision,
                              std::optional<Revision> compacted,
                              std::optional<Revision> current) {
  return keyspace.damage->Run(
      [&] {
        return CopyOne(keyspace, key, revision, compacted, current,
                       /*may_guess=*/true);
      },
      DamageRecovery::Wait::kIfShort);
}

Status ReadKeyCopies(const Keyspace& keyspace,
                     std::span<const std::string_view> keys, Revision revision,
                     const std::function<void(size_t, KeyCopy)>& found) {
  for (size_t first = 0; first < keys.size(); first += ManyKeys::kKeysMax) {
    const auto part =
        keys.subspan(first, std::min(keys.size() - first, ManyKeys::kKeysMax));
    RETURN_IF_ERROR(keyspace.damage->Run(
        [&] { return ManyKeys(keyspace, part, first, found).Read(revision); },
        DamageRecovery::Wait::kIfShort));
  }
  return Status::Ok();
}

}  // namespace strata::engine
