#include "tests/correctness/sim/url_network.h"

#include <chrono>
#include <utility>
#include <vector>

#include "node/common/errors.h"

namespace strata::sim {

class UrlTransport final : public raft::Transport {
 public:
  UrlTransport(UrlNetwork* network, std::string url)
      : network_(network), url_(std::move(url)) {
    network_->ports_[url_] = this;
  }
  ~UrlTransport() override { network_->ports_.erase(url_); }

  void SetHandshake(raft::Handshake* handshake) override {
    handshake_ = handshake;
  }
  void Start(raft::Receiver* receiver) override {
    receiver_ = receiver;
    DialMissing();
  }
  void Stop() override { receiver_ = nullptr; }
  void Send(std::vector<raft::Message> messages) override {
    for (raft::Message& message : messages) {
      network_->Later(
          life_, [this, message = std::move(message)] { Deliver(message); });
    }
  }
  void SendSnapshot(raft::OutgoingSnapshot snapshot) override {
    std::string database;
    const Status written = snapshot.write_database([&](std::string_view piece) {
      database.append(piece);
      return Status::Ok();
    });
    network_->Later(life_, [this, written, database, message = snapshot.message,
                            done = snapshot.done] {
      done(written.ok() && DeliverSnapshot(message, database).ok());
    });
  }
  void SetPeer(MemberId member, std::vector<std::string> urls) override {
    Peer& peer = peers_[member];
    if (peer.stranger || peer.url != urls.front()) peer = {.url = urls.front()};
  }
  void RemovePeer(MemberId member) override { peers_.erase(member); }
  bool Active(MemberId member) const override {
    const UrlTransport* const reader = ReaderOf(member);
    if (reader != nullptr) return Reads(member) || reader != At(member);
    return Reads(member) && At(member)->At(id()) != this;
  }
  bool Reaches(MemberId member) const override { return Reads(member); }

 private:
  friend class UrlNetwork;
  friend class UrlLeaderClient;

  struct Peer {
    std::string url = {};
    bool stranger = false;  // has called, but is not known as a member
    std::weak_ptr<UrlTransport*> reader = {};  // dialed the stream for it
  };

  MemberId id() const { return node_->member_id(); }

  // The process of this cluster id at the URL of `member`, or null.
  UrlTransport* At(MemberId member) const {
    const auto peer = peers_.find(member);
    if (peer == peers_.end() || network_->hidden_.contains(peer->second.url))
      return nullptr;
    UrlTransport* const other = network_->Reach(url_, peer->second.url);
    return other != nullptr && other->node_->cluster_id() == node_->cluster_id()
               ? other
               : nullptr;
  }

  UrlTransport* ReaderOf(MemberId member) const {
    const auto peer = peers_.find(member);
    const auto reader =
        peer == peers_.end() ? nullptr : peer->second.reader.lock();
    if (reader == nullptr || (*reader)->handshake_->Refuses(id()))
      return nullptr;
    return network_->Reach(url_, (*reader)->url_);
  }

  bool Reads(MemberId member) const {
    const UrlTransport* const other = At(member);
    return other != nullptr && other->ReaderOf(id()) == this;
  }

  bool Admits(const UrlTransport& caller, MemberId to) {
    if (!handshake_->Called(caller.id(), caller.handshake_->Greet(to)).ok())
      return false;
    peers_.try_emplace(caller.id(), Peer{.url = caller.url_, .stranger = true});
    return receiver_ != nullptr;
  }

  void DialMissing() {
    for (const auto& [member, peer] : peers_) {
      UrlTransport* const other = peer.stranger ? nullptr : At(member);
      if (other == nullptr) continue;
      if (!Reads(member)) {
        Dial(member, other);
      } else if (other->At(id()) != this) {
        other->Admits(*this, member);  // a probe
      }
    }
    network_->loop_->After(
        std::chrono::milliseconds(network_->random_.Between(20, 300)),
        [this, life = std::weak_ptr(life_)] {
          if (!life.expired()) DialMissing();
        });
  }

  void Dial(MemberId member, UrlTransport* other) {
    const bool admitted = other->Admits(*this, member);
    if (!handshake_->Dialed(member, other->handshake_->Greet(id())).ok() ||
        !admitted)
      return;
    if (other->receiver_->IsRemoved(id())) return receiver_->RemovedHere();
    Peer& self = other->peers_.at(id());
    if (!self.stranger && other->id() == member) self.reader = life_;
  }

  UrlTransport* Post(MemberId to) {
    UrlTransport* const other = At(to);
    return other != nullptr && other->Admits(*this, to) && other->id() == to
               ? other
               : nullptr;
  }

  void Deliver(const raft::Message& message) {
    UrlTransport* other = ReaderOf(message.to);
    if (other == nullptr) other = Post(message.to);
    if (other == nullptr) return receiver_->Unreachable(message.to);
    network_->observer_(node_, other->node_, message);
    other->receiver_->Receive(message);
  }

  Status DeliverSnapshot(const raft::Message& message,
                         const std::string& database) {
    UrlTransport* const other = Post(message.to);
    if (other == nullptr) return errors::TimedOut();
    network_->observer_(node_, other->node_, message);
    ASSIGN_OR_RETURN(const auto incoming,
                     other->receiver_->ReceiveSnapshot(message));
    RETURN_IF_ERROR(incoming->Write(database));
    return incoming->Finish();
  }

  UrlNetwork* const network_;
  const std::string url_;
  // Others hold weak pointers, which expire with the process.
  const std::shared_ptr<UrlTransport*> life_ =
      std::make_shared<UrlTransport*>(this);
  node::Node* node_ = nullptr;
  raft::Handshake* handshake_ = nullptr;
  raft::Receiver* receiver_ = nullptr;
  std::map<MemberId, Peer> peers_;
};

// Calls that a follower forwards to its leader time out.
class UrlLeaderClient final : public node::LeaderClient {
 public:
  template <typename Result>
  using Reply = std::function<void(StatusOr<Result>)>;

  explicit UrlLeaderClient(UrlTransport* transport) : transport_(transport) {}

  void RenewLease(MemberId, LeaseId, Duration, Reply<int64_t> reply) override {
    reply(errors::TimedOut());
  }
  void DescribeLease(MemberId, LeaseId, bool, Duration,
                     Reply<node::LeaseDescription> reply) override {
    reply(errors::TimedOut());
  }
  void PromoteMember(MemberId, const node::Promotion&,
                     Reply<snapshot::Membership> reply) override {
    reply(errors::TimedOut());
  }
  void LookAt(const std::vector<std::string>& /*urls*/,
              std::function<void(const Status&)> reply) override {
    reply(errors::TimedOut());
  }
  void Release(MemberId member, Reply<node::MemberRelease> reply) override {
    Ask(member, reply, [](node::Node* node) {
      return node::MemberRelease{.version = node->level().ServerVersion(),
                                 .knows_new_voters = true,
                                 .keeps_deadlines = true,
                                 .keeps_history = true};
    });
  }
  void HashKv(MemberId member, Revision revision,
              Reply<node::MemberHash> reply) override {
    Ask(member, reply,
        [revision](node::Node* node) -> StatusOr<node::MemberHash> {
          ASSIGN_OR_RETURN(const auto hash, node->store()->HashKv(revision));
          return node::MemberHash{hash.hash, hash.current,
                                  hash.compact_revision};
        });
  }

 private:
  template <typename Result, typename Serve>
  void Ask(MemberId member, const Reply<Result>& reply, Serve serve) {
    transport_->network_->Later(
        transport_->life_, [this, member, reply, serve] {
          const UrlTransport* const other = transport_->At(member);
          if (other == nullptr) return reply(errors::TimedOut());
          reply(serve(other->node_));
        });
  }

  UrlTransport* const transport_;
};

UrlNetwork::UrlNetwork(SimWorld* world, uint64_t seed, Observer observer)
    : random_(seed),
      observer_(std::move(observer)),
      loop_(world->NewLoop("urls")) {}

std::unique_ptr<raft::Transport> UrlNetwork::NewTransport(
    const std::string& url) {
  return std::make_unique<UrlTransport>(this, url);
}

std::unique_ptr<node::LeaderClient> UrlNetwork::NewLeaderClient(
    const std::string& url) {
  return std::make_unique<UrlLeaderClient>(ports_.at(url));
}

void UrlNetwork::Serve(const std::string& url, node::Node* node) {
  ports_.at(url)->node_ = node;
}

raft::Handshake* UrlNetwork::HandshakeAt(const std::string& url) const {
  return ports_.at(url)->handshake_;
}

UrlTransport* UrlNetwork::Reach(const std::string& from,
                                const std::string& to) const {
  const auto port = ports_.find(to);
  if (port == ports_.end() || isolated_.contains(from) ||
      isolated_.contains(to))
    return nullptr;
  return port->second;
}

void UrlNetwork::Later(std::weak_ptr<const void> owner,
                       std::function<void()> function) {
  loop_->After(std::chrono::microseconds(random_.Between(100, 5000)),
               [owner = std::move(owner), function = std::move(function)] {
                 if (!owner.expired()) function();
               });
}

}  // namespace strata::sim
