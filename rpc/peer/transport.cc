#include "rpc/peer/transport.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/bytes.h"
#include "base/loop/run_and_wait.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "rpc/peer/peer.h"
#include "rpc/peer/raft_routes.h"
#include "rpc/peer/receiver_gate.h"

namespace strata::rpc::peer {
namespace {

// The limit on callers that are not known members.
constexpr size_t kMaxStrangers = 16;

class HttpTransport : public PeerTransport, private RaftRoutes::Host {
 public:
  HttpTransport(Logger* logger, TlsContext* tls,
                const raft::SnapshotSendOptions& snapshots,
                const NodeLoops& loops, raft::EntryAdapter::Factory new_adapter)
      : logger_(logger),
        snapshots_(snapshots),
        loops_(loops),
        new_adapter_(new_adapter),
        client_(HttpClient::New("peers", tls)),
        append_client_(HttpClient::New("appends", tls)),
        snapshot_client_(
            HttpClient::New("snapshots", tls, ThreadPriority::kLow)),
        disk_(NewThreadedLoop("snapshot-in", ThreadPriority::kLow)),
        routes_(this, &gate_, &greeter_, disk_.get(), logger) {}
  ~HttpTransport() override { Stop(); }

  void SetHandshake(raft::Handshake* handshake) override {
    greeter_.Set(handshake);
  }
  void Start(raft::Receiver* receiver) override {
    gate_.Open(receiver);
    client_->After(Peer::kTickPeriod, [this] { Tick(); });
  }
  void Stop() override;
  void AdaptSnapshotRate(LogProbe probe) override {
    const SharedMutex::Exclusive lock(&mutex_);
    probe_ = std::move(probe);
  }
  void Identify(const PeerIdentity& self) override;
  std::optional<PeerIdentity> Self() const override;
  void Send(std::vector<raft::Message> messages) override;
  void SendSnapshot(raft::OutgoingSnapshot snapshot) override;
  void SetPeer(MemberId member, std::vector<std::string> urls) override;
  void RemovePeer(MemberId member) override;
  bool Active(MemberId member) const override {
    return ActiveFor(member).has_value();
  }
  bool Reaches(MemberId member) const override {
    const auto peer = FindPeer(member);
    return peer != nullptr && peer->Reached();
  }
  std::optional<Duration> ActiveFor(MemberId member) const override {
    const auto peer = FindPeer(member);
    return peer == nullptr ? std::nullopt : peer->ActiveFor();
  }
  std::vector<std::string> UrlsOf(MemberId member) const override {
    const auto peer = FindPeer(member);
    return peer == nullptr ? std::vector<std::string>() : peer->urls();
  }
  std::vector<PeerStats> Stats() const override;
  std::vector<HttpRoute> Routes() override { return routes_.Routes(); }
  HttpClient* client() override { return client_.get(); }

 private:
  using Peers = std::map<MemberId, std::shared_ptr<Peer>>;

  // RaftRoutes::Host, with Self:
  std::shared_ptr<Peer> FindPeer(MemberId member) const override;
  void MeetStranger(const Sender& sender) override;
  void Deliver(std::vector<raft::Message> messages) override;

  std::shared_ptr<Peer> MakePeer(MemberId member, std::vector<std::string> urls,
                                 bool stranger) REQUIRES(mutex_);
  // Delivers a stream's messages, on its reader's thread.
  void DeliverAndRun(bool appends, std::vector<raft::Message> messages);
  void Tick();

  Logger* const logger_;
  const raft::SnapshotSendOptions snapshots_;
  const NodeLoops loops_;
  const raft::EntryAdapter::Factory new_adapter_;  // may be null
  ReceiverGate gate_;
  Greeter greeter_;
  const std::unique_ptr<HttpClient> client_;
  // Its thread may wait for the disk, so it carries no heartbeats.
  const std::unique_ptr<HttpClient> append_client_;
  const std::unique_ptr<HttpClient> snapshot_client_;
  const std::unique_ptr<Loop> disk_;
  RaftRoutes routes_;

  mutable SharedMutex mutex_;
  std::optional<PeerIdentity> self_ GUARDED_BY(mutex_);
  LogProbe probe_ GUARDED_BY(mutex_);
  // Peers that were set before Identify.
  std::map<MemberId, std::vector<std::string>> unmade_ GUARDED_BY(mutex_);
  Peers peers_ GUARDED_BY(mutex_);
  size_t strangers_ GUARDED_BY(mutex_) = 0;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

std::shared_ptr<Peer> HttpTransport::MakePeer(MemberId member,
                                              std::vector<std::string> urls,
                                              bool stranger) {
  if (!stranger) {
    logger_->Info("added remote peer",
                  {{"remote-peer-id", HexId(member.value())},
                   {"remote-peer-urls", Join(urls, ",")}});
  }
  return std::make_shared<Peer>(Peer::Options{
      .member = member,
      .urls = std::move(urls),
      .stranger = stranger,
      .client = client_.get(),
      .append_client = append_client_.get(),
      .snapshot_client = snapshot_client_.get(),
      .snapshots = snapshots_,
      .adapter = new_adapter_ == nullptr ? nullptr : new_adapter_(),
      .logger = logger_,
      .greeter = &greeter_,
      // Copied, as it does not change.
      .self = [self = *self_] { return self; },
      .receive =
          [this](bool appends, std::vector<raft::Message> messages) {
            DeliverAndRun(appends, std::move(messages));
          },
      .lost =
          [this, member] {
            gate_.With([member](raft::Receiver* receiver) {
              receiver->Unreachable(member);
            });
          },
      .gone =
          [this, member] {
            gate_.With(
                [member](raft::Receiver* receiver) { receiver->Gone(member); });
          },
      .removed =
          [this] {
            gate_.With(
                [](raft::Receiver* receiver) { receiver->RemovedHere(); });
          }});
}

void HttpTransport::Identify(const PeerIdentity& self) {
  const SharedMutex::Exclusive lock(&mutex_);
  self_ = self;
  for (auto& [member, urls] : std::exchange(unmade_, {})) {
    if (member == self.member) continue;
    peers_[member] = MakePeer(member, std::move(urls), false);
  }
}

std::optional<PeerIdentity> HttpTransport::Self() const {
  const SharedMutex::Shared lock(&mutex_);
  return stopped_ ? std::nullopt : self_;
}

std::shared_ptr<Peer> HttpTransport::FindPeer(MemberId member) const {
  const SharedMutex::Shared lock(&mutex_);
  const auto found = peers_.find(member);
  return found == peers_.end() ? nullptr : found->second;
}

void HttpTransport::MeetStranger(const Sender& sender) {
  const SharedMutex::Exclusive lock(&mutex_);
  if (stopped_ || strangers_ >= kMaxStrangers ||
      sender.member == self_->member || peers_.contains(sender.member)) {
    return;
  }
  ++strangers_;
  peers_[sender.member] = MakePeer(sender.member, sender.urls, true);
}

void HttpTransport::Deliver(std::vector<raft::Message> messages) {
  const auto self = Self();
  if (!self.has_value()) return;
  std::vector<MemberId> dropped;
  gate_.With([&](raft::Receiver* receiver) {
    for (raft::Message& message : messages) {
      // A snapshot without its database is useless.
      if (message.to != self->member ||
          message.type == raft::MessageType::kSnapshot) {
        continue;
      }
      const MemberId from = message.from;
      if (!receiver->Receive(std::move(message))) dropped.push_back(from);
    }
  });
  for (const MemberId from : dropped) {
    if (const auto peer = FindPeer(from)) {
      ++peer->counters()->received_failures;
    }
  }
}

void HttpTransport::DeliverAndRun(bool appends,
                                  std::vector<raft::Message> messages) {
  const auto deliver = [&] { Deliver(std::move(messages)); };
  appends ? loops_.RunNodeAndLog(deliver) : loops_.RunNode(deliver);
}

void HttpTransport::Send(std::vector<raft::Message> messages) {
  std::vector<std::shared_ptr<Peer>> touched;
  for (const raft::Message& message : messages) {
    auto peer = std::find_if(touched.begin(), touched.end(), [&](auto& p) {
      return p->member() == message.to;
    });
    if (peer == touched.end()) {
      auto found = FindPeer(message.to);
      if (found == nullptr) continue;
      peer = touched.insert(touched.end(), std::move(found));
    }
    (*peer)->Send(message);
  }
  for (const auto& peer : touched) peer->Flush();
}

void HttpTransport::SendSnapshot(raft::OutgoingSnapshot snapshot) {
  const auto peer = FindPeer(snapshot.message.to);
  if (peer == nullptr) return snapshot.done(false);
  LogProbe probe;
  {
    const SharedMutex::Shared lock(&mutex_);
    probe = probe_;
  }
  peer->SendSnapshot(std::move(snapshot), std::move(probe));
}

void HttpTransport::SetPeer(MemberId member, std::vector<std::string> urls) {
  std::shared_ptr<Peer> old;
  const SharedMutex::Exclusive lock(&mutex_);
  if (stopped_) return;
  if (!self_.has_value()) {
    unmade_[member] = std::move(urls);
    return;
  }
  if (member == self_->member) return;
  std::shared_ptr<Peer>& peer = peers_[member];
  if (peer != nullptr && peer->stranger()) --strangers_;
  if (peer != nullptr && !peer->stranger() && peer->urls() == urls) return;
  old = std::move(peer);
  peer = MakePeer(member, std::move(urls), false);
  // Its connections are closed where blocking does no harm.
  if (old != nullptr) disk_->Post([old] { old->Stop(); });
}

void HttpTransport::RemovePeer(MemberId member) {
  const SharedMutex::Exclusive lock(&mutex_);
  unmade_.erase(member);
  const auto found = peers_.find(member);
  if (stopped_ || found == peers_.end()) return;
  if (found->second->stranger()) --strangers_;
  disk_->Post([old = found->second] { old->Stop(); });
  peers_.erase(found);
  logger_->Info("removed remote peer",
                {{"removed-remote-peer-id", HexId(member.value())}});
}

std::vector<PeerStats> HttpTransport::Stats() const {
  std::vector<PeerStats> stats;
  const SharedMutex::Shared lock(&mutex_);
  for (const auto& [member, peer] : peers_) {
    if (!peer->stranger()) stats.push_back(peer->stats());
  }
  return stats;
}

void HttpTransport::Tick() {
  Peers peers;
  {
    const SharedMutex::Shared lock(&mutex_);
    peers = peers_;
  }
  for (const auto& [member, peer] : peers) peer->Tick();
  client_->After(Peer::kTickPeriod, [this] { Tick(); });
}

void HttpTransport::Stop() {
  Peers peers;
  {
    const SharedMutex::Exclusive lock(&mutex_);
    if (std::exchange(stopped_, true)) return;
    peers = std::exchange(peers_, {});
  }
  gate_.Shut();
  for (const auto& [member, peer] : peers) peer->Stop();
  // Wait for the removed peers, which are stopped on that loop.
  RunAndWait(disk_.get(), [] {});
  client_->Stop();
  append_client_->Stop();
  snapshot_client_->Stop();
}

}  // namespace

std::unique_ptr<PeerTransport> PeerTransport::New(
    Logger* logger, TlsContext* tls, const raft::SnapshotSendOptions& snapshots,
    const NodeLoops& loops, raft::EntryAdapter::Factory new_adapter) {
  return std::make_unique<HttpTransport>(logger, tls, snapshots, loops,
                                         new_adapter);
}

}  // namespace strata::rpc::peer
