#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "extras/proxy/watch/upstream.h"
#include "extras/proxy/watch/watch_proxy.h"
#include "extras/proxy/watch/watcher.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

// One client's watch stream. The transport's callbacks are posted to the
// channel's thread, which owns the state.
class WatchCall : public rpc::StreamHandler,
                  public WatcherOwner,
                  public std::enable_shared_from_this<WatchCall> {
 public:
  WatchCall(WatchProxy* proxy, std::shared_ptr<rpc::StreamSink> sink);

  // StreamHandler
  bool OnMessage(std::string_view bytes) override;
  void OnWritable() override;
  // As in etcd, events continue after the client half-closes the stream.
  void OnReadsDone() override {}
  void OnDone() override;

  // WatcherOwner
  void OnCreated(Watcher* watcher) override;
  void OnRefused(Watcher* watcher,
                 const etcdserverpb::WatchResponse& answer) override;
  void OnReady(Watcher* watcher) override;
  void OnProgress(const etcdserverpb::ResponseHeader& header) override;
  void OnNoLeader() override;
  void OnLost(const Status& why) override;

 private:
  // A create request. Responses are sent in the order of the requests.
  struct Creation {
    int64_t id = 0;
    etcdserverpb::ResponseHeader header = {};  // when it came in
    std::optional<etcdserverpb::WatchResponse> answer = {};
  };

  void Handle(const std::string& bytes);
  void Create(const etcdserverpb::WatchCreateRequest& request);
  void Entered(int64_t id,
               const StatusOr<etcdserverpb::ResponseHeader>& header);
  void Cancel(int64_t id);
  void RequestProgress();
  void Close();

  // Returns nullopt if the client already uses that ID.
  std::optional<int64_t> ChooseId(int64_t wanted);
  Creation* FindCreation(int64_t id);
  void AnswerCreations();
  void Say(const etcdserverpb::WatchResponse& response);
  void ReadMoreIfBelowLimit();
  void Remove(Watcher* watcher);

  // Schedules a call of Write.
  void WriteSoon();
  // Sends pending responses while the stream is writable.
  void Write();
  void WriteEvents(Watcher* watcher);
  void WriteEnd(Watcher* watcher, etcdserverpb::WatchResponse end);
  void WriteProgress();
  void Post(void (WatchCall::*function)());

  WatchProxy* const proxy_;
  const std::shared_ptr<rpc::StreamSink> sink_;

  // Bound to the channel's thread.
  bool over_ = false;
  bool paused_ = false;   // nothing is read from the client
  bool writing_ = false;  // Write is scheduled
  std::shared_ptr<Upstream> upstream_;
  int64_t next_id_ = 0;
  std::deque<Creation> creations_;
  std::map<int64_t, std::unique_ptr<Watcher>> watchers_;
  std::deque<std::string> answers_;  // sent before any event
  std::deque<Watcher*> ready_;
  std::optional<etcdserverpb::ResponseHeader> progress_;  // not yet sent
  etcdserverpb::ResponseHeader header_;                   // the last received
};

}  // namespace strata::proxy
