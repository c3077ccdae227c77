#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "extras/archive/store/object_store.h"

namespace strata::archive {

// Fetches objects ahead of their use, in parallel and in bounded memory. Used
// by one thread. The destructor waits for the fetches in flight.
class Prefetcher {
 public:
  static constexpr uint64_t kMaxBytes = 64 << 20;

  // Holds at most `width` objects, each fetched on a thread of its own, which
  // starts when it is first needed. `store` must outlive this object.
  Prefetcher(ObjectStore* store, size_t width) : store_(store), width_(width) {}

  // Starts to fetch an object, unless that has begun. False if there is no
  // capacity left.
  bool Want(const ObjectInfo& object);
  // ObjectStore::Get, whether the object was wanted or not.
  StatusOr<std::string> Take(const std::string& name);
  // Waits for all requested objects, and drops them.
  void Clear();

 private:
  struct Fetch {
    uint64_t bytes = 0;
    std::optional<StatusOr<std::string>> result = std::nullopt;  // by mutex_
  };

  ObjectStore* const store_;
  const size_t width_;
  Mutex mutex_;
  CondVar fetched_;
  std::map<std::string, Fetch> fetches_;
  uint64_t bytes_ = 0;
  size_t started_ = 0;
  std::vector<std::unique_ptr<Loop>> threads_;  // last: they use the rest
};

}  // namespace strata::archive
