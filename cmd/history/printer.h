#pragma once

#include <memory>
#include <ostream>

#include "cmd/history/value_printer.h"
#include "strata/diff.h"
#include "strata/record.h"

namespace strata::history {

struct DeadlineDiff {
  std::optional<Timestamp> before = std::nullopt;
  std::optional<Timestamp> after = std::nullopt;
};

KeyDiff RecordsOf(const WatchedChange& change);

// Prints the entries of one command. Used by one thread.
class Printer {
 public:
  // `values` adds a line diff to each entry.
  static std::unique_ptr<Printer> Text(std::ostream* out, Palette palette,
                                       bool values,
                                       const ValueArguments& arguments);
  // One object on each line, in ASCII. Keys and values are base64; if `plain`,
  // they are text, or {"base64": ...} unless they are UTF-8.
  static std::unique_ptr<Printer> Json(std::ostream* out, bool plain,
                                       bool values);
  virtual ~Printer() = default;

  // The newest change comes first. `manager` may be empty.
  virtual Status AddChange(const WatchedChange& change,
                           const std::string& manager) = 0;
  virtual Status AddDiff(const KeyDiff& key, const DeadlineDiff& deadlines,
                         Revision from, Revision to) = 0;
  // JSON always names the key.
  virtual void AddDeadline(const RecordWithDeadline& key, Timestamp now,
                           bool named) = 0;
  // Prints the changes that were held back to align their columns.
  virtual void Flush() {}
};

}  // namespace strata::history
