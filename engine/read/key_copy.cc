#include "engine/read/key_copy.h"

#include <memory>
#include <utility>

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

}  // namespace strata::engine
