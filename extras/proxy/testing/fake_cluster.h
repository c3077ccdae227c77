#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/proto/rpc.pb.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

// An in-memory cluster with a history and etcd's watch semantics. Bound to
// `loop`.
class FakeCluster : public client::Channel {
 public:
  explicit FakeCluster(Loop* loop) : loop_(loop) {}
  ~FakeCluster() override;

  // One revision, with a put of each key; no value: a delete.
  void Write(const std::vector<std::string>& keys, const std::string& value);
  void Compact(int64_t revision);
  // Ends all streams, as the failure of a member does.
  void Break(const Status& status);
  // Rejects later requests that carry `token`.
  void Refuse(const std::string& token,
              const std::string& reason = "etcdserver: invalid auth token") {
    refused_[token] = reason;
  }

  int64_t revision() const { return revision_; }
  const std::vector<mvccpb::Event>& history() const { return history_; }
  size_t watchers() const;
  size_t streams() const { return streams_.size(); }
  uint64_t calls() const { return calls_; }

  // Channel
  void Call(std::string_view method, std::string request,
            const client::CallSettings& settings, Done done) override;
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallSettings& settings,
      std::shared_ptr<client::StreamReader> reader) override;
  std::vector<std::string> endpoints() const override { return {"fake:1"}; }
  Status SetEndpoints(const std::vector<std::string>&) override {
    return Status::Ok();
  }
  bool DropToken() override { return false; }
  void Shutdown() override {}
  Loop* loop() override { return loop_; }

 private:
  class Stream;

  etcdserverpb::ResponseHeader Header() const;

  Loop* const loop_;
  int64_t revision_ = 1;
  int64_t compacted_ = 0;
  std::vector<mvccpb::Event> history_;
  std::set<Stream*> streams_;
  std::map<std::string, std::string> refused_;  // reasons, by token
  uint64_t calls_ = 0;
};

}  // namespace strata::proxy
