#pragma once

#include <atomic>
#include <memory>

#include "node/proto/raft_internal.pb.h"

namespace strata::embed {

// A request message for one write. It may still hold an earlier request, whose
// memory is reused when it is overwritten: allocating a message's parts takes
// about as long as applying it.
class ReusedRequest {
 public:
  // Keeps one message between writes of one kind. Thread-safe.
  class Slot {
   public:
    ~Slot() { delete kept_.load(); }

   private:
    friend class ReusedRequest;
    std::atomic<etcdserverpb::InternalRaftRequest*> kept_ = nullptr;
  };

  explicit ReusedRequest(Slot* slot)
      : slot_(slot), request_(slot->kept_.exchange(nullptr)) {
    if (request_ == nullptr) {
      request_ = std::make_unique<etcdserverpb::InternalRaftRequest>();
    }
  }

  etcdserverpb::InternalRaftRequest* get() const { return request_.get(); }
  etcdserverpb::InternalRaftRequest* operator->() const { return get(); }

  // Returns the message to the slot, unless it is large.
  // REQUIRES: it has been proposed, so that its size is known
  void Keep() {
    if (request_->GetCachedSize() > kKeptBytesMax ||
        request_->txn().success_size() > kKeptOpsMax) {
      return;
    }
    request_.reset(slot_->kept_.exchange(request_.release()));
  }

 private:
  static constexpr int kKeptBytesMax = 64 << 10;
  static constexpr int kKeptOpsMax = 256;

  Slot* const slot_;
  std::unique_ptr<etcdserverpb::InternalRaftRequest> request_;
};

}  // namespace strata::embed
