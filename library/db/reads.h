#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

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

// The first KeyValue of `read`, if it has one.
StatusOr<std::optional<Record>> FirstRecord(StatusOr<RangeResult> read);

// Returns the error, if any, of reading `key` at `revision`.
Status CheckReadable(const Db& db, std::string_view key, Revision revision);

// Finds the oldest readable revision by bisection, with reads of `key`. Returns
// `newest` if no older one is readable.
StatusOr<Revision> FindOldestRevision(const Db& db, std::string_view key,
                                      Revision newest);

// The version that a key has where its history begins may be much older, but
// etcd refuses its revision. If a read at `at` has failed
// so, these repeat it there. Otherwise they return `read`.
StatusOr<std::optional<Record>> OrOldestVersion(
    StatusOr<std::optional<Record>> read, Db* db, std::string_view key,
    Revision at);
StatusOr<std::optional<RecordWithDeadline>> OrOldestVersion(
    StatusOr<std::optional<RecordWithDeadline>> read, Db* db,
    std::string_view key, Revision at);
StatusOr<std::vector<WatchedChange>> OrOldestVersion(
    StatusOr<std::vector<WatchedChange>> read, Db* db, std::string_view key,
    Revision at);

}  // namespace strata::api
