#include "engine/store/index_builder.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/store/sorted_runs.h"

namespace strata::engine {
namespace {

// Keys that are in memory at a time: a whole number of full leaves.
constexpr uint64_t kChunkKeys = 4096;

// The file has no name, so that no end of the process leaves it behind.
StatusOr<std::unique_ptr<File>> NewScratch(Env* env,
                                           const std::string& directory) {
  RETURN_IF_ERROR(env->MakeDirs(directory));
  ASSIGN_OR_RETURN(const auto names, env->List(directory));
  for (const std::string& name : names)
    RETURN_IF_ERROR(env->Remove(JoinPath(directory, name)));
  const std::string path = JoinPath(directory, "scratch");
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreateNew));
  RETURN_IF_ERROR(env->Remove(path));
  return file;
}

// Counts the changes, and tells of them.
struct Meter {
  const TellProgress& tell;
  IndexBuildProgress progress = {};
};

// Returns the newest revision; 0 if the table is empty.
StatusOr<Revision> AddKeyTable(const View& view, SortedRuns* runs,
                               Meter* meter) {
  const auto iterator = view.NewIterator(Table::kKey);
  iterator->SeekToFirst();
  RestoreBatch batch;
  for (Revision newest(0);; newest = batch.newest()) {
    RETURN_IF_ERROR(batch.Read(iterator.get(), RestoreBatch::kUsualRows));
    if (batch.empty()) return newest;
    RETURN_IF_ERROR(runs->Add(batch));
    meter->progress.read += batch.size();
    meter->tell(meter->progress);
  }
}

// The keys pass through a small index, which is written and then emptied.
// It has no part in a file, so its methods cannot fail.
Status WriteLeavesAndNotes(const SortedRuns& runs, size_t piece_bytes,
                           LeaseTable* leases, IndexFileWriter* writer,
                           Meter* meter) {
  std::optional<KeyIndex> chunk(std::in_place);
  std::vector<RemovedChange> orphans;
  const auto pack = [&] {
    std::string from;
    CHECK(*chunk->PackStep(SIZE_MAX, &from, writer));
    chunk.emplace();
    meter->tell(meter->progress);
    return writer->pending_bytes() < piece_bytes ? Status::Ok()
                                                 : writer->Flush();
  };
  RETURN_IF_ERROR(runs.Merge([&](const SortedRuns::Row& row) -> Status {
    if (chunk->size() == kChunkKeys && *chunk->Find(row.key) == nullptr)
      RETURN_IF_ERROR(pack());
    leases->Attach(row.key, row.lease);
    ++meter->progress.written;
    return AddToIndex(row, &*chunk, &orphans);
  }));
  RETURN_IF_ERROR(pack());
  AddNotes(orphans, *leases, writer);
  return Status::Ok();
}

}  // namespace

Status AddToIndex(const RestoreBatch::Row& row, KeyIndex* index,
                  std::vector<RemovedChange>* orphans) {
  if (!row.tombstone) {
    // etcdutl's --bump-revision leaves a change without key and version; it is
    // not a tombstone, which version 0 would mean.
    return index->Restore(row.key,
                          {.id = row.id,
                           .create_revision = Revision(row.create),
                           .version = std::max<int64_t>(row.version, 1),
                           .checksum = row.checksum});
  }
  ASSIGN_OR_RETURN(const bool added, index->RestoreTombstone(row.key, row.id));
  if (!added) orphans->push_back({row.id.main, row.id.sub, true});
  return Status::Ok();
}

StatusOr<IndexFileRecord> BuildIndexFile(const View& view,
                                         const IndexFileOptions& options,
                                         uint64_t id, Revision compacted,
                                         LeaseTable* leases,
                                         const TellProgress& tell) {
  Meter meter{.tell = tell};
  ASSIGN_OR_RETURN(auto scratch, NewScratch(options.env, options.directory));
  SortedRuns runs(std::move(scratch));
  ASSIGN_OR_RETURN(const Revision newest, AddKeyTable(view, &runs, &meter));
  const IndexFileRecord record{.id = id,
                               .revision = std::max(newest, compacted)};
  ASSIGN_OR_RETURN(
      const auto writer,
      IndexFileWriter::Create(options.env,
                              JoinPath(options.directory, record.FileName()),
                              record.id, record.revision));
  RETURN_IF_ERROR(WriteLeavesAndNotes(runs, options.piece_bytes, leases,
                                      writer.get(), &meter));
  RETURN_IF_ERROR(writer->Finish());
  RETURN_IF_ERROR(options.env->SyncDir(options.directory));
  return record;
}

}  // namespace strata::engine
