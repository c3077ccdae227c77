// The exported functions for Db::EraseCompacted and Db::Purge.
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "library/c/requests.h"
#include "library/c/store.h"
#include "strata/c_keep.h"

namespace strata::c {
namespace {

// In the order of EraseStep.
constexpr std::array kEraseSteps = {"compaction", "index", "database", "log"};

struct EraseReport : Object {
  EraseResult erased;
  std::vector<strata_remnant> remnants;
  std::vector<strata_bytes> unmatched;
  strata_erase_result result = {};
};

EraseWatch ToEraseWatch(strata_erase_watch watch, void* context) {
  return [watch, context](const EraseProgress& now) {
    const strata_erase_progress progress = {
        .member = now.member.c_str(),
        .step = kEraseSteps.at(static_cast<size_t>(now.step)),
        .written_bytes = now.written_bytes,
        .blocked = now.blocked ? 1 : 0};
    return watch == nullptr || watch(context, &progress) != 0;
  };
}

using EraseResultOr = StatusOr<const strata_erase_result*>;

EraseResultOr ReportErasure(StatusOr<EraseResult> erased) {
  const auto report = std::make_shared<EraseReport>();
  ASSIGN_OR_RETURN(report->erased, std::move(erased));
  for (const Remnant& remnant : report->erased.remnants) {
    report->remnants.push_back({.kind = RemnantKindName(remnant.kind),
                                .member = remnant.member.c_str(),
                                .description = remnant.description.c_str(),
                                .until = remnant.until});
  }
  const PurgeCounts& counts = report->erased.purged;
  for (const std::string& name : counts.unmatched)
    report->unmatched.push_back({name.data(), name.size()});
  report->result = {
      .revision = report->erased.revision.value(),
      .keeps_deleted_keys = report->erased.keeps_deleted_keys ? 1 : 0,
      .remnants = report->remnants.data(),
      .count = report->remnants.size(),
      .keys = counts.keys,
      .versions = counts.versions,
      .unmatched = report->unmatched.data(),
      .unmatched_count = report->unmatched.size(),
      .exact = counts.exact ? 1 : 0};
  return Publish(&report->result, report);
}

}  // namespace

extern "C" const strata_error* strata_erase_compacted(
    strata_db* db, strata_erase_watch watch, void* context,
    const strata_erase_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) {
    return ReportErasure(
        store->db()->EraseCompacted(ToEraseWatch(watch, context)));
  });
}

extern "C" const strata_error* strata_purge(
    strata_db* db, strata_bytes key, unsigned flags, strata_erase_watch watch,
    void* context, const strata_erase_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> EraseResultOr {
    RETURN_IF_ERROR(CheckFlags(flags, STRATA_PREFIX));
    PurgeRequest request = {.prefix = flags == STRATA_PREFIX};
    ASSIGN_OR_RETURN(request.key, ToView(key, "key"));
    return ReportErasure(
        store->db()->Purge(request, ToEraseWatch(watch, context)));
  });
}

extern "C" const strata_error* strata_purge_many(
    strata_db* db, const strata_bytes* keys, size_t key_count,
    const strata_bytes* prefixes, size_t prefix_count, strata_erase_watch watch,
    void* context, const strata_erase_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> EraseResultOr {
    PurgeRequest request;
    ASSIGN_OR_RETURN(request.keys,
                     ToStrings(keys, key_count, kPurgeNamesMax, "keys"));
    ASSIGN_OR_RETURN(request.prefixes, ToStrings(prefixes, prefix_count,
                                                 kPurgeNamesMax, "prefixes"));
    return ReportErasure(
        store->db()->Purge(request, ToEraseWatch(watch, context)));
  });
}

}  // namespace strata::c
