#include "engine/keyspace/key_copy.h"

#include <memory>
#include <optional>
#include <utility>

#include "engine/keyspace/row_reader.h"
#include "engine/keyspace/selection.h"

namespace strata::engine {
namespace {

// Has room for a zero byte after the row.
struct RowMemory final : RowReader::Memory {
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

// What the cache has under a key's tag. It may be of another change, or key.
struct CachedRow {
  uint32_t tag = 0;
  RowPlace place = {};
  RowStamp stamp = {};
  Revision stamped_at = {};
};

CachedRow FindCachedRow(const Keyspace& keyspace, std::string_view key)
    REQUIRES_SHARED(keyspace.lock) {
  CachedRow cached = {.tag = WantedRow::TagOf(key)};
  cached.place = keyspace.cache.Find(cached.tag, &cached.stamp);
  if (!cached.place.known()) return cached;
  RowReader::Prefetch(*keyspace.state, cached.place);
  if (cached.stamp.known()) {
    cached.stamped_at = cached.stamp.revision(keyspace.revision());
  }
  return cached;
}

// Empty unless the cached place has the row of `key` that was stamped.
KeyCopy CopyStampedRow(const Keyspace& keyspace, const ReadState& state,
                       std::string_view key, const CachedRow& cached) {
  RowMemory memory;
  char* const row = memory.Allocate(cached.place.size);
  const std::optional<uint32_t> checksum =
      RowReader::Copy(keyspace.cache, state, cached.place, row);
  KeyValue kv;
  if (!checksum || !DecodeUsualKeyValue({row, cached.place.size}, &kv) ||
      kv.key != key ||
      RowStamp::Of(key, *checksum, kv.mod_revision, cached.stamped_at) !=
          cached.stamp) {
    return {};
  }
  return memory.Release(kv);
}

StatusOr<KeyCopy> CopyIndexedRow(const Keyspace& keyspace,
                                 std::shared_ptr<const ReadState> state,
                                 const WantedRow& row,
                                 const CachedRow& cached) {
  const uint32_t tag = row.tag();
  RowPlace place = tag == cached.tag ? cached.place : keyspace.cache.Find(tag);
  if (place.mark != RowPlace::MarkOf(row.id())) place = {};
  if (place.known() && cached.stamped_at < row.at) {
    keyspace.cache.Restamp(tag, row.stamp());
  }
  RowMemory memory;
  RowReader reader(keyspace, std::move(state), {&row, 1}, {&place, 1}, &memory,
                   /*max_bytes=*/1);
  KeyValue kv;
  size_t located = 1;
  RETURN_IF_ERROR(reader.Read({&kv, 1}, &located).status());
  return memory.Release(kv);
}

// The cache is asked before the index, so that the row comes from memory while
// the index is searched, and only for the changes after the row's stamp.
StatusOr<KeyCopy> CopyOne(const Keyspace& keyspace, std::string_view key,
                          Revision revision, bool asks_cache) {
  CachedRow cached;
  std::optional<WantedRow> indexed;
  std::shared_ptr<const ReadState> state;
  {
    const ReaderLock lock(&keyspace.lock);
    const Revision current = keyspace.revision();
    const Revision at = revision > Revision(0) ? revision : current;
    RETURN_IF_ERROR(CheckRevision(at, current, keyspace.compacted));
    if (asks_cache) cached = FindCachedRow(keyspace, key);
    // The index may have no trace of a delete that is compacted.
    const bool uses_stamp = cached.stamped_at > Revision(0) &&
                            cached.stamped_at <= at &&
                            cached.stamped_at >= keyspace.compacted;
    RecordBuffer buffer;
    KeyRecord record;
    ASSIGN_OR_RETURN(
        const bool found,
        keyspace.index.Find(key, EndOf(at), &buffer, &record,
                            uses_stamp ? cached.stamped_at + 1 : Revision()));
    if (found ? !record.live() : !uses_stamp) return KeyCopy();
    if (found && record.Serves(/*keys_only=*/false)) {
      return KeyCopy::Of(record.ToKeyValue(/*keys_only=*/false));
    }
    if (found) indexed.emplace(key, record, at);
    state = keyspace.state;
  }
  if (indexed) {
    return CopyIndexedRow(keyspace, std::move(state), *indexed, cached);
  }
  KeyCopy copy = CopyStampedRow(keyspace, *state, key, cached);
  if (copy.bytes != nullptr) [[likely]] {
    return copy;
  }
  return CopyOne(keyspace, key, revision, /*asks_cache=*/false);
}

}  // namespace

StatusOr<KeyCopy> ReadKeyCopy(const Keyspace& keyspace, std::string_view key,
                              Revision revision) {
  return keyspace.damage->Run(
      [&] {
        return CopyOne(keyspace, key, revision,
                       /*asks_cache=*/!keyspace.cache.empty());
      },
      DamageRecovery::Wait::kIfShort);
}

}  // namespace strata::engine
