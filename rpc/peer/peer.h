#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "raft/shell/snapshot_send_options.h"
#include "raft/shell/transport.h"
#include "rpc/http/client.h"
#include "rpc/peer/greeter.h"
#include "rpc/peer/identity.h"
#include "rpc/peer/pipeline.h"
#include "rpc/peer/snapshot_sender.h"
#include "rpc/peer/stats.h"
#include "rpc/peer/stream_reader.h"
#include "rpc/peer/stream_writer.h"
#include "rpc/peer/urls.h"

namespace strata::rpc::peer {

// All connections to one other member. Thread-safe.
class Peer {
 public:
  struct Options {
    MemberId member = {};
    std::vector<std::string> urls = {};
    // The peer is not known as a member yet. Messages are sent to it, but its
    // streams are not dialed.
    bool stranger = false;
    HttpClient* client = nullptr;
    HttpClient* append_client = nullptr;  // for the stream of appends
    HttpClient* snapshot_client = nullptr;
    raft::SnapshotSendOptions snapshots = {};
    // Converts entries for this peer's release; may be null. It is shared with
    // the readers of the peer's streams, which may outlive the peer.
    std::shared_ptr<raft::EntryAdapter> adapter = nullptr;
    Logger* logger = nullptr;
    const Greeter* greeter = nullptr;
    std::function<PeerIdentity()> self = {};
    // Called on the thread of the stream's client. `appends` identifies the
    // stream.
    std::function<void(bool appends, std::vector<raft::Message>)> receive = {};
    // A message to the peer was lost. Any thread, not under a lock.
    std::function<void()> lost = {};
    // The peer was up, and now refuses connections at all addresses. Any
    // thread.
    std::function<void()> gone = {};
    std::function<void()> removed = {};  // this member was removed
  };
  // Starts dialing.
  explicit Peer(Options options);
  ~Peer() { Stop(); }

  // Records the member's release, from its X-Server-Version header. It decides
  // the form in which entries are sent.
  void SetRelease(std::string_view server_version);

  // Queues the message for the next Flush.
  void Send(const raft::Message& message);
  void SendSnapshot(raft::OutgoingSnapshot snapshot, LogProbe probe);
  void Flush();
  // Closes all connections, and stops sending and delivering. Blocks while a
  // snapshot transfer is aborted.
  void Stop();

  // Dials the missing streams now, instead of after their back-off.
  void Redial();

  // Serves a stream that the peer has dialed. `appends` identifies the stream.
  std::shared_ptr<HttpHandler> Attach(bool appends,
                                      const std::shared_ptr<HttpSink>& sink);

  // Tick drives keep-alives, probes and the activity check. Call it every
  // kTickPeriod.
  static constexpr Duration kTickPeriod = std::chrono::milliseconds(100);
  void Tick();

  // How long messages have flowed in both directions; nullopt if they do not.
  // If only one member can dial the other, it reads a stream and posts.
  std::optional<Duration> ActiveFor() const;
  // Whether a stream from the peer's URLs works.
  bool Reached() const {
    return messages_in_ != nullptr && messages_in_->working();
  }
  // The peer has made a request, and was admitted.
  void NoteCall() { called_at_ = options_.client->Now(); }
  MemberId member() const { return options_.member; }
  bool stranger() const { return options_.stranger; }
  std::vector<std::string> urls() const { return urls_->All(); }
  PeerStats stats() const;
  std::shared_ptr<PeerCounters> counters() const { return counters_; }

 private:
  // Makes the headers of a request; `to` as for RequestHeaders.
  std::function<Greeter::Headers()> HeaderSource(
      std::optional<MemberId> to = std::nullopt) const;
  std::shared_ptr<StreamReader> MakeReader(bool appends);
  std::shared_ptr<StreamWriter> MakeWriter(bool appends);
  // False: the message is dropped.
  bool Enqueue(const raft::Message& message);
  void Probe();
  bool Works() const;

  const Options options_;
  const std::shared_ptr<Urls> urls_;
  const std::shared_ptr<PeerCounters> counters_;
  const std::shared_ptr<StreamWriter> messages_out_;
  const std::shared_ptr<StreamWriter> appends_out_;
  const std::shared_ptr<Pipeline> pipeline_;
  // Used on their clients' threads, except for working().
  const std::shared_ptr<StreamReader> messages_in_;
  const std::shared_ptr<StreamReader> appends_in_;
  SnapshotSender snapshots_;
  std::atomic<bool> stopped_ = false;
  std::atomic<int64_t> active_since_ = 0;  // 0: not active
  std::atomic<Time> called_at_ = Time::min();
  // When the streams of both directions last worked, or both did not.
  std::atomic<Time> symmetric_at_ = options_.client->Now();
  int ticks_ = 0;  // used only by Tick
};

}  // namespace strata::rpc::peer
