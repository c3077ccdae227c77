#include "engine/store/restore.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/random.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/store/index_builder.h"
#include "engine/store/lease_table.h"
#include "engine/store/restore_batch.h"

namespace strata::engine {
namespace {

constexpr size_t kRestoreRows = RestoreBatch::kUsualRows;
constexpr Duration kTellEvery = std::chrono::seconds(5);

StatusOr<uint64_t> ReadNumber(const View& view, std::string_view name) {
  ASSIGN_OR_RETURN(auto bytes, view.Get(Table::kMeta, name));
  if (!bytes.has_value()) return uint64_t{0};
  if (bytes->size() != 8) {
    return DataLossError("meta record " + std::string(name) + " has " +
                         std::to_string(bytes->size()) + " bytes, not 8");
  }
  return LoadBig64(bytes->data());
}

// -1 if there was none.
StatusOr<Revision> ReadCompaction(const View& view, std::string_view name) {
  ASSIGN_OR_RETURN(auto bytes, view.Get(Table::kMeta, name));
  if (!bytes.has_value()) return Revision(-1);
  ChangeId id;
  bool tombstone;
  if (!ParseRevisionKey(*bytes, &id, &tombstone)) {
    return DataLossError("meta record " + std::string(name) +
                         " is not a revision: " + Printable(*bytes));
  }
  return id.main;
}

Status RestoreLeases(const View& view, LeaseTable* leases) {
  auto iterator = view.NewIterator(Table::kLease);
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
    ASSIGN_OR_RETURN(const LeaseRecord lease,
                     DecodeLeaseRecord(iterator->value()));
    if (iterator->key() != LeaseRecordKey(lease.id)) {
      return DataLossError("the lease table has lease " +
                           std::to_string(lease.id.value()) +
                           " under the wrong key");
    }
    leases->Grant(lease);
  }
  return iterator->status();
}

// The file that the backend names, if it is of use.
std::shared_ptr<const IndexFile> FindIndexFile(const StoreOptions& options,
                                               const IndexFileRecord& record,
                                               Revision compacted,
                                               Logger* logger) {
  const std::string path =
      JoinPath(options.index_file.directory, record.FileName());
  const auto useless = [&](std::string_view why) {
    logger->Info("rebuilding the key index: its file is unusable",
                 {{"path", path}, {"reason", why}});
    return nullptr;
  };
  if (compacted > record.revision) {
    return useless("a later compaction has removed changes");
  }
  // A snapshot's database may have replaced the one that the opener was for.
  IndexFileOpener* const opener = options.index_opener;
  StatusOr<std::shared_ptr<const IndexFile>> file = options.index_file.opened;
  if (*file == nullptr) {
    file = opener != nullptr && opener->path() == path
               ? opener->Finish()
               : IndexFile::Open(options.index_file.env, path, options.helper);
  }
  if (!file.ok()) return useless(file.status().message());
  if ((*file)->id() != record.id || (*file)->revision() != record.revision) {
    return useless("the file does not belong to this database");
  }
  return *std::move(file);
}

// If that fails the index is made in memory, which reports damage of the table.
std::shared_ptr<const IndexFile> MakeIndexFile(const View& view,
                                               const StoreOptions& options,
                                               Revision compacted,
                                               LeaseTable* leases,
                                               Logger* logger) {
  const IndexFileOptions& files = options.index_file;
  logger->Info("sorting keys on disk because they may not fit in memory",
               {{"directory", files.directory}});
  const auto wall = static_cast<uint64_t>(options.flusher->WallNow());
  Time told = options.flusher->Now();
  const auto tell = [&](const IndexBuildProgress& progress) {
    if (options.flusher->Now() - told < kTellEvery) return;
    told = options.flusher->Now();
    logger->Info("still sorting keys", {{"changes-read", progress.read},
                                        {"changes-written", progress.written}});
  };
  const auto record = BuildIndexFile(
      view, files, Random(wall ^ files.owner).Next(), compacted, leases, tell);
  auto file = record.ok()
                  ? IndexFile::OpenOwn(files.env, JoinPath(files.directory,
                                                           record->FileName()))
                  : record.status();
  if (file.ok()) return *std::move(file);
  logger->Warn("cannot sort keys on disk; building the key index in memory",
               {{"error", file.status()}});
  return nullptr;
}

// Opens or makes the index's file and takes its notes; null if there is none.
StatusOr<std::shared_ptr<const IndexFile>> OpenIndexFile(
    const View& view, uint64_t stored_bytes, const StoreOptions& options,
    NamedIndexFile named, LeaseTable* leases, Restored* restored,
    Logger* logger) {
  std::shared_ptr<const IndexFile> file;
  if (options.index_file.env == nullptr && !options.index_file.opened) {
    return file;
  }
  const Revision compacted = restored->compacted();
  ASSIGN_OR_RETURN(const auto record, ReadIndexFileRecord(view));
  if (record && named == NamedIndexFile::kUse) {
    file = FindIndexFile(options, *record, compacted, logger);
  }
  restored->index_file_is_named = file != nullptr;
  if (file == nullptr && stored_bytes > options.index_file.resident_bytes)
    file = MakeIndexFile(view, options, compacted, leases, logger);
  if (file == nullptr) return file;
  // The file is verified or was just written, so the notes are sound.
  ASSIGN_OR_RETURN(IndexNotes notes, DecodeNotes(file->notes()));
  restored->index_file = {.id = file->id(), .revision = file->revision()};
  restored->orphans = std::move(notes.orphans);
  for (const auto& [lease, key] : notes.leased) leases->Attach(key, lease);
  return file;
}

void LoadIndex(const std::shared_ptr<const IndexFile>& file,
               Keyspace* keyspace) {
  keyspace->newest.store(file->revision().value(), std::memory_order_relaxed);
  const WriterLock lock(&keyspace->lock);
  keyspace->index.Load(file);
}

// The changes after a file are few beside its keys, so each is in another leaf.
// Called before each row, this warms the caches for a group of rows at a time.
void WarmIndex(const KeyIndex& index, const RestoreBatch& batch, size_t row) {
  if (row % KeyIndex::kWarmKeys != 0) return;
  std::array<std::string_view, KeyIndex::kWarmKeys> keys;
  const size_t count = std::min(keys.size(), batch.size() - row);
  for (size_t i = 0; i < count; ++i) keys[i] = batch.key(row + i);
  index.Warm(std::span(keys).first(count));
}

Status RestoreRows(const RestoreBatch& batch, bool in_file, Keyspace* keyspace,
                   LeaseTable* leases, std::vector<RemovedChange>* orphans) {
  const WriterLock lock(&keyspace->lock);
  KeyIndex* const index = &keyspace->index;
  size_t number = 0;
  const auto add = [&](const RestoreBatch::Row& row) -> Status {
    if (in_file) WarmIndex(*index, batch, number++);
    leases->Attach(row.key, row.lease);  // a tombstone has none
    if (in_file) {
      ASSIGN_OR_RETURN(const bool has, index->Has(row.key, row.id));
      if (has) return Status::Ok();
    }
    return AddToIndex(row, index, orphans);
  };
  Status status;
  batch.ForEach([&](const RestoreBatch::Row& row) {
    if (status.ok()) status = add(row);
  });
  keyspace->newest.store(batch.newest().value(), std::memory_order_relaxed);
  return status;
}

// Does `work`, and reads the next batch: meanwhile, if there is a helper.
template <typename Work>
Status ReadBeside(const Work& work, Loop* helper, View::Iterator* iterator,
                  RestoreBatch* next) {
  if (helper == nullptr || !iterator->Valid()) {
    work();
    return next->Read(iterator, kRestoreRows);
  }
  const auto read = std::make_shared<std::promise<Status>>();
  auto future = read->get_future();
  helper->Post([=] { read->set_value(next->Read(iterator, kRestoreRows)); });
  work();
  return future.get();
}

// Builds the index from all changes, or from `file` and the changes after it.
Status RestoreIndex(const View& view,
                    const std::shared_ptr<const IndexFile>& file, Loop* helper,
                    Keyspace* keyspace, LeaseTable* leases,
                    Restored* restored) {
  auto iterator = view.NewIterator(Table::kKey);
  const bool in_file = file != nullptr;
  if (in_file) {
    const ChangeId next{restored->index_file->revision + 1, 0};
    iterator->Seek(RevisionKey(next, /*tombstone=*/false).view());
  } else {
    iterator->SeekToFirst();
  }
  // One batch goes into the index while the other is read.
  std::array<RestoreBatch, 2> batches;
  RETURN_IF_ERROR(in_file ? ReadBeside([&] { LoadIndex(file, keyspace); },
                                       helper, iterator.get(), &batches[0])
                          : batches[0].Read(iterator.get(), kRestoreRows));
  for (size_t turn = 0; !batches[turn].empty(); turn ^= 1) {
    Status added;
    const auto restore = [&] {
      added = RestoreRows(batches[turn], in_file, keyspace, leases,
                          &restored->orphans);
    };
    RETURN_IF_ERROR(
        ReadBeside(restore, helper, iterator.get(), &batches[turn ^ 1]));
    RETURN_IF_ERROR(added);
  }
  return iterator->status();
}

}  // namespace

StatusOr<std::optional<IndexFileRecord>> ReadIndexFileRecord(const View& view) {
  ASSIGN_OR_RETURN(const auto named, view.Get(Table::kMeta, meta::kIndexFile));
  return IndexFileRecord::Decode(named.value_or(""));
}

StatusOr<Restored> Restore(const View& view, uint64_t stored_bytes,
                           const StoreOptions& options, Keyspace* keyspace,
                           LeaseTable* leases, Logger* logger,
                           NamedIndexFile named) {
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
  RETURN_IF_ERROR(RestoreLeases(view, leases));
  ASSIGN_OR_RETURN(const auto file,
                   OpenIndexFile(view, stored_bytes, options, named, leases,
                                 &restored, logger));
  RETURN_IF_ERROR(
      RestoreIndex(view, file, helper, keyspace, leases, &restored));
  // The changes of the newest revisions may all have been compacted away, so
  // the watermarks count too.
  const Revision compacted = restored.compacted();
  const int64_t newest = std::max(keyspace->revision(), compacted).value();
  keyspace->newest.store(std::max(newest, int64_t{1}),
                         std::memory_order_release);
  const WriterLock lock(&keyspace->lock);
  keyspace->compacted = compacted;
  return restored;
}

}  // namespace strata::engine
