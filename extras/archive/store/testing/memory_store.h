#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "extras/archive/store/object_store.h"
#include "strata/types.h"

namespace strata::archive {

enum class StoreCall { kAny, kPut, kGet, kList, kDelete };

// A failure to inject. The default is an outage of everything.
struct StoreFault {
  StoreCall call = StoreCall::kAny;
  std::string name_part = {};   // substring of the name or folder to match
  uint64_t skip = 0;            // matching calls that succeed first
  uint64_t count = UINT64_MAX;  // matching calls that are then affected
  // The call first blocks this long, or until ClearFaults or Cancel.
  Duration delay = {};
  // The call's result; OK for a call that is only slow.
  Status status = UnavailableError("injected outage");
  // The call takes effect although it fails.
  bool response_lost = false;
};

// Objects in memory, with injected outages, delays and lost responses. It must
// outlive its stores. Thread-safe.
class MemoryBucket {
 public:
  // A view of the objects with its own Cancel, as each process would have.
  std::unique_ptr<ObjectStore> NewStore();

  // Each call takes the first fault that matches it.
  void Inject(const StoreFault& fault);
  // Also ends the delays in progress; those calls then succeed.
  void ClearFaults();
  // From now on, refuses to overwrite and to delete.
  void MakeWriteOnce() { write_once_ = true; }
  // Refuses a Put that would take the objects beyond this size.
  void SetCapacity(uint64_t bytes) { capacity_ = bytes; }

  // Calls so far, including those that failed or are still delayed.
  uint64_t calls(StoreCall call = StoreCall::kAny) const;
  // A copy of all objects, by name.
  std::map<std::string, std::string> objects() const;

 private:
  class Store;

  std::atomic<bool> write_once_ = false;
  std::atomic<uint64_t> capacity_ = UINT64_MAX;
  mutable Mutex mutex_;
  CondVar wake_;
  std::map<std::string, std::string> objects_ GUARDED_BY(mutex_);
  std::vector<StoreFault> faults_ GUARDED_BY(mutex_);
  uint64_t clears_ GUARDED_BY(mutex_) = 0;
  std::map<StoreCall, uint64_t> calls_ GUARDED_BY(mutex_);
};

}  // namespace strata::archive
