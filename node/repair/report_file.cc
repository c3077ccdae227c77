#include "node/repair/report_file.h"

#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/env.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "node/common/layout.h"

namespace strata::node::repair {
namespace {

using Json = nlohmann::ordered_json;

Json ReportJson(const RepairReport::Key& key) {
  return {{"key", EncodeBase64(key.key)}, {"revision", key.revision.value()}};
}
Json ReportJson(const RepairReport::Revisions& range) {
  return {{"first", range.first.value()}, {"last", range.last.value()}};
}
template <typename Item>
Json ReportJson(const std::vector<Item>& items) {
  Json list = Json::array();
  for (const Item& item : items) list.push_back(ReportJson(item));
  return list;
}

Json ReportJson(const std::optional<Timestamp>& time) {
  if (!time) return nullptr;
  const int64_t seconds = time->time_since_epoch() / std::chrono::seconds(1);
  constexpr int64_t kMillion = 1'000'000;
  const int64_t micros =
      time->time_since_epoch() / std::chrono::microseconds(1);
  return UtcText(seconds, "%FT%T.") +
         std::to_string(kMillion + micros % kMillion).substr(1) + "Z";
}

}  // namespace

Json ReportSummary(const std::string& directory, const RepairReport& report) {
  return {{"data_dir", directory},
          {"complete", report.complete},
          {"revision", report.revision.value()},
          {"keys", report.keys},
          {"lost_key_count", report.lost_key_count},
          {"uncertain_key_count", report.uncertain_key_count},
          {"lost_version_count", report.lost_version_count},
          {"complete_revision", report.complete_revision.value()},
          {"complete_time", ReportJson(report.complete_time)}};
}

Json WholeReport(const std::string& directory, const RepairReport& report) {
  Json json = ReportSummary(directory, report);
  json["lost_keys"] = ReportJson(report.lost_keys);
  json["uncertain_keys"] = ReportJson(report.uncertain_keys);
  json["lost_versions"] = ReportJson(report.lost_versions);
  json["uncertain_deadline_count"] = report.uncertain_deadline_count;
  json["uncertain_deadlines"] = ReportJson(report.uncertain_deadlines);
  json["lost_revisions"] = ReportJson(report.lost_revisions);
  json["uncertain_revisions"] = ReportJson(report.uncertain_revisions);
  json["incomplete_tables"] = report.incomplete_tables;
  json["warnings"] = report.warnings;
  json["faults"] = report.faults;
  return json;
}

void SaveReport(Env* env, const std::string& directory, RepairReport* report) {
  const std::string text = DumpJson(WholeReport(directory, *report));
  const Status saved = WriteFileAtomically(
      env, JoinPath(directory, layout::kRepairReport), text + "\n");
  if (!saved.ok())
    report->warnings.push_back(
        Format("this report is not saved: {}", saved.message()));
}

}  // namespace strata::node::repair
