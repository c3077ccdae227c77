#pragma once

#include <utility>
#include <vector>

#include "base/mutex.h"
#include "raft/shell/transport.h"

namespace strata::rpc::peer {

// Guards access to the receiver. After Shut, no call is running or will start.
// Thread-safe; not from within a call to the receiver.
class ReceiverGate {
 public:
  void Open(raft::Receiver* receiver) {
    const SharedMutex::Exclusive lock(&mutex_);
    receiver_ = receiver;
  }
  void Shut() {
    const SharedMutex::Exclusive lock(&mutex_);
    receiver_ = nullptr;
  }

  // `use(receiver)`, or `otherwise` if the gate is shut.
  template <typename Use, typename Result>
  Result With(Use use, Result otherwise) const {
    const SharedMutex::Shared lock(&mutex_);
    if (receiver_ == nullptr) return otherwise;
    return use(receiver_);
  }
  template <typename Use>
  void With(Use use) const {
    const SharedMutex::Shared lock(&mutex_);
    if (receiver_ != nullptr) use(receiver_);
  }

 private:
  mutable SharedMutex mutex_;
  raft::Receiver* receiver_ GUARDED_BY(mutex_) = nullptr;
};

}  // namespace strata::rpc::peer
