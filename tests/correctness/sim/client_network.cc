#include "tests/correctness/sim/client_network.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>
#include <vector>

#include "base/check.h"
#include "node/common/errors.h"
#include "server/erase_method.h"

namespace strata::sim {
namespace {

using std::chrono::seconds;

// A paused member is detected after this time, as if by a ping.
constexpr Duration kPatience = seconds(3);
// Streams that require a leader end after this long without one.
constexpr Duration kLeaderless = seconds(3);

bool HasLeader(Member* member) {
  return member->node()->replication().leader != MemberId();
}

std::string Flat(rpc::StreamMessage message) {
  std::string bytes;
  for (const rpc::StreamMessage::Piece& piece : message.pieces()) {
    bytes += piece.pin == nullptr ? std::string_view(piece.own) : piece.shared;
  }
  return bytes;
}

}  // namespace

ClientNetwork::Served::Served(SimWorld* world, node::Node* node)
    : worker(world->NewLoop("worker")),
      claims(world->NewLoop("claims")),
      services(std::make_unique<rpc::Services>(
          node,
          rpc::ServiceLoops{.worker = worker.get(),
                            .hasher = worker.get(),
                            .copier = worker.get(),
                            .claims = claims.get()},
          rpc::KvOptions())) {
  const rpc::UnaryMethod erase = server::EraseMethod(node, nullptr, {}, {});
  for (const auto& some :
       {services->Methods(), services->OwnMethods(), {erase}}) {
    for (const rpc::UnaryMethod& method : some)
      methods.emplace(method.path, method);
  }
  for (rpc::StreamMethod& stream : services->Streams()) {
    streams.emplace(stream.path, stream);
  }
}

// Both ends of a stream. Messages arrive in order, or not at all.
class ClientNetwork::ServerStream
    : public rpc::StreamSink,
      public std::enable_shared_from_this<ServerStream> {
 public:
  ServerStream(ClientNetwork* network, Loop* client, std::string_view token,
               std::shared_ptr<client::StreamReader> reader)
      : network_(network),
        client_(client),
        token_(token),
        reader_(std::move(reader)) {}

  // --- the member's end ---
  node::Credentials credentials() const override { return {.token = token_}; }
  bool Writable() const override { return true; }
  void Write(rpc::StreamMessage message) override {
    ToClient([this, bytes = Flat(std::move(message))] {
      if (reader_ != nullptr) std::shared_ptr(reader_)->OnMessage(bytes);
    });
  }
  void ReadMore() override {
    paused_ = false;
    network_->loop_->Post([self = shared_from_this()] { self->Feed(); });
  }
  void Finish(const Status& status) override {
    if (std::exchange(finished_, true)) return;
    ToClient([this, status] { EndClient(status); });
    network_->loop_->Post([self = shared_from_this()] { self->EndMember(); });
  }

  void Open(const rpc::StreamMethod& method) {
    handler_ = method.open(shared_from_this());
    Feed();
  }

  // --- the client's end ---
  void Send(std::string bytes) {
    ToMember([this, bytes = std::move(bytes)] {
      waiting_.push_back(bytes);
      Feed();
    });
  }

  // Breaks the stream in both directions.
  void Break(const Status& why) {
    broken_ = finished_ = true;
    network_->loop_->Post([self = shared_from_this()] { self->EndMember(); });
    client_->Post([self = shared_from_this(), why] { self->EndClient(why); });
  }
  void EndMember() {
    if (const auto handler = std::exchange(handler_, nullptr)) {
      handler->OnDone();
    }
  }
  void EndClient(const Status& why) {
    if (const auto reader = std::exchange(reader_, nullptr)) reader->OnEnd(why);
  }
  void Forget() { reader_ = nullptr; }

 private:
  void Feed() {
    while (!paused_ && !waiting_.empty() && handler_ != nullptr) {
      const std::string bytes = std::move(waiting_.front());
      waiting_.pop_front();
      paused_ = true;
      const bool more = handler_->OnMessage(bytes);
      paused_ = paused_ && !more;
    }
  }
  void ToClient(std::function<void()> function) {
    Later(client_, &client_time_, std::move(function));
  }
  void ToMember(std::function<void()> function) {
    Later(network_->loop_.get(), &member_time_, std::move(function));
  }
  void Later(Loop* loop, Time* last, std::function<void()> function) {
    const Time now = network_->loop_->Now();
    *last = std::max(*last + Duration(1), now + network_->Delay());
    loop->After(*last - now,
                [self = shared_from_this(), function = std::move(function)] {
                  if (!self->broken_) function();
                });
  }

  ClientNetwork* const network_;
  Loop* const client_;
  const std::string token_;
  std::shared_ptr<client::StreamReader> reader_;  // null after OnEnd
  std::shared_ptr<rpc::StreamHandler> handler_;
  std::deque<std::string> waiting_;  // for the handler
  bool paused_ = false;
  bool finished_ = false;
  bool broken_ = false;
  Time client_time_{};
  Time member_time_{};
};

class ClientNetwork::Connection
    : public client::Connection,
      public std::enable_shared_from_this<Connection> {
 public:
  Connection(ClientNetwork* network, Loop* loop, Member* member,
             client::ConnectionEvents events)
      : network_(network),
        loop_(loop),
        member_(member),
        events_(std::move(events)) {
    network_->connections_.push_back(this);
  }
  ~Connection() override { std::erase(network_->connections_, this); }

  void Dial() {
    loop_->After(network_->Delay(), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Dialled();
    });
  }

  CallId Call(const client::CallHeaders& head, std::string_view request,
              Done done) override {
    const CallId id = ++last_id_;
    calls_[id] = {.done = std::move(done)};
    if (network_->BreaksNow()) BreakSoon();
    loop_->After(
        network_->Delay(),
        [weak = weak_from_this(), id, method = std::string(head.method),
         request = std::string(request), token = std::string(head.token),
         leader = head.needs_leader] {
          if (const auto self = weak.lock()) {
            self->Arrive(id, method, request, token, leader);
          }
        });
    return id;
  }
  void Cancel(CallId call) override { calls_.erase(call); }

  std::unique_ptr<client::Stream> Open(
      const client::CallHeaders& head,
      std::shared_ptr<client::StreamReader> reader) override;

  Member* member() const { return member_; }

  void Break(const std::string& reason) {
    if (std::exchange(broken_, true)) return;
    ++network_->broken_;
    const auto self = shared_from_this();
    const Status why = UnavailableError(reason);
    events_.up = nullptr;
    for (const auto& weak : streams_) {
      if (const auto stream = weak.lock()) stream->Break(why);
    }
    loop_->Post([self, why] {
      if (const auto down = std::exchange(self->events_.down, nullptr)) {
        down(why);
      }
      for (auto& [id, call] : std::exchange(self->calls_, {})) {
        call.done({.answer = why, .unserved = !call.arrived});
      }
    });
  }
  void BreakSoon() {
    loop_->After(network_->Delay() * 3, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Break("it broke");
    });
  }

 private:
  struct Waiting {
    Done done;
    bool arrived = false;
  };

  void Dialled() {
    if (broken_) return;
    if (network_->At(member_) == nullptr || member_->paused()) {
      return Break("refused");
    }
    if (const auto up = std::exchange(events_.up, nullptr)) up();
    loop_->After(kPatience, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Ping();
    });
  }

  void Ping() {
    if (broken_) return;
    if (!member_->up() || member_->paused()) {
      return Break("no answer to a ping");
    }
    leaderless_ = HasLeader(member_) ? 0 : leaderless_ + 1;
    if (leaderless_ * kPatience >= kLeaderless) {
      for (const auto& weak : streams_) {
        if (const auto stream = weak.lock()) stream->Finish(errors::NoLeader());
      }
    }
    loop_->After(kPatience, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Ping();
    });
  }

  void Arrive(CallId id, const std::string& method, const std::string& request,
              const std::string& token, bool needs_leader) {
    Served* const served = broken_ ? nullptr : network_->At(member_);
    if (served == nullptr) return;
    if (const auto found = calls_.find(id); found != calls_.end()) {
      found->second.arrived = true;
    }
    const auto reply = [weak = weak_from_this(),
                        id](const StatusOr<std::string>& answer) {
      const auto self = weak.lock();
      if (self == nullptr || self->broken_) return;
      self->loop_->After(self->network_->Delay(), [weak, id, answer] {
        const auto connection = weak.lock();
        if (connection == nullptr) return;
        const auto call = connection->calls_.find(id);
        if (call == connection->calls_.end()) return;
        const Done done = std::move(call->second.done);
        connection->calls_.erase(call);
        done({.answer = answer, .answered = true});
      });
    };
    if (needs_leader && !HasLeader(member_)) return reply(errors::NoLeader());
    auto arena = std::make_shared<google::protobuf::Arena>();
    const auto found = served->methods.find(method);
    CHECK(found != served->methods.end()) << method;
    const auto* const lasting_token =
        google::protobuf::Arena::Create<std::string>(arena.get(), token);
    ++*served->unanswered;
    found->second.call({.token = *lasting_token}, request, arena.get(),
                       [arena, reply, unanswered = served->unanswered](
                           const StatusOr<std::string>& answer) {
                         --*unanswered;
                         reply(answer);
                       });
  }

  ClientNetwork* const network_;
  Loop* const loop_;
  Member* const member_;
  client::ConnectionEvents events_;
  std::map<CallId, Waiting> calls_;
  std::vector<std::weak_ptr<ServerStream>> streams_;
  CallId last_id_ = 0;
  int leaderless_ = 0;
  bool broken_ = false;
};

namespace {

class ClientStream : public client::Stream {
 public:
  ClientStream(std::function<void(std::string)> send,
               std::function<void()> forget)
      : send_(std::move(send)), forget_(std::move(forget)) {}
  ~ClientStream() override { forget_(); }

  bool Writable() const override { return true; }
  void Write(std::string message) override { send_(std::move(message)); }
  void EndWrites() override {}
  void ReadMore() override {}

 private:
  const std::function<void(std::string)> send_;
  const std::function<void()> forget_;
};

}  // namespace

std::unique_ptr<client::Stream> ClientNetwork::Connection::Open(
    const client::CallHeaders& head,
    std::shared_ptr<client::StreamReader> reader) {
  auto stream = std::make_shared<ServerStream>(network_, loop_, head.token,
                                               std::move(reader));
  streams_.push_back(stream);
  network_->streams_[member_].push_back(stream);
  Served* const served = broken_ ? nullptr : network_->At(member_);
  if (served == nullptr) {
    stream->Break(UnavailableError("nobody is there"));
  } else {
    const auto method = served->streams.find(head.method);
    CHECK(method != served->streams.end()) << head.method;
    stream->Open(method->second);
  }
  return std::make_unique<ClientStream>(
      [stream](std::string bytes) { stream->Send(std::move(bytes)); },
      [stream, self = shared_from_this()] {
        stream->Forget();
        stream->Break(Status(Code::kCanceled, "canceled"));
      });
}

class ClientNetwork::Connector : public client::Connector {
 public:
  Connector(ClientNetwork* network, Loop* loop)
      : network_(network), loop_(loop) {}

  std::shared_ptr<client::Connection> Connect(
      const rpc::Endpoint& endpoint, client::ConnectionEvents events) override {
    auto connection = std::make_shared<Connection>(
        network_, loop_, network_->Find(endpoint.host), std::move(events));
    connection->Dial();
    return connection;
  }

 private:
  ClientNetwork* const network_;
  Loop* const loop_;
};

ClientNetwork::ClientNetwork(Cluster* cluster, uint64_t seed)
    : cluster_(cluster),
      random_(seed),
      loop_(cluster->world().NewLoop("ports")) {}

ClientNetwork::~ClientNetwork() = default;

std::unique_ptr<client::Connector> ClientNetwork::NewConnector(Loop* loop) {
  return std::make_unique<Connector>(this, loop);
}

Member* ClientNetwork::Find(const std::string& name) {
  for (size_t i = 0; i < cluster_->size(); ++i) {
    const node::NodeOptions& options = cluster_->member(i).options();
    if (options.name == name ||
        options.advertise_client_urls[0] == "http://" + name + ":2379") {
      return &cluster_->member(i);
    }
  }
  CHECK(false) << name;
  return nullptr;
}

ClientNetwork::Served* ClientNetwork::At(Member* member) {
  if (!member->up()) return nullptr;
  auto& served = served_[member];
  if (served == nullptr) {
    served = std::make_unique<Served>(&cluster_->world(), member->node());
  }
  return served.get();
}

bool ClientNetwork::HasUnansweredCalls() const {
  return std::ranges::any_of(served_, [](const auto& served) {
    return *served.second->unanswered > 0;
  });
}

void ClientNetwork::GoesDown(Member* member) {
  const std::vector<Connection*> connections = connections_;
  for (Connection* const connection : connections) {
    if (connection->member() == member) connection->Break("it was killed");
  }
  for (const auto& weak : std::exchange(streams_[member], {})) {
    if (const auto stream = weak.lock()) stream->EndMember();
  }
  const auto found = served_.find(member);
  if (found == served_.end()) return;
  found->second->worker->Halt();
  found->second->claims->Halt();
  served_.erase(found);
}

}  // namespace strata::sim
