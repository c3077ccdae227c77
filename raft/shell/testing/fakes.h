#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raft/shell/machine.h"
#include "raft/shell/transport.h"
#include "wal/wal.h"

// Fakes for testing one raft member of three, whose log and state begin after
// kBefore.
namespace strata::raft {

inline constexpr MemberId kSelf(1);
inline constexpr MemberId kOthers[] = {MemberId(2), MemberId(3)};
inline constexpr LogIndex kBefore(10);

// A proposal whose entry is its id in decimal, padded with spaces.
struct FakeProposal final : Proposal {
  using Reply = std::function<void(const Status&)>;

  FakeProposal(uint64_t id, Reply done) : number(id), reply(std::move(done)) {}
  uint64_t id() const override { return number; }
  std::string Encode() const override {
    return std::to_string(number) + std::string(padding, ' ');
  }
  void Fail(const Status& why) override { reply(why); }

  const uint64_t number;
  const Reply reply;
  uint64_t padding = 0;
};

// Records what is sent, for the test to inspect.
class FakeTransport final : public Transport {
 public:
  void Start(Receiver* receiver) override { receiver_ = receiver; }
  void Stop() override {}
  void Send(std::vector<Message> messages) override {
    for (Message& message : messages) sent.push_back(std::move(message));
  }
  void SendSnapshot(OutgoingSnapshot snapshot) override {
    snapshots.push_back(std::move(snapshot));
  }
  void SetPeer(MemberId, std::vector<std::string>) override {}
  void RemovePeer(MemberId) override {}
  bool Active(MemberId) const override { return true; }

  Receiver* receiver() { return receiver_; }

  std::deque<Message> sent;
  std::vector<OutgoingSnapshot> snapshots;

 private:
  Receiver* receiver_ = nullptr;
};

// Records the applied requests, and replies to them.
class FakeMachine final : public Machine {
 public:
  void Apply(std::span<const CommittedEntry> entries) override {
    if (before_apply != nullptr) before_apply();
    for (const CommittedEntry& entry : entries) {
      at = {.index = entry.index, .term = entry.term};
      if (entry.proposal == nullptr) continue;
      applied.push_back(entry.proposal->id());
      static_cast<FakeProposal*>(entry.proposal)->reply(Status::Ok());
    }
  }
  void Fail(const Status& status) override { failed = status; }
  Status CheckConfChange(const Entry&) override { return Status::Ok(); }
  void ApplyConfChange(const Entry&, const Status&) override {}
  bool HasRoom() const override { return has_room && !halted; }
  bool IsHalted() const override { return halted; }
  SnapshotMetadata Applied() const override {
    return {.conf_state = {.voters = {kSelf, kOthers[0], kOthers[1]}},
            .index = at.index,
            .term = at.term};
  }
  void MakeSnapshot(
      Message message,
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
  void InstallSnapshot(const Snapshot&,
                       std::function<void(const Status&)> done) override {
    installing.push_back(std::move(done));
  }
  void LeaderChanged(const SoftState&) override {}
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

}  // namespace strata::raft
