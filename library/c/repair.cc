// The exported function for RepairStore.
#include "strata/repair.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "library/c/handles.h"
#include "library/c/options.h"
#include "library/c/times.h"
#include "strata/c_repair.h"

namespace strata::c {
namespace {

strata_repair_key ToReportItem(const RepairReport::Key& key) {
  return {{key.key.data(), key.key.size()}, key.revision.value()};
}
strata_repair_revisions ToReportItem(const RepairReport::Revisions& range) {
  return {range.first.value(), range.last.value()};
}
const char* ToReportItem(const std::string& text) { return text.c_str(); }

// A strata_repair_report and the memory that it points to.
class OwnedRepairReport : public Object {
 public:
  explicit OwnedRepairReport(RepairReport report) : source_(std::move(report)) {
    report_ = {.complete = source_.complete ? 1 : 0,
               .revision = source_.revision.value(),
               .keys = source_.keys,
               .lost_key_count = source_.lost_key_count,
               .lost_keys = Keep(source_.lost_keys),
               .lost_keys_size = source_.lost_keys.size(),
               .uncertain_key_count = source_.uncertain_key_count,
               .uncertain_keys = Keep(source_.uncertain_keys),
               .uncertain_keys_size = source_.uncertain_keys.size(),
               .lost_revisions = Keep(source_.lost_revisions),
               .lost_revisions_size = source_.lost_revisions.size(),
               .uncertain_revisions = Keep(source_.uncertain_revisions),
               .uncertain_revisions_size = source_.uncertain_revisions.size(),
               .incomplete_tables = Keep(source_.incomplete_tables),
               .warnings = Keep(source_.warnings),
               .faults = Keep(source_.faults),
               .complete_revision = source_.complete_revision.value(),
               .complete_time_us = ToMicroseconds(source_.complete_time),
               .lost_version_count = source_.lost_version_count,
               .lost_versions = Keep(source_.lost_versions),
               .lost_versions_size = source_.lost_versions.size(),
               .uncertain_deadline_count = source_.uncertain_deadline_count,
               .uncertain_deadlines = Keep(source_.uncertain_deadlines),
               .uncertain_deadlines_size = source_.uncertain_deadlines.size()};
  }

  const strata_repair_report* report() const { return &report_; }

 private:
  // The array ends with an element of zeros.
  template <typename From, typename To = decltype(ToReportItem(From()))>
  const To* Keep(const std::vector<From>& items) {
    const auto array = std::make_shared<std::vector<To>>(items.size() + 1);
    for (size_t i = 0; i < items.size(); ++i)
      (*array)[i] = ToReportItem(items[i]);
    arrays_.push_back(array);
    return array->data();
  }

  const RepairReport source_;
  std::vector<std::shared_ptr<const void>> arrays_;
  strata_repair_report report_ = {};
};

}  // namespace

extern "C" const strata_error* strata_repair(
    const char* damaged, const char* directory, const char* const* options,
    strata_repair_watch watch, void* context,
    const strata_repair_report** report) {
  return Create(report, [&]() -> StatusOr<const strata_repair_report*> {
    RETURN_IF_ERROR(CheckLocation("damaged", damaged));
    RETURN_IF_ERROR(CheckLocation("directory", directory));
    ASSIGN_OR_RETURN(RepairOptions parsed, ParseRepairOptions(options));
    parsed.progress = [watch, context](const RepairProgress& now) {
      return watch == nullptr ||
             watch(context, now.step, now.done, now.total) != 0;
    };
    ASSIGN_OR_RETURN(RepairReport made,
                     RepairStore(damaged, directory, parsed));
    const auto owned = std::make_shared<OwnedRepairReport>(std::move(made));
    return Publish(owned->report(), owned);
  });
}

}  // namespace strata::c
