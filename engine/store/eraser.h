#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/background/memtable_flusher.h"
#include "engine/background/worker.h"
#include "engine/read/keyspace.h"
#include "engine/store/index_keeper.h"
#include "engine/store_options.h"

namespace strata::engine {

// Serves Store::AfterCompactions, Store::PurgeIndex and the last step of
// Store::Shrink, by polling the work of the compactor and the index keeper.
//
// A merge drops an erased change only if the same merge sees the change that
// replaced it, and keeps a tombstone while a lower layer has the key. So a
// purge merges all layers that have a compacted revision at once.
class Eraser {
 public:
  using Done = std::function<void(Status)>;

  // All arguments except `files` must outlive this object.
  Eraser(Worker* worker, Keyspace* keyspace, MemtableFlusher* flusher,
         IndexKeeper* keeper, const IndexFileOptions& files);

  // Any thread.
  void AfterCompactions(const Done& done);
  void PurgeIndex(const Done& done);
  // If IndexFileOptions::converts is set, rewrites the index files whose copies
  // of values do not match the current size limit, and then calls `done`.
  void ConvertIndex(const Done& done);

  // Fails all pending requests, because the store is closed.
  void Close() REQUIRES(kWork);

 private:
  struct Request {
    Done done = nullptr;
    // The compaction to wait for. Unset in a request to purge the index.
    std::optional<Revision> compaction = std::nullopt;
    uint64_t sweep =
        0;  // it also waits for those of kept history up to this ID
    bool only_converts = false;  // the request comes from ConvertIndex
    Time began = {};
    Time moved_at = {};  // when it was last seen not to be held up

    enum class Phase { kBegin, kMerge, kRemove } phase = Phase::kBegin;
    int merges = 0;
    uint64_t output = 0;                  // the id of the merge's file
    std::vector<std::string> stale = {};  // the paths that must go
  };
  // Unset while the request is in progress.
  using Outcome = std::optional<Status>;

  void Add(Request request);
  void Post(Duration delay) REQUIRES(mutex_);
  void Step() REQUIRES(kWork);
  StatusOr<Revision> FinishedCompaction() const;
  Outcome PollCompaction(Revision at, Request* request) const;
  Outcome PollIndex(Request* request) REQUIRES(kWork);
  Status BeginMerge(Request* request) REQUIRES(kWork);
  Status CheckMerge(Request* request) REQUIRES(kWork);

  Worker* const worker_;
  Keyspace* const keyspace_;
  MemtableFlusher* const flusher_;
  IndexKeeper* const keeper_;
  Env* const env_;  // null: the index has no files
  const std::string directory_;
  const bool converts_;

  std::list<Request> running_ GUARDED_BY(kWork);

  Mutex mutex_;
  std::list<Request> added_ GUARDED_BY(mutex_);
  bool posted_ GUARDED_BY(mutex_) = false;
  bool closed_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::engine
