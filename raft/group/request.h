#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "raft/group/member.h"
#include "raft/shell/proposal.h"

namespace strata::raft {

// The encoding of a log entry of a Raft group: `kind` in one byte, then
// `origin`, `id` and `term` in eight bytes each, and then the payload.
struct Envelope {
  enum class Kind : char {
    kCommands = 1,  // see commands.h
    kClaim = 2,  // the payload has pairs of a member's ID and its incarnation
  };
  static constexpr size_t kHeadBytes = 25;

  std::string Encode() const {
    std::string bytes;
    bytes.reserve(kHeadBytes + payload.size());
    bytes.resize(kHeadBytes);
    bytes[0] = static_cast<char>(kind);
    StoreLittle64(&bytes[1], origin);
    StoreLittle64(&bytes[9], id);
    StoreLittle64(&bytes[17], term.value());
    bytes += payload;
    return bytes;
  }
  // Empty if the kind is unknown or the data is too short.
  static std::optional<Envelope> Decode(std::string_view bytes) {
    if (bytes.size() < kHeadBytes) return std::nullopt;
    const auto kind = static_cast<Kind>(bytes[0]);
    if (kind != Kind::kCommands && kind != Kind::kClaim) return std::nullopt;
    return Envelope{kind, LoadLittle64(&bytes[1]), LoadLittle64(&bytes[9]),
                    Term(LoadLittle64(&bytes[17])), bytes.substr(kHeadBytes)};
  }

  Kind kind = Kind::kCommands;
  uint64_t origin = 0;  // see GroupMember::origin_
  uint64_t id = 0;      // of the proposal at that origin
  Term term = {};       // see Proposal::is_bound_to_term
  std::string_view payload = {};
};

// An entry that this member has proposed. It is a batch of commands, a claim
// (see ClaimSeat) or a membership change. The last two have a single callback,
// which gets no result.
class GroupMember::Request final : public Proposal {
 public:
  // More commands may be added to `content` until it has `most_bytes`, or until
  // Encode is called.
  Request(GroupMember* member, Envelope::Kind kind,
          std::shared_ptr<Commands> content, uint64_t most_bytes)
      : commands(std::move(content)),
        member_(member),
        id_(++member->last_id_),
        kind_(kind) {
    bytes = Envelope::kHeadBytes + most_bytes;
    is_bound_to_term = true;
  }
  Request(GroupMember* member, const SeatChange& change,
          RaftGroup::Applied done)
      : commands(std::make_shared<Commands>()),
        member_(member),
        id_(++member->last_id_) {
    commands->callbacks.push_back(std::move(done));
    conf_change = change.ToConfChange(id_);
  }

  uint64_t id() const override { return id_; }
  std::string Encode() const override {
    member_->Close(commands.get());
    return Envelope{kind_, member_->origin_, id_, submitted_in,
                    commands->payload}
        .Encode();
  }
  void Fail(const Status& why) override {
    member_->Close(commands.get());
    const Status error = member_->Explain(why, submitted_in != Term());
    if (conf_change) return commands->callbacks.front()(error);
    member_->applier_.Refuse(commands, error);
  }

  const std::shared_ptr<Commands> commands;

 private:
  GroupMember* const member_;
  const uint64_t id_;
  const Envelope::Kind kind_ = Envelope::Kind::kCommands;
};

}  // namespace strata::raft
