#include "engine/read/hash.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "base/format.h"
#include "base/limits.h"
#include "engine/errors.h"
#include "engine/index/key_cursor.h"
#include "engine/meta.h"

namespace strata::engine {

// etcd's hash over the key table, byte for byte: the table's name, then key and
// value of each change up to the revision. At or before the last compaction,
// only puts still readable at the revision count, so members agree however much
// their compactions have erased. If no key exists at the revision, etcd counts
// all it has: the puts readable at the compaction.
//
// A compaction records the hash up to its own revision, taking the previous
// compaction as the last one, except that tombstones at its revision count as
// surviving.
namespace {

// The auth table's record that counts changes to users and roles.
constexpr std::string_view kAuthRevision = "authRevision";

class Hasher {
 public:
  // `old`: which changes up to `compacted` count.
  Hasher(Revision at, Revision compacted, std::vector<ChangeId> old)
      : at_(at),
        compacted_(compacted),
        old_(std::move(old)),
        hash_(crc32c::Value(TableName(Table::kKey))) {}

  bool Counts(ChangeId id) const {
    if (id.main > at_) return false;
    if (id.main > compacted_) return true;
    return std::binary_search(old_.begin(), old_.end(), id);
  }

  void Add(ChangeId id, bool tombstone, std::string_view value) {
    if (!Counts(id)) return;
    hash_ = crc32c::Extend(hash_, RevisionKey(id, tombstone).view());
    hash_ = crc32c::Extend(hash_, value);
  }

  uint32_t hash() const { return hash_; }

 private:
  const Revision at_;
  const Revision compacted_;
  const std::vector<ChangeId> old_;
  uint32_t hash_;
};

Status AddView(const View& view, Revision at, Hasher* hasher) {
  auto iterator = view.NewIterator(Table::kKey);
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
    ChangeId id;
    bool tombstone;
    if (!ParseRevisionKey(iterator->key(), &id, &tombstone)) {
      return DataLossError(
          Format("the key table has a key that is not a revision: {}",
                 Printable(iterator->key())));
    }
    if (id.main > at) return Status::Ok();
    hasher->Add(id, tombstone, iterator->value());
  }
  return iterator->status();
}

Status AddMemtable(const Memtable& memtable, Revision at, Hasher* hasher) {
  return memtable.ForEach({}, at + 1, [hasher](const Memtable::Cursor& change) {
    hasher->Add(change.id(), change.tombstone(), change.row());
    return Status::Ok();
  });
}

HashKvResult AnswerOf(const CompactionHash& hash, Revision current) {
  return {.hash = hash.hash(),
          .current = current,
          .compact_revision = hash.previous(),
          .hash_revision = hash.at()};
}

// As many as etcd keeps.
constexpr size_t kCompactionHashes = 10;

// For the keys that exist at a revision: those of their latest changes that are
// at or before a compaction, and whether any such key exists.
struct Kept {
  std::vector<ChangeId> old;
  bool any = false;
};

StatusOr<Kept> KeptAt(const Keyspace& keyspace, Revision at,
                      Revision compacted) {
  Kept kept;
  std::string resume;
  for (bool more = true; more;) {
    const ReaderLock lock(&keyspace.lock);
    if (keyspace.compacted > at && at > Revision(0)) return errors::Compacted();
    KeyCursor cursor(keyspace.index, EndOf(at));
    RETURN_IF_ERROR(cursor.Seek(resume));
    for (size_t n = 0; cursor.Valid() && n < limits::kRangeChunkKeys; ++n) {
      if (const KeyRecord* const found = cursor.record()) {
        const ChangeId id = found->newest.id;
        kept.any = true;
        if (id.main <= compacted) kept.old.push_back(id);
      }
      RETURN_IF_ERROR(cursor.Next());
    }
    more = cursor.Valid();
    if (more) resume = cursor.key();
  }
  std::sort(kept.old.begin(), kept.old.end());
  return kept;
}

// Whether this record of the meta table counts.
bool IsHashed(std::string_view meta_key, Level level) {
  return meta_key != meta::kConsistentIndex && meta_key != meta::kTerm &&
         meta_key != meta::kStorageVersion && meta_key != meta::kIndexFile &&
         meta_key != meta::kHistory && meta_key != meta::kChecksum &&
         meta_key != meta::kCompactionProgress &&
         meta_key != meta::kRowCounts &&
         (meta_key != meta::kConfState || level.HashesConfState());
}

}  // namespace

StatusOr<HashKvResult> HashUpTo(const Keyspace& keyspace, Revision revision) {
  HashKvResult result;
  std::shared_ptr<const ReadState> state;
  {
    const ReaderLock lock(&keyspace.lock);
    result.current = keyspace.revision();
    result.compact_revision = keyspace.compacted;
    state = keyspace.state.Share();
    for (const CompactionHash& hash : keyspace.compaction_hashes) {
      if (revision == hash.at()) return AnswerOf(hash, result.current);
    }
  }
  if (revision > Revision(0)) {
    if (revision < result.compact_revision) return errors::Compacted();
    if (revision > result.current) return errors::FutureRevision();
  }
  const Revision at = revision == Revision(0) ? result.current : revision;
  result.hash_revision = at;
  StatusOr<Kept> kept = KeptAt(keyspace, at, result.compact_revision);
  if (kept.ok() && !kept->any && result.compact_revision > Revision(0)) {
    kept = KeptAt(keyspace, result.compact_revision, result.compact_revision);
  }
  if (kept.status().reason() == Reason::kCompacted)
    return HashUpTo(keyspace, revision);
  RETURN_IF_ERROR(kept.status());
  Hasher hasher(at, result.compact_revision, std::move(kept->old));
  RETURN_IF_ERROR(AddView(*state->view, at, &hasher));
  for (const auto& memtable : state->frozen)
    RETURN_IF_ERROR(AddMemtable(*memtable, at, &hasher));
  RETURN_IF_ERROR(AddMemtable(*state->active, at, &hasher));
  result.hash = hasher.hash();
  return result;
}

std::vector<HashKvResult> CompactionHashes(const Keyspace& keyspace) {
  std::vector<HashKvResult> hashes;
  const ReaderLock lock(&keyspace.lock);
  hashes.reserve(keyspace.compaction_hashes.size());
  for (const CompactionHash& hash : keyspace.compaction_hashes) {
    hashes.push_back(AnswerOf(hash, keyspace.revision()));
  }
  return hashes;
}

void KeepCompactionHash(Keyspace* keyspace, const CompactionHash& hash) {
  const WriterLock lock(&keyspace->lock);
  keyspace->compaction_hashes.push_back(hash);
  if (keyspace->compaction_hashes.size() > kCompactionHashes) {
    keyspace->compaction_hashes.pop_front();
  }
}

// In the order of the tables' names, as bbolt has them. Side tables differ
// between healthy members, as etcd and older releases do not write them.
StatusOr<uint32_t> HashTables(const View& view, Level level) {
  std::array<Table, kEtcdTableCount> tables;
  for (int i = 0; i < kEtcdTableCount; ++i) tables[i] = static_cast<Table>(i);
  std::ranges::sort(tables, {}, TableName);
  uint32_t hash = crc32c::Value("");
  for (const Table table : tables) {
    hash = crc32c::Extend(hash, TableName(table));
    if (table == Table::kAuth) {
      // etcd writes this record at startup; without users it stays at 1.
      ASSIGN_OR_RETURN(const auto written, view.Get(table, kAuthRevision));
      if (!written.has_value()) {
        hash = crc32c::Extend(hash, kAuthRevision);
        hash = crc32c::Extend(hash, meta::EncodeNumber(1));
      }
    }
    auto iterator = view.NewIterator(table);
    for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
      if (table == Table::kMeta && !IsHashed(iterator->key(), level)) continue;
      hash = crc32c::Extend(hash, iterator->key());
      hash = crc32c::Extend(hash, iterator->value());
    }
    RETURN_IF_ERROR(iterator->status());
  }
  return hash;
}

}  // namespace strata::engine
