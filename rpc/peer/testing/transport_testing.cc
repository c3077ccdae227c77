#include "rpc/peer/testing/transport_testing.h"

#include <algorithm>
#include <utility>

#include "node/cluster/members/entry_form.h"

namespace strata::rpc::peer {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class InboxSnapshot : public raft::IncomingSnapshot {
 public:
  InboxSnapshot(Inbox* inbox, raft::Message message)
      : inbox_(inbox), message_(std::move(message)) {}
  Status Write(std::string_view bytes) override {
    if (inbox_->disk_is_full) return ResourceExhaustedError("no space left");
    inbox_->Rest(inbox_->write_takes);
    database_.append(bytes);
    inbox_->Change([&] {
      inbox_->received += bytes.size();
      ++inbox_->writes;
    });
    return Status::Ok();
  }
  Status Finish() override {
    inbox_->Change([&] {
      inbox_->database = database_;
      inbox_->messages.push_back(message_);
    });
    return Status::Ok();
  }

 private:
  Inbox* const inbox_;
  const raft::Message message_;
  std::string database_;
};

}  // namespace

bool Inbox::Receive(raft::Message message) {
  if (on_receive) on_receive(message.type);
  if (full) return false;
  Change([&] { messages.push_back(std::move(message)); });
  return true;
}

StatusOr<std::unique_ptr<raft::IncomingSnapshot>> Inbox::ReceiveSnapshot(
    raft::Message message) {
  Change([&] { ++snapshots; });
  return std::make_unique<InboxSnapshot>(this, std::move(message));
}

bool Inbox::Await(const std::function<bool()>& done) {
  std::unique_lock lock(mutex);
  return changed.wait_for(lock, kPatience, done);
}

bool Inbox::Eventually(const std::function<bool()>& done) {
  constexpr milliseconds kLook{10};
  for (milliseconds waited{}; waited < kPatience; waited += kLook) {
    if (done()) return true;
    Rest(kLook);
  }
  return done();
}

void Inbox::Rest(milliseconds time) {
  std::unique_lock lock(mutex);
  changed.wait_for(lock, time, [] { return false; });
}

size_t Inbox::Count(raft::MessageType type) const {
  return static_cast<size_t>(std::ranges::count_if(
      messages, [type](const raft::Message& m) { return m.type == type; }));
}

Member::Member(uint64_t id, uint64_t cluster, const NodeLoops& loops,
               std::function<void(raft::MessageType)> on_receive,
               const raft::SnapshotSendOptions& snapshots)
    : id(id),
      transport(PeerTransport::New(Logger::Null(), nullptr, snapshots, loops,
                                   node::NewEntryAdapter)) {
  inbox.on_receive = std::move(on_receive);
  Listen(0);
  transport->Identify({.member = MemberId(id),
                       .cluster = ClusterId(cluster),
                       .version = "3.5.0",
                       .peer_urls = {url()}});
  transport->Start(&inbox);
}

Member::~Member() {
  transport->Stop();
  StopListening();
}

void Member::Listen(int with_port) {
  server = HttpServer::New(&thread, transport->Routes());
  const auto got = server->Listen("127.0.0.1:" + std::to_string(with_port), {});
  ASSERT_TRUE(got.ok()) << got.status();
  port = *got;
}

void Member::StopListening() {
  if (server != nullptr) server->Shutdown(seconds(1));
  server = nullptr;
}

// The next tick counts it as active too.
bool Member::AwaitActive(uint64_t other, bool active) {
  return inbox.Eventually([&] {
    return transport->Active(MemberId(other)) == active &&
           transport->Stats()[0].active == active;
  });
}

raft::Message Append(uint64_t from, uint64_t to, uint64_t index, size_t bytes) {
  raft::Entry entry = {Term(1), LogIndex(index + 1), {}, ""};
  entry.data.assign(bytes, static_cast<char>('a' + index % 26));
  return {.type = raft::MessageType::kAppend,
          .to = MemberId(to),
          .from = MemberId(from),
          .term = Term(1),
          .log_term = Term(1),
          .index = LogIndex(index),
          .entries = {entry},
          .commit = LogIndex(index)};
}

raft::Message Heartbeat(uint64_t from, uint64_t to, uint64_t commit) {
  return {.type = raft::MessageType::kHeartbeat,
          .to = MemberId(to),
          .from = MemberId(from),
          .term = Term(1),
          .commit = LogIndex(commit)};
}

void TransportTest::Connect() {
  one_.transport->SetPeer(MemberId(2), {relay_.url()});
  two_.transport->SetPeer(MemberId(1), {one_.url()});
  ASSERT_TRUE(one_.AwaitActive(2, true));
  ASSERT_TRUE(two_.AwaitActive(1, true));
}

}  // namespace strata::rpc::peer
