#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "raft/shell/snapshot_send_options.h"
#include "raft/shell/transport.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"
#include "rpc/net/node_loops.h"
#include "rpc/peer/identity.h"
#include "rpc/peer/stats.h"

namespace strata::rpc::peer {

// How far this member has logged and applied entries.
struct LogEnds {
  LogIndex logged;
  LogIndex applied;
};
using LogProbe = std::function<LogEnds()>;

// The transport between real members: etcd's peer protocol (format.md) over
// HTTP/1.1. It dials other members. Their requests arrive through Routes(),
// which the peer port must serve.
class PeerTransport : public raft::Transport {
 public:
  // `tls` is for members with https URLs, and outlives the transport; it may be
  // null if there are none. After delivering messages, stream readers run
  // `loops` inline: all run the node's loop, and append readers also the log's.
  // Without `new_adapter`, all peers get the entries as they are.
  static std::unique_ptr<PeerTransport> New(
      Logger* logger, TlsContext* tls = nullptr,
      const raft::SnapshotSendOptions& snapshots = {},
      const NodeLoops& loops = {},
      raft::EntryAdapter::Factory new_adapter = nullptr);

  // From now on the rate of snapshots adapts to the latency of writes
  // (snapshot_rate.h), in place of the fixed one. `probe` is called often, on
  // any thread, until Stop; it must not block.
  virtual void AdaptSnapshotRate(LogProbe probe) = 0;

  // Sets this member's identity. Until then nothing is sent, and requests get
  // 503. Any thread, once.
  virtual void Identify(const PeerIdentity& self) = 0;
  // As it was given to Identify; nothing before that. Any thread.
  virtual std::optional<PeerIdentity> Self() const = 0;

  // The paths below /raft. They must not be used after the transport is
  // destroyed.
  virtual std::vector<HttpRoute> Routes() = 0;

  // How long the member has been active; nullopt if it is not.
  virtual std::optional<Duration> ActiveFor(MemberId member) const = 0;
  virtual std::vector<PeerStats> Stats() const = 0;
  // Empty: not known.
  virtual std::vector<std::string> UrlsOf(MemberId member) const = 0;
  // For other requests to members.
  virtual HttpClient* client() = 0;
};

}  // namespace strata::rpc::peer
