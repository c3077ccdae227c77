#include "engine/btree/zstd/row_merge.h"

#include <utility>

#include "engine/btree/zstd/walk.h"

namespace strata::engine::btree {

RowMerge::RowMerge(const PageSource* source, const Bucket* table, Batch* out,
                   CompressionUsage* usage)
    : source_(source),
      table_(table),
      out_(out),
      usage_(usage),
      packer_(source->page_size(),
              [this](std::string_view key, std::string_view value) {
                usage_->Add(key, value);
                out_->Put(Table::kKey, key, value);
                return Status::Ok();
              }),
      next_(source, table) {}

Status RowMerge::Put(std::string_view key, const StoredRow& row) {
  RETURN_IF_ERROR(MoveTo(key));
  return packer_.Add(key, row);
}

Status RowMerge::PutPlain(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(MoveTo(key));
  return packer_.AddPlain(key, value);
}

Status RowMerge::Erase(std::string_view key) {
  // A purge waits for the views from before the last erasure. The file would
  // otherwise see only that a group was replaced.
  if (!std::exchange(has_erased_, true)) out_->Erase(Table::kKey, key);
  return MoveTo(key);
}

Status RowMerge::Finish() {
  RETURN_IF_ERROR(KeepOpenRows());
  return packer_.Flush();
}

Status RowMerge::MoveTo(std::string_view key) {
  if (!started_ || (next_.Valid() && !KeyLess(key, next_.key()))) {
    RETURN_IF_ERROR(KeepOpenRows());
    ASSIGN_OR_RETURN(const bool found, FindElement(key));
    if (found) RETURN_IF_ERROR(OpenElement(key));
  }
  for (; open_rows_.Valid() && !KeyLess(key, open_rows_.key());
       open_rows_.Next()) {
    if (open_rows_.key() == key) continue;
    RETURN_IF_ERROR(packer_.Add(open_rows_.key(), open_rows_.row()));
  }
  return OpenRowsStatus();
}

StatusOr<bool> RowMerge::FindElement(std::string_view key) {
  if (started_ && next_.key() == key) return true;
  ASSIGN_OR_RETURN(const auto floor, FindFloor(*source_, *table_, key));
  if (started_ && floor && floor->key == next_.key()) return true;
  started_ = true;
  RETURN_IF_ERROR(packer_.Flush());
  next_.Seek(floor ? floor->key : key);
  RETURN_IF_ERROR(next_.status());
  return floor && next_.Valid();
}

Status RowMerge::OpenElement(std::string_view key) {
  const bool is_group = IsGroup(next_.value());
  if (is_group || next_.key() == key) {
    usage_->Remove(next_.key(), next_.value());
    out_->Erase(Table::kKey, next_.key());
  } else {
    RETURN_IF_ERROR(packer_.Flush());
  }
  if (is_group) {
    open_value_ = next_.value();
    open_rows_ = ElementRows(next_.key(), open_value_);
  }
  next_.Next();
  return next_.status();
}

Status RowMerge::KeepOpenRows() {
  for (; open_rows_.Valid(); open_rows_.Next()) {
    RETURN_IF_ERROR(packer_.Add(open_rows_.key(), open_rows_.row()));
  }
  return OpenRowsStatus();
}

Status RowMerge::OpenRowsStatus() const {
  const Status status = open_rows_.status();
  return status.ok() ? status : ErrorAt(*source_, open_value_, status);
}

}  // namespace strata::engine::btree
