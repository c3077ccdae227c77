#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "rpc/http/handler.h"
#include "rpc/net/rare_log.h"
#include "rpc/peer/identity.h"
#include "rpc/peer/peer.h"
#include "rpc/peer/receiver_gate.h"
#include "rpc/peer/snapshot_receiver.h"

namespace strata::rpc::peer {

// Serves other members' requests below /raft. Thread-safe.
class RaftRoutes {
 public:
  // The transport that owns the routes. Thread-safe.
  class Host {
   public:
    virtual ~Host() = default;
    // Nullopt: not known yet, or stopping.
    virtual std::optional<PeerIdentity> Self() const = 0;
    virtual std::shared_ptr<Peer> FindPeer(MemberId member) const = 0;
    // A sender that is not a known member has announced its URLs.
    virtual void MeetStranger(const Sender& sender) = 0;
    virtual void Deliver(std::vector<raft::Message> messages) = 0;
  };

  // Incoming snapshots are written on `disk`.
  RaftRoutes(Host* host, const ReceiverGate* gate, const Greeter* greeter,
             Loop* disk, Logger* logger)
      : host_(host),
        gate_(gate),
        greeter_(greeter),
        disk_(disk),
        logger_(logger),
        broken_(std::make_shared<BrokenSnapshots>(disk)) {}

  std::vector<HttpRoute> Routes();

 private:
  using Sink = std::shared_ptr<HttpSink>;
  using Handler = std::shared_ptr<HttpHandler>;

  Handler OpenStream(const HttpRequest& request, const Sink& sink);
  Handler OpenSnapshot(const HttpRequest& request, const Sink& sink);
  void ServeProgress(const HttpRequest& request, const HttpReply& reply);
  HttpResponse TakeMessage(const HttpRequest& request, std::string_view body);
  HttpResponse Probe(const HttpRequest& request);
  bool IsRemoved(MemberId member) const;
  // The caller may be a member that this one does not know yet.
  void Meet(const HttpRequest& request);
  // CheckRequest, with a log line for a refusal; then CheckCaller.
  std::optional<HttpResponse> Check(const PeerIdentity& self,
                                    const HttpRequest& request,
                                    std::string_view method);
  // The refusal of a caller that the handshake does not admit.
  std::optional<HttpResponse> CheckCaller(const PeerIdentity& self,
                                          const HttpRequest& request);
  HttpResponse Refusal(const PeerIdentity& self, const HttpRequest& request,
                       int status, std::string_view text) const;
  // `message` is a literal, with etcd's text because scripts wait for it.
  void Warn(std::string_view message, const PeerIdentity& self,
            const HttpRequest& request, LogLevel level = LogLevel::kWarn);

  Host* const host_;
  const ReceiverGate* const gate_;
  const Greeter* const greeter_;
  Loop* const disk_;
  Logger* const logger_;
  const std::shared_ptr<BrokenSnapshots> broken_;
  Mutex mutex_;
  std::map<std::string_view, RareLog> warnings_ GUARDED_BY(mutex_);
};

}  // namespace strata::rpc::peer
