#pragma once

#include <memory>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// The streams that require a leader, so that they can be ended when it is lost.
// Thread-safe.
class LeaderStreams {
 public:
  void Add(const std::shared_ptr<StreamSink>& stream) {
    const MutexLock lock(&mutex_);
    std::erase_if(streams_, [](const auto& each) { return each.expired(); });
    streams_.push_back(stream);
  }
  void Finish(const Status& status) {
    std::vector<std::weak_ptr<StreamSink>> streams;
    {
      const MutexLock lock(&mutex_);
      streams.swap(streams_);
    }
    for (const auto& each : streams) {
      if (const auto stream = each.lock()) stream->Finish(status);
    }
  }

 private:
  Mutex mutex_;
  std::vector<std::weak_ptr<StreamSink>> streams_ GUARDED_BY(mutex_);
};

}  // namespace strata::rpc
