#include "node/repair/findings.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node::repair {

Status ShowProgress(const RepairOptions& options, const RepairProgress& now) {
  if (options.progress == nullptr || options.progress(now)) return Status::Ok();
  return Status(Code::kCanceled, "the repair was canceled");
}

void NoteFault(const Status& fault, std::vector<std::string>* faults) {
  constexpr size_t kFaultsListed = 100;
  if (faults->size() < kFaultsListed &&
      std::ranges::count(*faults, fault.message()) == 0) {
    faults->push_back(fault.message());
  }
}

bool Findings::lost_auth_rows() const {
  return LostRowsOf(engine::Table::kAuth) ||
         LostRowsOf(engine::Table::kAuthUsers) ||
         LostRowsOf(engine::Table::kAuthRoles);
}

bool Findings::lost_history() const {
  return !report_.lost_revisions.empty() ||
         !report_.uncertain_revisions.empty();
}

void Findings::DoubtRevisions(Revision first, Revision last) {
  AddRange({first, last}, &report_.uncertain_revisions);
  doubted_up_to_ = std::max(doubted_up_to_, last);
}

void Findings::DoubtAfter(Revision revision) {
  AddRange({revision + 1, revision + 1}, &report_.uncertain_revisions);
  doubted_up_to_ = std::max(doubted_up_to_, revision);
}

void Findings::DoubtLastWrites(Revision first, Revision last) {
  AddRange({first, last}, &report_.uncertain_revisions);
  doubted_from_ = first;
}

Revision Findings::CompleteUpTo(Revision last) const {
  if (lost_kept_history_) return Revision(1);
  for (const auto* ranges :
       {&report_.lost_revisions, &report_.uncertain_revisions}) {
    for (const auto& range : *ranges) last = std::min(last, range.first - 1);
  }
  return last;
}

void Findings::LoseVersion(std::string_view key, Revision revision) {
  AddRange({revision, revision}, &report_.lost_revisions);
  if (++report_.lost_version_count > max_listed_) return;
  report_.lost_versions.push_back({std::string(key), revision});
}

// Keeps `ranges` sorted, and joins ranges that touch. When the list is full, a
// new range extends a neighbor, so the list may cover too much but never too
// little.
void Findings::AddRange(RepairReport::Revisions range,
                        std::vector<RepairReport::Revisions>* ranges) const {
  auto at = std::ranges::partition_point(
      *ranges, [&](const auto& each) { return each.last + 1 < range.first; });
  const bool is_apart = at == ranges->end() || range.last + 1 < at->first;
  if (ranges->empty() || (is_apart && ranges->size() < max_listed_)) {
    ranges->insert(at, range);
    return;
  }
  if (at == ranges->end()) --at;
  *at = {std::min(at->first, range.first), std::max(at->last, range.last)};
  for (; at + 1 != ranges->end() && at[1].first <= at->last + 1;
       ranges->erase(at + 1))
    at->last = std::max(at->last, at[1].last);
}

void Findings::LoseKey(std::string_view key, Revision revision) {
  if (++report_.lost_key_count > max_listed_) return;
  report_.lost_keys.push_back({std::string(key), revision});
}

void Findings::DoubtKey(std::string_view key, Revision revision) {
  if (++report_.uncertain_key_count > max_listed_) return;
  report_.uncertain_keys.push_back({std::string(key), revision});
}

void Findings::DoubtDeadline(std::string_view key, Revision revision) {
  if (++report_.uncertain_deadline_count > max_listed_) return;
  report_.uncertain_deadlines.push_back({std::string(key), revision});
}

void Findings::LoseUnknownBucket(const std::string& name) {
  report_.incomplete_tables.push_back(Printable(name));
  Warn(Format("this release does not know the bucket {}, and has left it out",
              Printable(name)));
}

void Findings::Warn(std::string warning) {
  if (std::ranges::count(report_.warnings, warning) > 0) return;
  report_.warnings.push_back(std::move(warning));
}

void Findings::SetResult(Revision revision, uint64_t keys,
                         std::optional<Timestamp> complete_time) {
  report_.revision = revision;
  report_.keys = keys;
  report_.complete_revision = CompleteUpTo(revision);
  report_.complete_time = complete_time;
}

RepairReport Findings::Report() const {
  RepairReport report = report_;
  std::ranges::stable_sort(report.lost_versions, {},
                           &RepairReport::Key::revision);
  for (int i = 0; i < engine::kTableCount; ++i) {
    if (!tables_[i]) continue;
    report.incomplete_tables.emplace_back(
        engine::TableName(static_cast<engine::Table>(i)));
  }
  if (!report.uncertain_revisions.empty()) {
    report.warnings.emplace_back(
        "more keys may be missing than are counted as lost, because their "
        "names are lost too");
  }
  report.complete = !lost_history() && report.uncertain_key_count == 0 &&
                    report.incomplete_tables.empty();
  return report;
}

}  // namespace strata::node::repair
