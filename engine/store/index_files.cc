#include "engine/store/index_files.h"

#include <algorithm>

#include "base/bytes.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

// A delta grows with the store, so that its changes are not merged more often
// in a large one.
constexpr uint64_t kMinDeltaBytes = 16 << 20;
constexpr uint64_t kMaxDeltaBytes = 64 << 20;
constexpr uint64_t kFileBytesPerDeltaByte = 16;
// However short memory is.
constexpr uint64_t kLeastDeltaBytes = 16 << 10;

}  // namespace

std::string IndexManifest::Encode() const {
  std::string bytes;
  AppendBig64(&bytes, run_format::Footer::kVersion);
  AppendBig64(&bytes, revision.value());
  AppendBig64(&bytes, swept.revision.value());
  AppendBig64(&bytes, swept.garbage);
  for (const uint64_t id : files) AppendBig64(&bytes, id);
  return bytes;
}

std::optional<IndexManifest> IndexManifest::Decode(std::string_view bytes) {
  std::vector<uint64_t> words;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    words.push_back(LoadBig64(bytes.data()));
  }
  if (!bytes.empty() || words.size() < 5 ||
      words[0] != run_format::Footer::kVersion) {
    return std::nullopt;
  }
  return IndexManifest{
      .files = {words.begin() + 4, words.end()},
      .revision = Revision(static_cast<int64_t>(words[1])),
      .swept = {Revision(static_cast<int64_t>(words[2])), words[3]}};
}

Status IndexFileOpener::Open(const View& view, Env* env,
                             const std::string& directory) {
  ASSIGN_OR_RETURN(const auto record, view.Get(Table::kMeta, meta::kIndexFile));
  if (!record) return Status::Ok();
  const std::optional<IndexManifest> manifest = IndexManifest::Decode(*record);
  if (!manifest)
    return FailedPreconditionError("another version of Strata wrote them");
  manifest_ = *manifest;
  for (const uint64_t id : manifest_.files) {
    const std::string path = JoinPath(directory, run_format::FileName(id));
    ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
    ASSIGN_OR_RETURN(auto run, SortedRun::Open(file.get(), id));
    runs_.push_back(std::move(run));
  }
  if (runs_.back()->summary().last == manifest_.revision) return Status::Ok();
  return FailedPreconditionError("they do not belong to this database");
}

bool IndexFileOpener::IsFor(const View& view) const {
  const auto record = view.Get(Table::kMeta, meta::kIndexFile);
  return record.ok() && *record == manifest_.Encode();
}

StatusOr<RunOutput> IndexDirectory::NewOutput(bool in_file, Revision revision) {
  RunOutput output = {.piece_bytes = options_.piece_bytes};
  if (!in_file) return output;
  RETURN_IF_ERROR(options_.env->MakeDirs(options_.directory));
  for (;;) {
    for (const uint64_t salt :
         {static_cast<uint64_t>(clock_->WallNow()), options_.owner,
          static_cast<uint64_t>(revision.value())}) {
      output.id = last_id_ = Random(last_id_ ^ salt).Next();
    }
    const std::string path =
        JoinPath(options_.directory, run_format::FileName(output.id));
    // A clock that does not advance repeats the ids of an earlier start.
    if (options_.env->Exists(path)) continue;
    ASSIGN_OR_RETURN(output.file,
                     options_.env->Open(path, OpenMode::kCreateNew));
    return output;
  }
}

void IndexDirectory::RemoveAllBut(const std::vector<uint64_t>& ids) {
  if (options_.env == nullptr) return;
  const auto names = options_.env->List(options_.directory);
  if (!names.ok()) return;  // there are none
  for (const std::string& name : *names) {
    if (std::ranges::count(ids, name, run_format::FileName) > 0) continue;
    const std::string path = JoinPath(options_.directory, name);
    auto file = options_.env->Open(path, OpenMode::kReadWrite);
    if (options_.env->Remove(path).ok() && file.ok())
      reclaimer_.Add(*std::move(file));
  }
}

std::vector<uint64_t> FileIds(LayerSpan layers) {
  std::vector<uint64_t> ids;
  for (const auto& layer : layers) {
    if (const auto id = layer->file_id()) ids.push_back(*id);
  }
  return ids;
}

KeyIndex::Options IndexOptions(const IndexFileOptions& options,
                               uint64_t file_bytes) {
  const uint64_t wanted = std::clamp(file_bytes / kFileBytesPerDeltaByte,
                                     kMinDeltaBytes, kMaxDeltaBytes);
  return {
      .value_bytes = options.env == nullptr ? size_t{0} : options.value_bytes,
      .delta_bytes =
          std::clamp(options.resident_bytes / 4, kLeastDeltaBytes, wanted)};
}

}  // namespace strata::engine
