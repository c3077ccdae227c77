#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/history/blocks.h"

namespace strata::engine::keep {

// Verifies the rows of Table::kKept: their checksums, the order of all versions
// and changes, and the recorded sizes. Used by one thread.
class TableChecker {
 public:
  // Call this for each row, in key order. Returns DataLoss for a faulty row,
  // after which the caller may continue with the next one.
  Status Add(std::string_view key, std::string_view value);
  // Returns DataLoss if the rows do not add up to the recorded sizes.
  Status Finish() const;

  // The sizes of the valid rows.
  const Progress& counted() const { return counted_; }
  // Whether the stored progress is valid and has Layout::unchecked set, which
  // means that the write buffer may still have versions that Strata 1.2 has
  // purged.
  bool BufferIsUnchecked() const;

 private:
  Status AddVersions(std::string_view key, std::string_view value);
  Status AddJournal(std::string_view key, std::string_view value);

  std::string progress_row_;
  std::string layout_row_;
  Progress counted_;
  std::string last_versions_row_;
};

}  // namespace strata::engine::keep
