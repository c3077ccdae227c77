#include "engine/store/index_builder.h"

#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/long_step.h"
#include "engine/index/layer_merge.h"
#include "engine/store/shared_task.h"
#include "engine/store/write_cost.h"

namespace strata::engine {
namespace {

// Each row is looked up in all runs, but merges delay the start too.
constexpr size_t kMaxUnmergedRuns = 16;

// Does `work`, and reads the next batch: concurrently, if there is a helper.
template <typename Work>
Status ReadDuring(const Work& work, Loop* helper, View::Iterator* iterator,
                  RestoreBatch* next) {
  const auto read = [=] {
    return next->Read(iterator, RestoreBatch::kUsualRows);
  };
  if (helper == nullptr || !iterator->Valid()) {
    RETURN_IF_ERROR(work());
    return read();
  }
  const SharedTask reading(helper, read);
  Status worked = work();
  RETURN_IF_ERROR(reading.Finish());
  return worked;
}

// REQUIRES: iterator.Valid(), in the key table
uint64_t RevisionAtRow(const View::Iterator& iterator) {
  const std::string_view key = iterator.key();
  return key.size() < sizeof(uint64_t) ? 0 : LoadBig64(key.data());
}

// For showing progress. An iterator cannot seek to the end, so this bisects.
uint64_t LastRowRevision(const View& view) {
  const auto iterator = view.NewIterator(Table::kKey);
  int64_t last = 0;
  for (int64_t bit = int64_t{1} << 62; bit > 0; bit >>= 1) {
    iterator->Seek(
        RevisionKey({Revision(last | bit), 0}, /*tombstone=*/false).view());
    if (iterator->Valid()) last |= bit;
  }
  return static_cast<uint64_t>(last);
}

}  // namespace

IndexBuilder::IndexBuilder(const StoreOptions& options, KeyIndex* index,
                           LeaseTable* leases, Logger* logger)
    : options_(options),
      index_(index),
      leases_(leases),
      logger_(logger),
      directory_(options.index_file, options.flusher, /*reclaim_on=*/nullptr),
      to_files_(options.index_file.env != nullptr) {}

// An attempt that fails leaves keys attached to leases. The next one corrects
// that, as it reads the last row of each of those keys.
StatusOr<IndexManifest> IndexBuilder::Build(const View& view,
                                            const IndexFileOpener* files,
                                            Revision compacted) {
  index_->set_options(IndexOptions(options_.index_file, UINT64_MAX));
  for (;;) {
    index_->Reset({}, {});
    has_written_ = write_failed_ = in_revision_ = false;
    read_bytes_ = 0;
    const IndexManifest manifest =
        files != nullptr ? files->manifest() : IndexManifest();
    Status unusable =
        files != nullptr ? Load(view, *files, compacted) : Status::Ok();
    Status added;
    if (unusable.ok()) {
      added = AddRowsAfter(view, manifest.revision);
      if (added.ok()) return manifest;
      unusable = index_->damage();
      if (has_written_) directory_.RemoveAllBut(manifest.files);
    }
    if (files != nullptr && !unusable.ok()) {
      logger_->Info("rebuilding the key index: its files are unusable",
                    {{"path", options_.index_file.directory},
                     {"reason", unusable.message()}});
      files = nullptr;
    } else if (to_files_ && (write_failed_ || !unusable.ok())) {
      logger_->Warn(
          "cannot write index files; building the key index in memory",
          {{"error", added}});
      to_files_ = false;
    } else {
      return added;
    }
  }
}

Status IndexBuilder::Load(const View& view, const IndexFileOpener& files,
                          Revision compacted) {
  RETURN_IF_ERROR(files.status());
  if (files.runs().empty()) return Status::Ok();
  const Revision last = files.manifest().revision;
  if (compacted > last && !HasAllRowsAfter(view, last, compacted)) {
    return FailedPreconditionError("a later compaction has removed changes");
  }
  index_->Reset({files.runs().begin(), files.runs().end()},
                files.manifest().swept);
  if (leases_->size() == 0) return Status::Ok();
  LayerSpan above = index_->frozen();
  const auto attach = [&](const KeyRecord& record) -> Status {
    const HashedKey key(record.key);
    RecordBuffer buffer;
    KeyRecord later;
    for (const auto& layer : above) {
      ASSIGN_OR_RETURN(const bool changed, layer->Find(key, &buffer, &later));
      if (changed) return Status::Ok();
    }
    leases_->Attach(record.key, record.lease);
    return Status::Ok();
  };
  for (const SortedRun::Pointer& run : files.runs()) {
    above = above.subspan(1);
    RETURN_IF_ERROR(run->ForEachLeased(attach));
  }
  return Status::Ok();
}

Status IndexBuilder::AddRowsAfter(const View& view, Revision revision) {
  const auto iterator = view.NewIterator(Table::kKey);
  if (index_->frozen().empty()) {
    iterator->SeekToFirst();
  } else {
    iterator->Seek(RevisionKey({revision + 1, 0}, /*tombstone=*/false).view());
  }
  const size_t value_bytes = index_->options().value_bytes;
  std::array batches = {RestoreBatch(value_bytes), RestoreBatch(value_bytes)};
  RETURN_IF_ERROR(batches[0].Read(iterator.get(), RestoreBatch::kUsualRows));
  std::optional<LongStep> step;
  const uint64_t first = iterator->Valid() ? RevisionAtRow(*iterator) : 0;
  if (iterator->Valid()) {
    step.emplace(logger_, "building the key index", LongStep::Unit::kRevisions,
                 std::max(LastRowRevision(view), first) - first,
                 [loop = options_.flusher] { return loop->Now(); });
  }
  for (size_t turn = 0; !batches[turn].empty(); turn ^= 1) {
    if (step && iterator->Valid()) step->Set(RevisionAtRow(*iterator) - first);
    RETURN_IF_ERROR(ReadDuring([&] { return AddBatch(batches[turn]); },
                               options_.helper, iterator.get(),
                               &batches[turn ^ 1]));
  }
  return Status::Ok();
}

StatusOr<bool> IndexBuilder::AddRangeDelete(const RestoreBatch& batch) {
  if (batch.size() <= options_.eager_deletes_max.value_or(kEagerDeletesMax) ||
      !batch.IsRangeDelete()) {
    return false;
  }
  const std::string_view begin = batch[0].key;
  const std::string end = std::string(batch[batch.size() - 1].key) + '\0';
  ASSIGN_OR_RETURN(const auto parts,
                   DeletedKeys::Select(index_->Lend(begin, end), begin, end,
                                       batch[0].newest.id));
  size_t count = 0;
  bool same = true;
  for (const DeletedKeys::Pointer& part : parts) {
    RETURN_IF_ERROR(part->ForEach([&](std::string_view key) {
      same = same && count < batch.size() && batch[count++].key == key;
    }));
  }
  if (!same || count < batch.size()) return false;
  for (const DeletedKeys::Pointer& part : parts) index_->Delete(part);
  for (size_t i = 0; i < count; ++i) leases_->Attach(batch[i].key, LeaseId(0));
  return true;
}

Status IndexBuilder::AddRows(const RestoreBatch& batch) {
  const bool searches = !index_->frozen().empty();
  std::array<std::string_view, Layer::kWarmKeys> keys;
  for (size_t begin = 0; begin < batch.size(); begin += keys.size()) {
    const size_t count = std::min(keys.size(), batch.size() - begin);
    for (size_t i = 0; i < count; ++i) keys[i] = batch.Warm(begin + i).key;
    if (searches)
      index_->Warm(std::span(keys).first(count), /*from_disk=*/false);
    for (size_t i = begin; i < begin + count; ++i) {
      leases_->Attach(batch[i].key, batch[i].lease);  // a tombstone has none
      RETURN_IF_ERROR(index_->Restore(batch[i]));
    }
  }
  return Status::Ok();
}

Status IndexBuilder::AddBatch(const RestoreBatch& batch) {
  ASSIGN_OR_RETURN(const bool added, AddRangeDelete(batch));
  if (!added) RETURN_IF_ERROR(AddRows(batch));
  read_bytes_ += batch.bytes();
  uint64_t bytes = index_->delta().bytes();
  // Range deletes leave frozen deltas, which only a file replaces.
  for (const auto& layer : to_files_ ? index_->frozen() : LayerSpan()) {
    if (dynamic_cast<const Delta*>(layer.get()) != nullptr)
      bytes += layer->bytes();
  }
  const bool full = bytes >= std::min(index_->options().delta_bytes,
                                      options_.index_file.resident_bytes);
  if (full || (in_revision_ && batch.ends_revision())) {
    in_revision_ = !batch.ends_revision();
    return WriteDelta();
  }
  if (batch.ends_revision()) index_->EndSplit();
  return Status::Ok();
}

Status IndexBuilder::WriteDelta() {
  has_written_ = true;
  read_bytes_ = 0;
  size_t count = index_->delta().positions() > 0 ? 1 : 0;
  index_->EndSplit();
  if (index_->delta().positions() > 0) index_->Freeze(index_->newest());
  const LayerSpan layers = index_->frozen();
  const std::vector<uint64_t> files = FileIds(layers);
  if (to_files_) {
    count =
        std::max(layers.size() - files.size(),
                 layers.size() > kMaxUnmergedRuns ? ChooseBySize(layers) : 0);
    // In the end, one file has all of a revision.
    while (!in_revision_ && count > 0 && count < layers.size() &&
           SharesRevision(layers, layers.size() - count)) {
      ++count;
    }
  }
  if (count == 0) return Status::Ok();
  // Frees the space of unusable files, and of the last merge's inputs.
  directory_.RemoveAllBut(files);
  Status status = Merge(layers.last(count));
  write_failed_ = !status.ok();
  return status;
}

Status IndexBuilder::Merge(LayerSpan layers) {
  ASSIGN_OR_RETURN(RunOutput output,
                   directory_.NewOutput(to_files_, index_->newest()));
  const SweepState swept = index_->swept();
  LayerMerge merge(layers, swept.revision,
                   to_files_ ? index_->options().value_bytes : 0,
                   std::move(output));
  ASSIGN_OR_RETURN(auto run, merge.Finish());
  index_->Replace(merge.inputs(), std::move(run), swept);
  return Status::Ok();
}

}  // namespace strata::engine
