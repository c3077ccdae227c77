#ifndef STRATA_DB_READS_H_
#define STRATA_DB_READS_H_

#include <memory>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "strata/db.h"

// Building blocks of the implementations of Db's reads.
namespace strata::api {

// A pointer to a Db that may have been destroyed since. It does not protect
// against a destruction that is concurrent with its use.
struct WeakDb {
  StatusOr<const Db*> Get() const {
    if (!alive.expired()) return db;
    return Status(Code::kCanceled, "the Db has been destroyed");
  }

  const Db* db = nullptr;
  std::weak_ptr<const void> alive = {};
};

// The first KeyValue of `result`, if it has one.
StatusOr<std::optional<Record>> FirstRecord(RangeResult result);

// Returns the error, if any, of reading `key` at `revision`.
Status CheckReadable(const Db& db, std::string_view key, Revision revision);

// Finds the oldest readable revision by bisection, with reads of `key`. Returns
// `newest` if no older one is readable.
StatusOr<Revision> FindOldestRevision(const Db& db, std::string_view key,
                                      Revision newest);

}  // namespace strata::api

#endif  // STRATA_DB_READS_H_
