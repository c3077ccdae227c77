#pragma once

#include <string_view>

#include "engine/backend.h"
#include "engine/btree/cursor.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/group.h"

namespace strata::engine::btree {

// Turns changes of rows into changes of the key table's elements. It dissolves
// each group that a change falls into or follows, and packs the remaining rows
// again without decompressing them. Adjacent groups fill each other up.
//
// Invariant: all rows of an element come before the next element's key, so a
// row is in the last element that begins at or before it. The open group
// therefore ends wherever an element stays in place.
//
// Used by one thread, once. Keys must ascend strictly.
class RowMerge {
 public:
  // Reads `table`, adds to `out` and updates `usage`. All outlive the merge.
  RowMerge(const PageSource* source, const Bucket* table, Batch* out,
           CompressionUsage* usage);
  RowMerge(const RowMerge&) = delete;
  RowMerge& operator=(const RowMerge&) = delete;

  Status Put(std::string_view key, const StoredRow& row);
  // See GroupPacker::AddPlain.
  Status PutPlain(std::string_view key, std::string_view value);
  Status Erase(std::string_view key);
  Status Finish();

 private:
  // Keeps the rows before `key`, and drops the one at it.
  Status MoveTo(std::string_view key);
  // Moves next_ to the element that may hold `key`. False if there is none.
  StatusOr<bool> FindElement(std::string_view key);
  Status OpenElement(std::string_view key);
  Status KeepOpenRows();
  Status OpenRowsStatus() const;

  const PageSource* const source_;
  const Bucket* const table_;
  Batch* const out_;
  CompressionUsage* const usage_;
  GroupPacker packer_;
  bool started_ = false;
  bool has_erased_ = false;
  Cursor next_;  // the first element that the merge has not passed
  std::string_view open_value_;
  ElementRows open_rows_;  // those of open_value_ that it has not passed
};

}  // namespace strata::engine::btree
