#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>

#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "cmd/ctl/undo/cluster_job.h"
#include "cmd/ctl/undo/plan.h"
#include "cmd/history/value_printer.h"

namespace strata::ctl::undo {

// The remaining changes of a plan.
struct Counts {
  std::array<uint64_t, kActions> by_action = {};
  uint64_t writes = 0;          // with the second writes of objects
  uint64_t left_different = 0;  // see IsLeftDifferent
};

// Reads them all, and so finds damage before anything is written.
StatusOr<Counts> CountChanges(const Plan& plan);

// What -p needs.
struct Patches {
  // Reads the value that a write replaces. Null: no values are shown.
  std::function<StatusOr<std::optional<std::string>>(const Change&)> current =
      nullptr;
  history::ValueArguments values = {};
  history::Palette palette = history::Palette(false);
};

// Prints an undo as it goes, without holding its keys in memory. The methods
// are called in their order here.
class Printer {
 public:
  // Lists the first keys of each action, or all. The commands that it suggests
  // begin with `program` and end with `connection`.
  static std::unique_ptr<Printer> Text(std::ostream* out, std::string program,
                                       std::string connection, bool all_keys);
  // Prints one object, which lists all keys.
  static std::unique_ptr<Printer> Json(std::ostream* out);
  virtual ~Printer() = default;

  virtual Status Show(const Plan& plan, const Counts& counts,
                      const Patches& patches) = 0;
  // If it is not called, the undo is atomic.
  virtual void NotAtomic(const std::string& why) = 0;
  // With Fate::kWritten, it was written and has been deleted again.
  virtual void NotWritten(const Change& change, Fate fate) = 0;
  // `kept`: the plan's file remains.
  virtual void Finish(const Plan& plan, bool kept, const Status& status) = 0;
};

}  // namespace strata::ctl::undo
