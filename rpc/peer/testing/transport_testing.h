#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "rpc/http/server.h"
#include "rpc/peer/testing/relay.h"
#include "rpc/peer/transport.h"

// For tests: members that consist only of a transport on a real port.
namespace strata::rpc::peer {

// Long enough for any wait, even on a busy machine.
inline constexpr auto kPatience = std::chrono::seconds(100);

// Records everything that it receives.
class Inbox : public raft::Receiver {
 public:
  bool Receive(raft::Message message) override;
  StatusOr<std::unique_ptr<raft::IncomingSnapshot>> ReceiveSnapshot(
      raft::Message message) override;
  uint32_t CompressedFormat() const override { return compressed_format; }
  void Unreachable(MemberId) override {
    Change([&] { ++unreachable; });
  }
  void Gone(MemberId member) override {
    Change([&] { gone.insert(member); });
  }
  bool IsRemoved(MemberId member) const override {
    const std::lock_guard lock(mutex);
    return removed.contains(member);
  }
  void RemovedHere() override {
    Change([&] { removed_here = true; });
  }

  template <typename Function>
  void Change(Function function) {
    {
      const std::lock_guard lock(mutex);
      function();
    }
    changed.notify_all();
  }
  // Waits until `done`, which reads the fields below, is true. False on
  // timeout.
  bool Await(const std::function<bool()>& done);
  // Like Await, but polls, for conditions on other state.
  bool Eventually(const std::function<bool()>& done);
  void Rest(std::chrono::milliseconds time);
  size_t Count(raft::MessageType type) const;

  std::function<void(raft::MessageType)> on_receive;  // set before Start
  std::atomic<bool> full = false;
  std::atomic<uint32_t> compressed_format = 0;

  mutable std::mutex mutex;
  std::condition_variable changed;
  std::vector<raft::Message> messages;
  std::set<MemberId> removed;
  std::set<MemberId> gone;
  size_t received = 0;  // of databases
  int snapshots = 0;    // begun
  int unreachable = 0;
  bool removed_here = false;
  std::string database;       // of the completed snapshot
  bool disk_is_full = false;  // no snapshot can be written
  std::chrono::milliseconds write_takes{};
  int writes = 0;
};

// A transport behind a real port.
class Member {
 public:
  explicit Member(uint64_t id, uint64_t cluster = 0xc,
                  const NodeLoops& loops = {},
                  std::function<void(raft::MessageType)> on_receive = {},
                  const raft::SnapshotSendOptions& snapshots = {});
  ~Member();

  void Listen(int with_port);
  void StopListening();
  std::string url() const { return "http://127.0.0.1:" + std::to_string(port); }
  bool AwaitActive(uint64_t other, bool active);

  const uint64_t id;
  Inbox inbox;
  IoThread thread{"peer-port"};
  int port = 0;
  std::unique_ptr<PeerTransport> transport;
  std::unique_ptr<HttpServer> server;
};

raft::Message Append(uint64_t from, uint64_t to, uint64_t index,
                     size_t bytes = 3);
raft::Message Heartbeat(uint64_t from, uint64_t to, uint64_t commit);

class TransportTest : public testing::Test {
 protected:
  // Makes the members peers. Member 1's requests to 2 go through the relay.
  void Connect();
  // Returns a callback that counts the outcome of a snapshot from one_.
  std::function<void(bool)> Told() {
    return [this](bool ok) {
      one_.inbox.Change([&] { ++(ok ? sent_ : failed_); });
    };
  }

  // Snapshot outcomes, which the members report until they are destroyed.
  std::atomic<int> sent_ = 0;
  std::atomic<int> failed_ = 0;
  Member one_{1};
  Member two_{2};
  Relay relay_{two_.port};
};

}  // namespace strata::rpc::peer
