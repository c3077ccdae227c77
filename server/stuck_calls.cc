#include "server/stuck_calls.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "node/common/errors.h"
#include "node/proto/rpc.pb.h"
#include "server/status_errors.h"

namespace strata::server {
namespace {

bool SendsClientsAway(const StallWatch& stalls, const node::Node& node) {
  return stalls.stuck() && node.membership().members.size() > 1;
}

bool IsSerializableRange(std::string_view bytes) {
  etcdserverpb::RangeRequest request;
  return rpc::ParseRequest(bytes, &request).ok() && request.serializable();
}

// The error that ends a watch on a stuck member. It is not "no leader", because
// etcd's client gives up a watch after that error, but resumes it after this
// one.
Status StuckWatchError(const StallWatch& stalls) {
  return UnavailableError(
      Format("etcdserver: this member is stuck: {}", stalls.Check().message()));
}

// The open streams of the Watch method. Thread-safe.
class OpenWatches {
 public:
  void Add(const std::shared_ptr<rpc::StreamSink>& sink) {
    const MutexLock lock(&mutex_);
    if (sinks_.size() >= prune_at_) {
      std::erase_if(sinks_, [](const auto& each) { return each.expired(); });
      prune_at_ = 2 * sinks_.size() + 1;
    }
    sinks_.push_back(sink);
  }

  void FinishAll(const Status& status) {
    MutexLock lock(&mutex_);
    const auto sinks = std::exchange(sinks_, {});
    lock.Unlock();
    for (const auto& each : sinks) {
      if (const auto sink = each.lock()) sink->Finish(status);
    }
  }

 private:
  Mutex mutex_;
  std::vector<std::weak_ptr<rpc::StreamSink>> sinks_ GUARDED_BY(mutex_);
  size_t prune_at_ GUARDED_BY(mutex_) = 0;
};

void CheckWatchesLater(const StallWatch* stalls, const node::Node* node,
                       Loop* timer, std::shared_ptr<OpenWatches> watches) {
  timer->After(StallWatch::kInterval, [=, watches = std::move(watches)] {
    if (SendsClientsAway(*stalls, *node)) {
      watches->FinishAll(StuckWatchError(*stalls));
    }
    CheckWatchesLater(stalls, node, timer, watches);
  });
}

}  // namespace

void RefuseCallsWhileStuck(const StallWatch* stalls, const node::Node* node,
                           std::vector<rpc::UnaryMethod>* methods) {
  AddStatusError([stalls] { return std::string(stalls->Check().message()); },
                 methods);
  for (rpc::UnaryMethod& method : *methods) {
    const bool is_range = method.path == "/etcdserverpb.KV/Range";
    if (!is_range && !method.through_log) continue;
    method.call = [stalls, node, is_range, call = std::move(method.call)](
                      const node::Credentials& credentials,
                      std::string_view request, google::protobuf::Arena* arena,
                      rpc::Reply reply) {
      if (SendsClientsAway(*stalls, *node) &&
          !(is_range && IsSerializableRange(request))) {
        return reply(errors::NoLeader());
      }
      call(credentials, request, arena, std::move(reply));
    };
  }
}

void EndWatchesWhileStuck(const StallWatch* stalls, const node::Node* node,
                          Loop* timer,
                          std::vector<rpc::StreamMethod>* streams) {
  const auto watches = std::make_shared<OpenWatches>();
  CheckWatchesLater(stalls, node, timer, watches);
  for (rpc::StreamMethod& stream : *streams) {
    if (stream.path != "/etcdserverpb.Watch/Watch") continue;
    stream.open = [stalls, node, watches, begin = std::move(stream.open)](
                      std::shared_ptr<rpc::StreamSink> sink) {
      if (SendsClientsAway(*stalls, *node)) {
        return rpc::RefuseCall(StuckWatchError(*stalls), sink.get());
      }
      watches->Add(sink);
      return begin(std::move(sink));
    };
  }
}

}  // namespace strata::server
