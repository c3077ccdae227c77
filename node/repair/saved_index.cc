#include "node/repair/saved_index.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "engine/store/index_files.h"
#include "node/repair/findings.h"

namespace strata::node::repair {
namespace {

// Looks up `key` in one index file, and treats an error as not found. That is
// safe because AddFile has verified the lookup of every key that the file
// lists, so only a lookup of an unlisted key can meet damage.
bool FindListed(const engine::SortedRun& run, const engine::HashedKey& key,
                engine::RecordBuffer* buffer, engine::KeyRecord* record) {
  const StatusOr<bool> found = run.Find(key, buffer, record);
  return found.ok() && *found;
}

std::vector<uint64_t> ListIndexFiles(Env* env, const std::string& directory) {
  std::vector<uint64_t> ids;
  const auto names = env->List(directory);
  if (!names.ok()) return ids;
  for (const std::string& name : *names) {
    uint64_t id = 0;
    std::from_chars(name.data(), name.data() + name.size(), id, 16);
    if (engine::run_format::FileName(id) == name) ids.push_back(id);
  }
  return ids;
}

}  // namespace

bool SavedIndex::HasReplaced(Env* env, const std::string& directory,
                             std::string_view manifest) {
  std::vector<uint64_t> others = ListIndexFiles(env, directory);
  const auto named =
      engine::IndexManifest::Decode(manifest).value_or(engine::IndexManifest());
  bool lacks = named.files.empty();
  for (const uint64_t id : named.files) lacks |= std::erase(others, id) == 0;
  return lacks && !others.empty();
}

Status SavedIndex::Open(const std::string& directory,
                        std::optional<std::string_view> manifest,
                        const RepairOptions& options) {
  options_ = &options;
  const std::vector<uint64_t> ids =
      manifest ? engine::IndexManifest::Decode(*manifest)
                     .value_or(engine::IndexManifest())
                     .files
               : ListIndexFiles(options.env, directory);
  bool complete = true;
  for (const uint64_t id : ids) {
    Status added = AddFile(directory, id);
    if (!added.ok() && !IsDamage(added) && added.code() != Code::kNotFound)
      return added;
    complete &= added.ok();
    if (!complete) continue;
    complete_up_to_ = std::max(complete_up_to_, runs_.back()->summary().last);
  }
  // A manifest lists the index files from the oldest on, so the revisions
  // before a damaged file are complete. Without a manifest the order is
  // unknown, and the damaged file may have had any revisions.
  if (!complete && !manifest) complete_up_to_ = {};
  return Status::Ok();
}

Status SavedIndex::AddFile(const std::string& directory, uint64_t id) {
  const std::string path =
      JoinPath(directory, engine::run_format::FileName(id));
  // If the input is a single backup file, a component of this path is not a
  // directory, and Open would fail with another code than NotFound.
  if (!options_->env->Exists(path)) return NotFoundError(path);
  ASSIGN_OR_RETURN(const auto file,
                   options_->env->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(auto run, engine::SortedRun::Open(file.get(), id));
  // A scan reads neither the file's filter nor its directory, so each key is
  // also looked up, which verifies those parts.
  RETURN_IF_ERROR(VisitRun(
      *run,
      [&run](const engine::KeyRecord& listed,
             const engine::KeyState& change) -> Status {
        if (change.id != listed.newest.id) return Status::Ok();
        engine::RecordBuffer buffer;
        engine::KeyRecord record;
        return run->Find(engine::HashedKey(listed.key), &buffer, &record)
            .status();
      }));
  runs_.push_back(std::move(run));
  return Status::Ok();
}

Status SavedIndex::VisitRun(const engine::SortedRun& run,
                            const Visit& visit) const {
  constexpr uint64_t kKeysPerProgress = 16384;
  const auto cursor = run.NewCursor(/*reverse=*/false);
  ASSIGN_OR_RETURN(bool valid, cursor->Seek({}));
  for (uint64_t keys = 1; valid; ++keys) {
    if (keys % kKeysPerProgress == 0) {
      RETURN_IF_ERROR(
          ShowProgress(*options_, {"searching", keys, run.summary().keys}));
    }
    const engine::KeyRecord& record = cursor->record();
    for (uint64_t i = 0; i <= record.older; ++i) {
      ASSIGN_OR_RETURN(const engine::KeyState change, record.Change(i));
      RETURN_IF_ERROR(visit(record, change));
    }
    ASSIGN_OR_RETURN(valid, cursor->Next());
  }
  return Status::Ok();
}

Status SavedIndex::ForEachChange(const Visit& visit) const {
  for (const auto& run : runs_) RETURN_IF_ERROR(VisitRun(*run, visit));
  return Status::Ok();
}

StatusOr<bool> SavedIndex::IsObsolete(std::string_view key,
                                      engine::ChangeId put,
                                      Revision compacted) const {
  const engine::HashedKey hashed(key);
  bool listed = false;
  for (const auto& run : runs_) {
    if (run->summary().last < put.main) continue;
    engine::RecordBuffer buffer;
    engine::KeyRecord record;
    if (!FindListed(*run, hashed, &buffer, &record)) continue;
    ASSIGN_OR_RETURN(const bool found,
                     record.Rewind(std::max(put, engine::EndOf(compacted))));
    // A later change up to the compaction has replaced the put.
    if (found && record.newest.id > put) return true;
    listed |= found && record.newest.id == put;
  }
  // If the index files are complete up to the put's revision and do not list
  // it, a compaction has removed it.
  return !listed && put.main <= complete_up_to_;
}

std::vector<engine::KeyState> SavedIndex::LastChanges(std::string_view key,
                                                      Revision revision) const {
  const engine::HashedKey hashed(key);
  std::vector<engine::KeyState> changes;
  for (const auto& run : runs_) {
    engine::RecordBuffer buffer;
    engine::KeyRecord record;
    if (!FindListed(*run, hashed, &buffer, &record)) continue;
    changes.push_back(record.newest);
    if (record.newest.id.main <= revision) continue;
    if (const auto found = record.Rewind(engine::EndOf(revision));
        found.ok() && *found)
      changes.push_back(record.newest);
  }
  return changes;
}

}  // namespace strata::node::repair
