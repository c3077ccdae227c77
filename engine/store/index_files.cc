#include "engine/store/index_files.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/posix/file_watch.h"
#include "engine/convertible.h"
#include "engine/key_value.h"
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

// On overlayfs only a descriptor, and not a mapping, shows a writer that a file
// is in use (File::IsLastReference) and must not be truncated.
struct OpenRun {
  std::unique_ptr<File> file;
  SortedRun::Pointer run;
};

// Empty if `bytes` is not a sequence of numbers.
std::vector<uint64_t> DecodeWords(std::string_view bytes) {
  std::vector<uint64_t> words;
  if (bytes.size() % 8 != 0) return words;
  for (; !bytes.empty(); bytes.remove_prefix(8)) {
    words.push_back(LoadBig64(bytes.data()));
  }
  return words;
}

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
  const std::vector<uint64_t> words = DecodeWords(bytes);
  if (words.size() < 5 || !run_format::Footer::IsReadable(words[0])) {
    return std::nullopt;
  }
  return IndexManifest{
      .files = {words.begin() + 4, words.end()},
      .revision = Revision(static_cast<int64_t>(words[1])),
      .swept = {Revision(static_cast<int64_t>(words[2])), words[3]}};
}

// Any layer's end may be that of the named files by the time of the next start.
std::string EncodeRowCounts(const Keyspace& keyspace) {
  const ReaderLock lock(&keyspace.lock);
  const LayerSpan layers = keyspace.index.frozen();
  std::string counts;
  uint64_t rows = keyspace.index.delta().summary().changes;
  for (size_t i = layers.size(); i-- > 0;) {
    const LayerSummary& layer = layers[i]->summary();
    if (layer.last < keyspace.index.swept().revision) break;
    if (layer.last < keyspace.compacted) {
      AppendBig64(&counts, layer.last.value());
      AppendBig64(&counts, rows);
    }
    rows += layer.changes;
  }
  if (counts.empty() || keyspace.index.file_bytes() == 0) return {};
  AppendBig64(&counts, keyspace.revision().value());
  return counts;
}

bool HasAllRowsAfter(const View& view, Revision revision, Revision compacted) {
  const auto record = view.Get(Table::kMeta, meta::kRowCounts);
  if (!record.ok() || !*record) return false;
  const std::vector<uint64_t> words = DecodeWords(**record);
  if (words.size() % 2 != 1) return false;
  const Revision end(static_cast<int64_t>(words.back()));
  size_t i = 0;
  while (i + 1 < words.size() &&
         words[i] != static_cast<uint64_t>(revision.value())) {
    i += 2;
  }
  if (i + 1 == words.size() || end < compacted) return false;
  const RevisionKey bound({end + 1, 0}, /*tombstone=*/false);
  const auto row = view.NewIterator(Table::kKey);
  uint64_t rows = 0;
  for (row->Seek(RevisionKey({revision + 1, 0}, /*tombstone=*/false).view());
       row->Valid() && row->key() < bound.view(); row->Next()) {
    ++rows;
  }
  return row->status().ok() && rows == words[i + 1];
}

Status IndexFileOpener::Open(const View& view, Env* env,
                             const std::string& directory,
                             const Residence& residence) {
  ASSIGN_OR_RETURN(const auto record, view.Get(Table::kMeta, meta::kIndexFile));
  if (!record) return Status::Ok();
  const std::optional<IndexManifest> manifest = IndexManifest::Decode(*record);
  if (!manifest)
    return FailedPreconditionError("another version of Strata wrote them");
  manifest_ = *manifest;
  for (const uint64_t id : manifest_.files) {
    const std::string path = JoinPath(directory, run_format::FileName(id));
    const auto open = std::make_shared<OpenRun>();
    ASSIGN_OR_RETURN(open->file, env->Open(path, OpenMode::kReadOnly));
    ASSIGN_OR_RETURN(open->run,
                     SortedRun::Open(open->file.get(), id, residence));
    runs_.emplace_back(open, open->run.get());
  }
  if (runs_.back()->summary().last == manifest_.revision) return Status::Ok();
  return FailedPreconditionError("they do not belong to this database");
}

bool IndexFileOpener::IsFor(const View& view) const {
  const auto record = view.Get(Table::kMeta, meta::kIndexFile);
  return record.ok() && *record == manifest_.Encode();
}

StatusOr<RunOutput> IndexDirectory::NewOutput(bool in_file, Revision revision) {
  RunOutput output = {.piece_bytes = options_.piece_bytes,
                      .residence = options_.residence};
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

void IndexDirectory::RemoveAllBut(const std::vector<uint64_t>& ids,
                                  bool urgent) {
  if (options_.env == nullptr) return;
  const auto names = options_.env->List(options_.directory);
  if (!names.ok()) return;  // there are none
  for (const std::string& name : *names) {
    if (std::ranges::count(ids, name, run_format::FileName) > 0 ||
        name.ends_with(kDictionarySuffix))
      continue;
    const std::string path = JoinPath(options_.directory, name);
    auto file = urgent ? nullptr : OpenToReclaim(options_.env, path);
    if (options_.env->Remove(path).ok() && file != nullptr)
      reclaimer_.Add(std::move(file));
  }
}

std::vector<uint64_t> FileIds(LayerSpan layers) {
  std::vector<uint64_t> ids;
  for (const auto& layer : layers) {
    if (const auto id = layer->file_id()) ids.push_back(*id);
  }
  return ids;
}

StatusOr<Layers> FindDeadLayer(LayerSpan layers, Revision swept) {
  const Layer& oldest = *layers.front();
  if (oldest.summary().keys == 0 || oldest.summary().last >= swept)
    return Layers();
  std::string begin;
  std::string end;
  RETURN_IF_ERROR(oldest.KeyAt(0, &begin));
  RETURN_IF_ERROR(oldest.KeyAt(oldest.positions() - 1, &end));
  end.push_back('\0');
  Layers found = {layers.front()};
  int64_t live = oldest.summary().live;  // in [begin, end)
  for (const auto& layer : layers.subspan(1)) {
    if (layer->summary().last > swept) break;
    if (found.size() == 1 && live > 0) {
      const auto cursor = layer->NewCursor(/*reverse=*/false);
      ASSIGN_OR_RETURN(const bool any, cursor->Seek(begin));
      if (!any || cursor->record().key >= end) continue;
    }
    found.push_back(layer);
    ASSIGN_OR_RETURN(const Layer::Rank low, layer->RankOf(begin));
    ASSIGN_OR_RETURN(const Layer::Rank high, layer->RankOf(end));
    live += high.live - low.live;
    if (live == 0) return found;
  }
  return Layers();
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
