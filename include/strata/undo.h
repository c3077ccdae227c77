#ifndef STRATA_INCLUDE_STRATA_UNDO_H_
#define STRATA_INCLUDE_STRATA_UNDO_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strata/types.h"

// The arguments and results of Db::Undo. See docs/undo.md.
namespace strata {

// What an undo plans for a key. Only the first three write.
enum class UndoAction : uint8_t {
  kCreate = 0,
  kChange = 1,
  kDelete = 2,
  kKeep = 3,       // it was created since, and `keep_new` is set
  kLeaseGone = 4,  // the past version's lease has ended
  kExpired = 5,    // the past version's deadline has passed
  kUnknown = 6,    // a gap in the history begins at the key
};

enum class UndoOutcome : uint8_t {
  kNone,      // no write was attempted
  kWritten,   // or the key was already as planned
  kConflict,  // the key has changed since the plan was made, and stays so
  kTooLarge,  // even for a transaction of its own
  kLeaseGone,
  kExpired,
};

// Static names such as "create" and "lease_gone". kNone is "".
const char* UndoActionName(UndoAction action);
const char* UndoOutcomeName(UndoOutcome outcome);

struct UndoChange {
  UndoAction action = UndoAction::kCreate;
  UndoOutcome outcome = UndoOutcome::kNone;
  std::string key = {};
  // The value before the undo, if the key had one.
  std::optional<std::string> before = std::nullopt;
  // The value that kCreate or kChange writes.
  std::optional<std::string> after = std::nullopt;
  std::string gap = {};  // of kUnknown: HistoryGap::ToString
};

struct UndoResult {
  Revision to = {};
  // The revision that was compared with it. An undo to it reverses this one.
  Revision from = {};
  std::vector<UndoChange> changes = {};  // in key order
  uint64_t written = 0;
  // False if a past is unknown, or a key keeps a value that it did not have
  // then, except by `keep_new`. A dry run cannot foresee conflicts.
  bool complete = true;
};

// Keys are selected as in IteratorOptions.
struct UndoOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  bool dry_run = false;   // only list the changes
  bool keep_new = false;  // do not delete the keys that were created since
  // The plan is in memory. A larger one is ResourceExhausted, before any write.
  uint64_t max_bytes = uint64_t{1} << 30;
  // Gets the plan, unless it is a dry run. False cancels the undo (Canceled).
  std::function<bool(const UndoResult& plan)> confirm = nullptr;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_UNDO_H_
