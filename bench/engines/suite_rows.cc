#include "bench/engines/suite_rows.h"

#include <algorithm>
#include <set>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::bench {
namespace {

// The stage that makes the store of `stage`.
SuiteStage OriginOf(SuiteStage stage) {
  switch (stage) {
    case SuiteStage::kOverwritten:
    case SuiteStage::kWithWriter:
    case SuiteStage::kSteady:
      return SuiteStage::kMain;
    case SuiteStage::kLateQueue:
      return SuiteStage::kEarlyQueue;
    default:
      return stage;
  }
}

}  // namespace

std::vector<std::string> SuiteRows::Groups(SuiteTable table) {
  std::vector<std::string> groups = {"all"};
  for (const SuiteRow& row : table) {
    if (groups.back() != row.group) groups.emplace_back(row.group);
  }
  return groups;
}

Status SuiteRows::Validate(SuiteTable table,
                           const std::vector<std::string>& names) {
  if (names.empty()) return InvalidArgumentError("name a row or a group");
  std::vector<std::string> known = Groups(table);
  for (const SuiteRow& row : table) known.emplace_back(row.name);
  for (const std::string& name : names) {
    if (std::ranges::count(known, name) > 0) continue;
    return InvalidArgumentError(Format("unknown row {}; choose from {}",
                                       Quoted(name), Join(known, ", ")));
  }
  return Status::Ok();
}

SuiteRows::SuiteRows(SuiteTable table, const std::vector<std::string>& names)
    : table_(table) {
  for (const SuiteRow& row : table) {
    const auto selects = [&row](const std::string& name) {
      return name == "all" || name == row.group || name == row.name;
    };
    if (std::ranges::any_of(names, selects)) selected_.push_back(&row);
  }
}

bool SuiteRows::Needs(SuiteStage stage) const {
  return std::ranges::contains(Stages(), stage);
}

std::vector<SuiteStage> SuiteRows::Stages() const {
  std::set<SuiteStage> stages;
  for (const SuiteRow* row : selected_) {
    stages.insert({row->stage, OriginOf(row->stage)});
  }
  return {stages.begin(), stages.end()};
}

std::vector<const SuiteRow*> SuiteRows::ToRun(SuiteStage stage, SuiteStep first,
                                              SuiteStep last) const {
  std::vector<const SuiteRow*> rows;
  for (const SuiteRow& row : table_) {
    if (row.stage != stage || row.step < first || row.step > last) continue;
    if (row.step == SuiteStep::kFill || std::ranges::contains(selected_, &row))
      rows.push_back(&row);
  }
  std::ranges::stable_sort(rows, {}, &SuiteRow::step);
  return rows;
}

std::vector<Metric> SuiteRows::Metrics(const RowRunner& runner) const {
  std::vector<ListedRow> selected;
  selected.reserve(selected_.size());
  for (const SuiteRow* row : selected_)
    selected.push_back({row->name, row->unit});
  std::vector<Metric> metrics = runner.ListedMetrics(selected);
  for (const Metric& cpu : runner.ListedMetrics(selected, "-cpu"))
    metrics.push_back(cpu);
  return metrics;
}

}  // namespace strata::bench
