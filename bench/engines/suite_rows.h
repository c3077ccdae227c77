#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/result.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {

class EmbeddedSuite;

// The store on which a row is measured. The stages run in this order.
enum class SuiteStage {
  // First, because it forks, and an engine's threads can outlive its store.
  kLowMemory,
  kCreated,
  kSyncedPuts,
  kSinglePuts,
  kMain,
  kOverwritten,  // this and the next two continue on the store of kMain
  kWithWriter,
  kSteady,
  kLongKeys,
  k1kb,
  k10kb,
  kHistory,
  kEarlyQueue,
  kLateQueue,  // continues on the store of kEarlyQueue
  kOwnStores,  // each row makes its own
};

// When a row runs within its stage. The steps run in this order, and the rows
// of one step in the order of the table.
enum class SuiteStep {
  kFill,    // writes what the stage needs, so it runs even if not selected
  kFilled,  // before the store is opened again
  kClosed,  // the row opens the store itself
  kWarm,    // this and the next two share a reader, whose caches are filled
  kWarmLater,
  kWarmLast,
  kCold,  // the store is closed again, and the row may empty the page cache
};

// A row of the workload "embedded".
struct SuiteRow {
  const char* group;
  const char* name;
  SuiteStage stage;
  SuiteStep step;
  // Records the result under the name that it is given.
  Status (EmbeddedSuite::*measure)(const std::string& row);
  const char* unit = "µs";
};

// Rows in the order of the report. Those of one group are adjacent.
using SuiteTable = std::span<const SuiteRow>;

// The rows that are selected from a table, which must outlive this object.
class SuiteRows {
 public:
  // The names that stand for several rows, including "all".
  static std::vector<std::string> Groups(SuiteTable table);
  // Returns InvalidArgument unless there is a name, and each is that of a row
  // or a group.
  static Status Validate(SuiteTable table,
                         const std::vector<std::string>& names);

  SuiteRows(SuiteTable table, const std::vector<std::string>& names);

  // Whether a row of this stage is selected, or one that continues on its
  // store.
  bool Needs(SuiteStage stage) const;
  // The stages that are needed, in order.
  std::vector<SuiteStage> Stages() const;
  // The rows to run in the steps from `first` to `last` of a stage, in order.
  std::vector<const SuiteRow*> ToRun(SuiteStage stage, SuiteStep first,
                                     SuiteStep last) const;

  // The results of the selected rows; then their CPU times, as "ROW-cpu".
  std::vector<Metric> Metrics(const RowRunner& runner) const;

 private:
  const SuiteTable table_;
  std::vector<const SuiteRow*> selected_;  // in the order of the table
};

}  // namespace strata::bench
