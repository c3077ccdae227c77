#ifndef STRATA_SERVER_TESTING_FAKE_REPLICATED_MACHINE_H_
#define STRATA_SERVER_TESTING_FAKE_REPLICATED_MACHINE_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "proto/raft_internal.pb.h"
#include "server/replication/replicated_machine.h"
#include "server/replication/transport.h"

// Fakes for testing one raft member of three, whose log and state begin after
// kBefore.
namespace strata::server {

inline constexpr MemberId kSelf(1);
inline constexpr MemberId kOthers[] = {MemberId(2), MemberId(3)};
inline constexpr LogIndex kBefore(10);

// Records what is sent, for the test to inspect.
class FakeTransport final : public Transport {
 public:
  void Start(Receiver* receiver) override { receiver_ = receiver; }
  void Stop() override {}
  void Send(std::vector<raft::Message> messages) override {
    for (raft::Message& message : messages) sent.push_back(std::move(message));
  }
  void SendSnapshot(OutgoingSnapshot snapshot) override {
    snapshots.push_back(std::move(snapshot));
  }
  void SetPeer(MemberId, std::vector<std::string>) override {}
  void RemovePeer(MemberId) override {}
  bool Active(MemberId) const override { return true; }

  Receiver* receiver() { return receiver_; }

  std::deque<raft::Message> sent;
  std::vector<OutgoingSnapshot> snapshots;

 private:
  Receiver* receiver_ = nullptr;
};

// Records the applied requests, and replies to them.
class FakeMachine final : public ReplicatedMachine {
 public:
  void Apply(std::span<const CommittedEntry> entries) override {
    if (before_apply != nullptr) before_apply();
    for (const CommittedEntry& entry : entries) {
      at = {.index = entry.index, .term = entry.term};
      if (entry.proposal == nullptr) continue;
      applied.push_back(entry.proposal->request->header().id());
      entry.proposal->reply(ApplyResult());
    }
  }
  void Fail(const Status& status) override { failed = status; }
  Status CheckConfChange(const raft::Entry&) override { return Status::Ok(); }
  void ApplyConfChange(const raft::Entry&, const Status&) override {}
  bool HasRoom() const override { return has_room && !halted; }
  bool IsHalted() const override { return halted; }
  raft::SnapshotMetadata Applied() const override {
    return {.conf_state = {.voters = {kSelf, kOthers[0], kOthers[1]}},
            .index = at.index,
            .term = at.term};
  }
  void MakeSnapshot(
      raft::Message message,
      std::function<void(StatusOr<OutgoingSnapshot>)> done) override {
    ++snapshots_asked;
    const auto make = [this, message = std::move(message),
                       done = std::move(done)] {
      if (!snapshot_error.ok()) return done(snapshot_error);
      done(OutgoingSnapshot{.message = message,
                            .write_database = {},
                            .database_bytes = database_bytes,
                            .done = {}});
    };
    making.push_back(make);
    if (!makes_slowly) MakeAll();
  }
  void MakeAll() {
    for (const auto& make : std::exchange(making, {})) make();
  }
  void InstallSnapshot(const raft::Snapshot&,
                       std::function<void(const Status&)> done) override {
    installing.push_back(std::move(done));
  }
  void LeaderChanged(const raft::SoftState&) override {}
  void Removed() override { removed = true; }
  bool IsRemoved(MemberId member) const override {
    return removed_member == member;
  }

  WalSnapshot at = {.index = kBefore, .term = Term(1)};
  std::vector<uint64_t> applied;
  std::function<void()> before_apply;
  Status failed;
  Status snapshot_error;
  uint64_t database_bytes = 0;
  bool has_room = true;
  bool halted = false;
  int snapshots_asked = 0;
  bool makes_slowly = false;
  std::vector<std::function<void()>> making;
  std::vector<std::function<void(const Status&)>> installing;
  bool removed = false;
  std::optional<MemberId> removed_member;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_TESTING_FAKE_REPLICATED_MACHINE_H_
