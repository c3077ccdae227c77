// The exported functions for rules and gaps. strata_purge is in erase.cc.
#include "library/c/keep.h"

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/time_text.h"
#include "library/c/requests.h"
#include "library/c/store.h"
#include "library/c/times.h"
#include "strata/c_keep.h"

namespace strata::c {
namespace {

// In the order of HistoryGap::Cause.
constexpr std::array kGapCauses = {"no_rule", "too_old", "purged", "lost"};

strata_bytes Borrowed(const std::string& text) {
  return {text.data(), text.size()};
}

int64_t ToAgeMilliseconds(Duration age) {
  if (age == Duration::max()) return INT64_MAX;
  return std::chrono::ceil<std::chrono::milliseconds>(age).count();
}

StatusOr<Duration> ToAge(int64_t age_ms) {
  if (age_ms < 0) return InvalidArgumentError("the age must not be negative");
  if (age_ms > Duration::max() / std::chrono::milliseconds(1))
    return Duration::max();
  return Duration(std::chrono::milliseconds(age_ms));
}

struct RuleReport : Object {
  std::vector<KeptPrefix> found;
  std::vector<strata_keep_rule> rules;
  strata_keep_rule_list list = {};
};

StatusOr<const strata_keep_rule_list*> ReportRules(const StorePtr& store) {
  const auto report = std::make_shared<RuleReport>();
  ASSIGN_OR_RETURN(report->found, store->db()->ListKeepRules());
  for (const KeptPrefix& kept : report->found) {
    report->rules.push_back({.prefix = Borrowed(kept.rule.prefix),
                             .age_ms = ToAgeMilliseconds(kept.rule.age),
                             .max_bytes = kept.rule.max_bytes,
                             .oldest_revision = kept.oldest_revision.value(),
                             .oldest_time_us = ToMicroseconds(kept.oldest_time),
                             .bytes = kept.bytes,
                             .versions = kept.versions,
                             .cut_short = kept.cut_short ? 1 : 0,
                             .lost = kept.lost ? 1 : 0});
  }
  report->list = {report->rules.data(), report->rules.size()};
  return Publish(&report->list, report);
}

struct GapReport : Object {
  std::vector<HistoryGap> found;
  std::vector<std::string> descriptions;
  std::vector<strata_gap> gaps;
  strata_gap_list list = {};
};

}  // namespace

GapsOr PublishGaps(StatusOr<std::vector<HistoryGap>> gaps) {
  const auto report = std::make_shared<GapReport>();
  ASSIGN_OR_RETURN(report->found, std::move(gaps));
  report->descriptions.reserve(report->found.size());  // so that none moves
  for (const HistoryGap& gap : report->found) {
    report->descriptions.push_back(gap.ToString());
    report->gaps.push_back(
        {.begin = Borrowed(gap.begin),
         .end = Borrowed(gap.end),
         .cause = kGapCauses.at(static_cast<size_t>(gap.cause)),
         .prefix = Borrowed(gap.prefix),
         .oldest_revision = gap.oldest_revision.value(),
         .oldest_time_us = ToMicroseconds(gap.oldest_time),
         .description = report->descriptions.back().c_str()});
  }
  const bool more =
      report->found.size() >= kGapsMax && !report->found.back().end.empty();
  report->list = {report->gaps.data(), report->gaps.size(), more ? 1 : 0};
  return Publish(&report->list, report);
}

extern "C" {

const strata_error* strata_keep(strata_db* db, strata_bytes prefix,
                                int64_t age_ms, uint64_t max_bytes) {
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    KeepRule rule = {.max_bytes = max_bytes};
    ASSIGN_OR_RETURN(rule.prefix, ToView(prefix, "prefix"));
    ASSIGN_OR_RETURN(rule.age, ToAge(age_ms));
    return store->db()->Keep(rule);
  });
}

const strata_error* strata_remove_keep_rule(strata_db* db,
                                            strata_bytes prefix) {
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    ASSIGN_OR_RETURN(const std::string_view name, ToView(prefix, "prefix"));
    return store->db()->RemoveKeepRule(name);
  });
}

const strata_error* strata_keep_rules(strata_db* db,
                                      const strata_keep_rule_list** list) {
  return With<Store>(db, list, ReportRules);
}

const strata_error* strata_gaps(strata_db* db, const strata_scan* scan,
                                const strata_gap_list** list) {
  return With<Store>(db, list, [&](const StorePtr& store) -> GapsOr {
    ASSIGN_OR_RETURN(const GapOptions options, ToGapOptions(scan));
    return PublishGaps(store->db()->Gaps(options));
  });
}

const strata_error* strata_purged_revision(strata_db* db, int64_t* revision) {
  if (revision != nullptr) *revision = 0;
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    if (revision == nullptr) return NullError("the output argument");
    ASSIGN_OR_RETURN(const Revision purged, store->db()->PurgedRevision());
    *revision = purged.value();
    return Status::Ok();
  });
}

const strata_error* strata_parse_age(const char* text, int64_t* age_ms) {
  std::optional<int64_t> nanos;
  const strata_error* error = Guard([&]() -> Status {
    if (age_ms == nullptr) return NullError("the output argument");
    *age_ms = 0;
    if (text == nullptr) return NullError("text");
    nanos = text == std::string_view("forever") ? INT64_MAX : ParseAge(text);
    return RefuseCapitalM(text);
  });
  if (error == nullptr && !nanos)
    error = strata_parse_duration("age", text, &nanos.emplace());
  if (error == nullptr)
    *age_ms = ToAgeMilliseconds(Duration(nanos.value_or(0)));
  return error;
}

}  // extern "C"

}  // namespace strata::c
