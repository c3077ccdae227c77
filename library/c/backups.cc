// The exported functions for the archive and for restores.
#include <chrono>
#include <memory>

#include "library/c/log.h"
#include "library/c/options.h"
#include "library/c/requests.h"
#include "library/c/store.h"
#include "strata/restore.h"

namespace strata::c {
namespace {

struct ArchiveReport : Object {
  Status failure;
  strata_error error = {};
  strata_archive_status status = {};
};

StatusOr<const strata_archive_status*> ReportArchive(const StorePtr& store) {
  ASSIGN_OR_RETURN(const ArchiveStatus now, store->db()->GetArchiveStatus());
  const auto report = std::make_shared<ArchiveReport>();
  report->failure = now.error;
  const char* const message = report->failure.message().c_str();
  report->error = {static_cast<int>(now.error.code()), message, message,
                   ReasonName(now.error.reason()).data()};
  report->status = {
      .revision = now.revision.value(),
      .lag_ms = std::chrono::ceil<std::chrono::milliseconds>(now.lag).count(),
      .backlog_bytes = now.backlog_bytes,
      .gaps = now.gaps,
      .error = now.error.ok() ? nullptr : &report->error};
  return Publish(&report->status, report);
}

}  // namespace

extern "C" {

const strata_error* strata_get_archive_status(
    strata_db* db, const strata_archive_status** status) {
  return With<Store>(db, status, ReportArchive);
}

const strata_error* strata_wait_archived(strata_db* db, int64_t revision,
                                         int64_t timeout_ms) {
  return With<Store>(db, [&](const StorePtr& store) {
    return store->db()->WaitArchived(Revision(revision), ToTimeout(timeout_ms));
  });
}

const strata_error* strata_restore(const char* source, const char* directory,
                                   const char* const* options,
                                   int64_t* revision) {
  if (revision != nullptr) *revision = 0;
  return Guard([&]() -> Status {
    RETURN_IF_ERROR(CheckLocation("source", source));
    RETURN_IF_ERROR(CheckLocation("directory", directory));
    ASSIGN_OR_RETURN(const auto parsed, ParseRestoreOptions(options));
    const StatusOr<Revision> restored =
        RestoreBackup(source, directory, parsed);
    FlushLog();
    if (restored.ok() && revision != nullptr) *revision = restored->value();
    return restored.status();
  });
}

}  // extern "C"
}  // namespace strata::c
