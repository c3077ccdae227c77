#include "engine/store/restore.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/store/index_builder.h"
#include "engine/store/lease_table.h"

namespace strata::engine {
namespace {

StatusOr<uint64_t> ReadNumber(const View& view, std::string_view name) {
  ASSIGN_OR_RETURN(auto bytes, view.Get(Table::kMeta, name));
  if (!bytes.has_value()) return uint64_t{0};
  if (bytes->size() != 8) {
    return DataLossError(
        Format("meta record {} has {} bytes, not 8", name, bytes->size()));
  }
  return LoadBig64(bytes->data());
}

Status RestoreLeases(const View& view, LeaseTable* leases) {
  auto iterator = view.NewIterator(Table::kLease);
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
    ASSIGN_OR_RETURN(const LeaseRecord lease,
                     DecodeLeaseRecord(iterator->value()));
    if (iterator->key() != LeaseRecordKey(lease.id)) {
      return DataLossError(
          Format("the lease table has lease {} under the wrong key", lease.id));
    }
    leases->Grant(lease);
  }
  return iterator->status();
}

// Null if the store has no index files. May point to `*own`.
const IndexFileOpener* OpenNamedFiles(const View& view,
                                      const StoreOptions& options,
                                      std::optional<IndexFileOpener>* own) {
  const IndexFileOpener* const early = options.index_opener;
  if (early != nullptr && early->IsFor(view)) return early;
  const IndexFileOptions& files = options.index_file;
  if (files.env == nullptr) return nullptr;
  return &own->emplace(view, files.env, files.directory, files.residence);
}

}  // namespace

StatusOr<Revision> ReadCompaction(const View& view, std::string_view name) {
  ASSIGN_OR_RETURN(auto bytes, view.Get(Table::kMeta, name));
  if (!bytes.has_value()) return Revision(-1);
  ChangeId id;
  bool tombstone;
  if (!ParseRevisionKey(*bytes, &id, &tombstone)) {
    return DataLossError(Format("meta record {} is not a revision: {}", name,
                                Printable(*bytes)));
  }
  return id.main;
}

StatusOr<Restored> Restore(const View& view, const StoreOptions& options,
                           Keyspace* keyspace, LeaseTable* leases,
                           Logger* logger, NamedIndexFile named) {
  Loop* const helper = options.helper;
  CHECK(helper == nullptr || !helper->InLoop());
  Restored restored;
  ASSIGN_OR_RETURN(restored.finished_compaction,
                   ReadCompaction(view, meta::kFinishedCompact));
  ASSIGN_OR_RETURN(restored.scheduled_compaction,
                   ReadCompaction(view, meta::kScheduledCompact));
  ASSIGN_OR_RETURN(const uint64_t applied,
                   ReadNumber(view, meta::kConsistentIndex));
  restored.applied = LogIndex(applied);
  if (options.revoked_keys == nullptr) {
    RETURN_IF_ERROR(RestoreLeases(view, leases));
  }
  std::optional<IndexFileOpener> own;
  const IndexFileOpener* const files = named == NamedIndexFile::kUse
                                           ? OpenNamedFiles(view, options, &own)
                                           : nullptr;
  const Revision compacted = restored.compacted();
  const WriterLock lock(&keyspace->lock);
  IndexBuilder builder(options, &keyspace->index, leases, logger);
  ASSIGN_OR_RETURN(restored.index_files, builder.Build(view, files, compacted));
  restored.read_bytes = builder.read_bytes();
  // The changes of the newest revisions may all have been compacted away, so
  // the watermarks count too.
  const Revision newest =
      std::max({keyspace->index.newest(), compacted, Revision(1)});
  keyspace->newest.store(newest.value(), std::memory_order_release);
  keyspace->compacted = compacted;
  return restored;
}

}  // namespace strata::engine
