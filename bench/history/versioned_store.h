#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// A key is "app/NN/NAME". The peers index its folder, "app/NN/".
inline constexpr std::string_view kHistoryRoot = "app/";
inline constexpr size_t kFolderBytes = 7;
inline constexpr size_t kAuthorNameBytes = 8;

// Revisions are plain numbers here, because the peers store them as such.
inline constexpr int64_t kFirstChange = 2;  // an empty Strata has revision 1
inline constexpr int64_t kLatestRevision = INT64_MAX;

// One change of a key. It borrows its bytes.
struct KeyVersion {
  std::string_view key = {};
  std::string_view value = {};  // empty for a delete
  std::string_view author = {};
  int64_t revision = 0;
  int64_t micros = 0;  // since 1970
};

// Selects the newest changes of one key, folder or author.
struct ChangeQuery {
  enum Index { kKey, kFolder, kAuthor };

  Index index = kKey;
  std::string_view name = {};
  int64_t limit = 1;  // at least 1
  int64_t until = kLatestRevision;
  // A peer filters all changes, as if its writes kept no index of folders.
  bool unindexed = false;
};

// Selects the keys that existed at a revision.
struct ScanQuery {
  // The first key after the prefix.
  std::string End() const {
    std::string end(prefix);
    ++end.back();
    return end;
  }

  std::string_view prefix = kHistoryRoot;  // in ASCII; not empty
  int64_t at = kLatestRevision;
  int64_t limit = INT64_MAX;  // at least 1
  bool reverse = false;
};

// Receives a row of a result: a key, its value, and the author in a list of
// changes. The bytes are valid only during the call, which must not use the
// store.
using RowSink = std::function<void(std::string_view key, std::string_view value,
                                   std::string_view author)>;

// Reads the past of a store or of its model. Used by one thread.
class VersionedReader {
 public:
  virtual ~VersionedReader() = default;

  // These two return no row for a missing key.
  virtual Status Get(std::string_view key, int64_t at, const RowSink& sink) = 0;
  virtual Status GetAtTime(std::string_view key, int64_t micros,
                           const RowSink& sink) = 0;
  // The newest first.
  virtual Status Changes(const ChangeQuery& query, const RowSink& sink) = 0;
  virtual Status Scan(const ScanQuery& query, const RowSink& sink) = 0;
  // Two rows for each key that differs, in key order: before and after. A
  // missing key has an empty value.
  virtual Status Diff(int64_t from, int64_t to, const RowSink& sink) = 0;
};

// The maintenance between two intervals of writes.
struct HistoryCheckpoint {
  int64_t compact_to = 0;
  uint64_t ended_versions = 0;  // replaced or deleted up to that revision
  bool last = false;
  const Monitor* monitor = nullptr;
};

// A store that remembers each change with its author and time. The destructor
// closes it.
class VersionedStore : public VersionedReader {
 public:
  // Without, only its writes are measured.
  virtual bool has_history() const { return true; }
  // One commit, without a sync. REQUIRES: it has the next revision
  virtual Status Commit(const KeyVersion& change) = 0;
  // A peer syncs; Strata compacts, and waits for the rule to save the versions.
  virtual Status Checkpoint(const HistoryCheckpoint& checkpoint) = 0;
  // Restores a folder's state at `to` in one commit, and returns the number of
  // keys written. `stamp` has the author, the time and the first unused
  // revision.
  virtual StatusOr<int64_t> Undo(std::string_view folder, int64_t to,
                                 KeyVersion stamp) = 0;
};

// Each creates the store if it is missing.
using OpenedVersions = StatusOr<std::unique_ptr<VersionedStore>>;
OpenedVersions OpenKeptVersions(const StoreOptions& options);
OpenedVersions OpenForgetfulVersions(const StoreOptions& options);
OpenedVersions OpenUncompactedVersions(const StoreOptions& options);
OpenedVersions OpenSqliteVersions(const StoreOptions& options);
OpenedVersions OpenRocksDbVersions(const StoreOptions& options);
OpenedVersions OpenLmdbVersions(const StoreOptions& options);

}  // namespace strata::bench
