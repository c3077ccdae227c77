#include "extras/archive/store/testing/memory_store.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string_view>

#include "extras/archive/store/names.h"

namespace strata::archive {

class MemoryBucket::Store : public ObjectStore {
 public:
  using Objects = std::map<std::string, std::string>;

  explicit Store(MemoryBucket* bucket) : bucket_(bucket) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObject(name, bytes.size()));
    return Run(StoreCall::kPut, name, [&](Objects& objects) {
      if (bucket_->write_once_ && objects.contains(name)) return Retained();
      if (!Fits(objects, bytes.size())) return ResourceExhaustedError("full");
      objects[name] = bytes;
      return Status::Ok();
    });
  }

  StatusOr<std::string> Get(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    std::string bytes;
    RETURN_IF_ERROR(Run(StoreCall::kGet, name, [&](Objects& objects) {
      if (!objects.contains(name)) return NotFoundError("no such object");
      bytes = objects[name];
      return Status::Ok();
    }));
    return bytes;
  }

  StatusOr<std::vector<ObjectInfo>> List(const std::string& folder,
                                         const std::string& after,
                                         size_t limit) override {
    RETURN_IF_ERROR(CheckFolder(folder));
    std::vector<ObjectInfo> found;
    RETURN_IF_ERROR(Run(StoreCall::kList, folder, [&](Objects& objects) {
      for (auto it = objects.upper_bound(std::max(folder, after));
           it != objects.end() && it->first.starts_with(folder) &&
           found.size() < limit;
           ++it) {
        found.push_back({it->first, it->second.size()});
      }
      return Status::Ok();
    }));
    return found;
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    return Run(StoreCall::kDelete, name, [&](Objects& objects) {
      if (bucket_->write_once_) return Retained();
      objects.erase(name);
      return Status::Ok();
    });
  }

  void Cancel() override {
    const MutexLock lock(&bucket_->mutex_);
    canceled_ = true;
    bucket_->wake_.NotifyAll();
  }

  std::string UrlOf(std::string_view name) const override {
    return "memory:///" + std::string(name);
  }

 private:
  static Status Retained() {
    return Status(Code::kPermissionDenied, "the object is retained");
  }

  bool Fits(const Objects& objects, uint64_t bytes) const {
    if (bucket_->capacity_ == UINT64_MAX) return true;
    for (const auto& object : objects) bytes += object.second.size();
    return bytes <= bucket_->capacity_;
  }

  template <typename Effect>
  Status Run(StoreCall call, const std::string& name, const Effect& effect) {
    const MutexLock lock(&bucket_->mutex_);
    ++bucket_->calls_[call];
    ++bucket_->calls_[StoreCall::kAny];
    StoreFault fault = TakeFault(call, name);
    const uint64_t clears = bucket_->clears_;
    // In slices, so that Duration::max() does not overflow a deadline.
    for (Duration left = fault.delay;
         left > Duration::zero() && !canceled_ && clears == bucket_->clears_;) {
      const Duration slice = std::min<Duration>(left, std::chrono::hours(1));
      if (!bucket_->wake_.WaitFor(&bucket_->mutex_, slice)) left -= slice;
    }
    if (canceled_) return Status(Code::kCanceled, UrlOf(name) + ": canceled");
    if (clears != bucket_->clears_) fault.status = Status::Ok();
    if (fault.status.ok()) {
      return effect(bucket_->objects_).WithContext(UrlOf(name));
    }
    if (fault.response_lost) effect(bucket_->objects_).IgnoreError();
    return fault.status.WithContext(UrlOf(name));
  }

  StoreFault TakeFault(StoreCall call, const std::string& name)
      REQUIRES(bucket_->mutex_) {
    for (StoreFault& fault : bucket_->faults_) {
      if ((fault.call != StoreCall::kAny && fault.call != call) ||
          name.find(fault.name_part) == name.npos || fault.count == 0) {
        continue;
      }
      if (fault.skip == 0) {
        --fault.count;
        return fault;
      }
      --fault.skip;
    }
    return {.status = Status::Ok()};
  }

  MemoryBucket* const bucket_;
  std::atomic<bool> canceled_ = false;
};

std::unique_ptr<ObjectStore> MemoryBucket::NewStore() {
  return std::make_unique<Store>(this);
}

void MemoryBucket::Inject(const StoreFault& fault) {
  const MutexLock lock(&mutex_);
  faults_.push_back(fault);
}

void MemoryBucket::ClearFaults() {
  const MutexLock lock(&mutex_);
  faults_.clear();
  ++clears_;
  wake_.NotifyAll();
}

uint64_t MemoryBucket::calls(StoreCall call) const {
  const MutexLock lock(&mutex_);
  const auto found = calls_.find(call);
  return found == calls_.end() ? 0 : found->second;
}

std::map<std::string, std::string> MemoryBucket::objects() const {
  const MutexLock lock(&mutex_);
  return objects_;
}

}  // namespace strata::archive
