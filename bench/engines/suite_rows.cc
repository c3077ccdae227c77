#include "bench/engines/suite_rows.h"

#include <algorithm>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::bench {
namespace {

struct SuiteRow {
  const char* group;
  const char* name;
  const char* unit = "µs";
};

constexpr SuiteRow kSuiteRows[] = {
    {"basic", "get"},
    {"basic", "get-2-threads"},
    {"basic", "get-hot"},
    {"basic", "get-missing"},
    {"basic", "seek"},
    {"basic", "scan"},
    {"basic", "scan-reverse"},
    {"basic", "scan-cold"},
    {"basic", "scan-memory", "MiB"},
    {"basic", "put"},
    {"basic", "put-batch"},
    {"basic", "put-sync"},
    {"basic", "overwrite-cpu"},
    {"basic", "overwrite-written", "bytes"},
    {"basic", "create", "ms"},
    {"basic", "reopen", "ms"},
    {"basic", "disk", "bytes"},
    {"basic", "disk-1kb", "bytes"},
    {"steady", "put-steady"},
    {"steady", "written-steady", "bytes"},
    {"steady", "disk-steady", "bytes"},
    {"steady", "get-steady"},
    {"steady", "seek-steady"},
    {"steady", "scan-steady"},
    {"long-keys", "put-long-keys"},
    {"long-keys", "get-long-keys"},
    {"long-keys", "seek-long-keys"},
    {"long-keys", "scan-long-keys"},
    {"long-keys", "disk-long-keys", "bytes"},
    {"1kb", "put-1kb"},
    {"1kb", "get-1kb"},
    {"1kb", "seek-1kb"},
    {"1kb", "scan-1kb"},
    {"1kb", "scan-cold-1kb"},
    {"10kb", "put-10kb"},
    {"10kb", "get-10kb"},
    {"10kb", "seek-10kb"},
    {"10kb", "scan-10kb"},
    {"10kb", "scan-cold-10kb"},
    {"10kb", "disk-10kb", "bytes"},
    {"history", "get-history"},
    {"history", "seek-history"},
    {"history", "scan-history"},
    {"writer", "get-writer"},
    {"writer", "seek-writer"},
    {"writer", "scan-writer"},
    {"queue", "queue-early"},
    {"queue", "queue-late"},
    {"queue", "queue-head"},
    {"queue", "queue-disk-early", "MiB"},
    {"queue", "queue-disk-late", "MiB"},
    {"low-memory", "scan-low-memory"},
    {"low-memory", "memory-limit", "MiB"},
};

}  // namespace

std::vector<std::string> SuiteRows::Groups() {
  std::vector<std::string> groups = {"all"};
  for (const SuiteRow& row : kSuiteRows) {
    if (groups.back() != row.group) groups.emplace_back(row.group);
  }
  return groups;
}

Status SuiteRows::Validate(const std::vector<std::string>& names) {
  if (names.empty()) return InvalidArgumentError("name a row or a group");
  std::vector<std::string> known = Groups();
  for (const SuiteRow& row : kSuiteRows) known.emplace_back(row.name);
  for (const std::string& name : names) {
    if (std::ranges::count(known, name) > 0) continue;
    return InvalidArgumentError(Format("unknown row {}; choose from {}",
                                       Quoted(name), Join(known, ", ")));
  }
  return Status::Ok();
}

SuiteRows::SuiteRows(const std::vector<std::string>& names) {
  for (const SuiteRow& row : kSuiteRows) {
    for (const std::string& name : names) {
      if (name != "all" && name != row.group && name != row.name) continue;
      wanted_.insert(row.name);
      wanted_.insert(row.group);
    }
  }
}

bool SuiteRows::WantsAny(std::initializer_list<const char*> names) const {
  return std::ranges::any_of(names,
                             [this](const char* name) { return Wants(name); });
}

std::vector<Metric> SuiteRows::Metrics(const RowRunner& runner) const {
  std::vector<ListedRow> selected;
  for (const SuiteRow& row : kSuiteRows) {
    if (Wants(row.name)) selected.push_back({row.name, row.unit});
  }
  std::vector<Metric> metrics = runner.ListedMetrics(selected);
  for (const Metric& cpu : runner.ListedMetrics(selected, "-cpu"))
    metrics.push_back(cpu);
  return metrics;
}

}  // namespace strata::bench
