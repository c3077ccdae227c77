#include "engine/btree/draft.h"

#include <algorithm>

namespace strata::engine::btree {
namespace {

// The puts of one merge. Its items and pages stay in the processor's cache, and
// rewriting the path to the root adds about 3%.
constexpr size_t kSliceBytes = 384 << 10;

std::span<const Change> FirstSlice(std::span<const Change> changes) {
  size_t count = 0;
  for (size_t bytes = 0; count < changes.size() && bytes < kSliceBytes;) {
    const Change& change = changes[count++];
    if (change.erase) continue;
    bytes += kElementBytes + change.key.size() + change.value.size();
  }
  return changes.first(count);
}

}  // namespace

Status Draft::Add(const Batch& batch) {
  RETURN_IF_ERROR(CheckBatch(batch));
  context_.before_batch(batch);
  Lists& lists = *context_.lists;
  for (std::vector<Change>& changes : lists) changes.clear();
  for (const Batch::Change& change : batch.changes()) {
    lists[static_cast<int>(change.table)].emplace_back(change.key, change.value,
                                                       change.erase);
  }
  for (int i = 0; i < kTableCount; ++i) {
    SortChanges(&lists[i]);
    RETURN_IF_ERROR(Apply(TableName(static_cast<Table>(i)), lists[i]));
  }
  // Not before the sort, which drops an erase that a put undoes.
  erases_ |=
      std::ranges::any_of(lists[static_cast<int>(Table::kKey)], &Change::erase);
  return Status::Ok();
}

Status Draft::AddCompressed(const std::vector<BucketChanges>& buckets) {
  context_.tx->SetVersion(kCompressedVersion);
  for (const auto& [name, changes] : buckets) {
    erases_ |= std::ranges::any_of(changes, &Change::erase);
    RETURN_IF_ERROR(changes.empty() ? Note(context_.tx->CreateBucket(name))
                                    : Apply(name, changes));
  }
  return Status::Ok();
}

Status Draft::ReadKeyTable(const Reader& read) {
  RETURN_IF_ERROR(Spill());
  const Transaction& tx = *context_.tx;
  ASSIGN_OR_RETURN(const Bucket table, tx.ReadBucket(TableName(Table::kKey)));
  PageNotes notes(tx.meta().high_water, *context_.notes);
  const PageSource file = context_.file->Source(tx.meta());
  return read(file.WithChecksums(context_.rule, &notes).CheckedAgain(), table);
}

Status Draft::Apply(std::string_view bucket, std::span<const Change> changes) {
  while (!changes.empty()) {
    if (context_.tx->should_spill()) RETURN_IF_ERROR(Spill());
    const std::span<const Change> slice = FirstSlice(changes);
    RETURN_IF_ERROR(Note(context_.tx->Apply(bucket, slice)));
    changes = changes.subspan(slice.size());
  }
  return Status::Ok();
}

Status Draft::Spill() {
  has_written_ = true;
  const auto write =
      [this](const std::vector<DirtyRun>& dirty) -> StatusOr<PageSource> {
    const Meta& meta = context_.tx->meta();
    RETURN_IF_ERROR(AsWriteError(context_.file->WriteAhead(meta, dirty)));
    return context_.file->Source(meta);
  };
  return Note(context_.tx->Spill(write));
}

Status Draft::Note(Status status) {
  failed_ |= !status.ok();
  return status;
}

}  // namespace strata::engine::btree
