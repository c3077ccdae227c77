#include "node/cluster/members/history_guard.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "base/format.h"

namespace strata::node {
namespace {

constexpr Duration kReportInterval = std::chrono::seconds(1);

bool IsFromLeader(const raft::Message& message) {
  return message.type == raft::MessageType::kAppend ||
         message.type == raft::MessageType::kHeartbeat;
}

}  // namespace

HistoryGuard::~HistoryGuard() {
  raft::Transport* const transport = member_->world.transport;
  if (transport != nullptr) transport->SetHandshake(nullptr);
}

void HistoryGuard::Start(const DataDir& dir) {
  if (member_->world.transport == nullptr) return;
  witness_.Load(dir);
  gate_.SetPosition(dir.hard_state.term, dir.last_index);
  member_->world.transport->SetHandshake(&gate_);
  if (!dir.alone && member_->history.history().revision > Revision(1))
    divergence_.ScheduleKeyCheck();
}

std::string HistoryGuard::FirstEntry(Term term, LogIndex index) {
  term_ = term;
  last_mark_ = index;
  following_.clear();
  mark_wanted_ = false;
  return member_->history.NewMark(term, index);
}

void HistoryGuard::Observe(const raft::Output& output) {
  if (output.snapshot)
    member_->history.LogReplaced(output.snapshot->metadata.term);
  member_->history.Logged(output.entries);
  witness_.Observe(output);
}

bool HistoryGuard::IsPeerAbsent() const {
  return std::ranges::any_of(
      member_->cluster.membership().members, [this](const auto& known) {
        const MemberId id = known.first;
        return id != member_->self &&
               (!member_->world.transport->Active(id) || gate_.Refuses(id));
      });
}

bool HistoryGuard::NeedsGreeting(const raft::Message& message) {
  if (IsFromLeader(message)) return !following_.contains(message.to);
  if (message.type != raft::MessageType::kHeartbeatResponse) {
    return message.type == raft::MessageType::kVote ||
           message.type == raft::MessageType::kPreVote;
  }
  const Time now = member_->world.loop->Now();
  if (now < next_report_) return false;
  next_report_ = now + kReportInterval;
  return true;
}

bool HistoryGuard::Send(raft::Message* message) {
  if (gate_.Refuses(message->to)) return false;
  if (NeedsGreeting(*message)) message->greeting = gate_.Greet(message->to);
  return true;
}

bool HistoryGuard::Receive(const raft::Message& message) {
  if (!message.greeting.empty() && !TakeGreeting(message)) return false;
  if (gate_.Refuses(message.from)) return false;
  if (!message.reject && (message.type == raft::MessageType::kVoteResponse ||
                          message.type == raft::MessageType::kAppendResponse)) {
    gate_.Promised(message.from, message.term);
  }
  if (message.type == raft::MessageType::kAppendResponse && !message.reject &&
      message.term == term_ && message.index >= last_mark_ &&
      !following_.contains(message.from) &&
      member_->cluster.Find(message.from)) {
    following_.insert(message.from);
  }
  return true;
}

bool HistoryGuard::TakeGreeting(const raft::Message& message) {
  const std::optional<Greeting> greeting = DecodeGreeting(message.greeting);
  if (!greeting || !gate_.Heard(message.from, *greeting).ok()) return false;
  const History& theirs = greeting->history;
  if (IsFromLeader(message) && Overwrites(theirs, member_->history.history())) {
    if (std::exchange(ignored_term_, message.term) == message.term)
      return false;
    member_->world.logger->Warn(
        "ignoring a leader that lacks entries that this member has applied",
        {{"leader", DescribeHistory(theirs)},
         {"local", DescribeHistory(member_->history.history())},
         {"advice",
          "if this persists, disks were rolled back; see docs/recovery.md"}});
    return false;
  }
  if (message.type == raft::MessageType::kHeartbeatResponse) {
    divergence_.Report(message.from, theirs);
    // The follower was upgraded after it had applied the last mark.
    mark_wanted_ |= theirs.checksum == 0 && theirs.applied >= last_mark_;
  }
  return true;
}

Status HistoryGuard::Tick(raft::Raft* raft) {
  if (member_->timers.stopped()) return Status::Ok();
  if (std::exchange(mark_wanted_, false) && raft->is_leader()) {
    const LogIndex index = raft->log().last_index() + 1;
    if (raft->Propose(member_->history.NewMark(term_, index)).ok())
      last_mark_ = index;
  }
  const uint64_t id = member_->history.current().id;
  if (std::exchange(logged_id_, id) != id) {
    member_->world.logger->Info(Format(
        "this member has {}", DescribeHistory(member_->history.history())));
  }
  divergence_.Tick(raft->leader());
  witness_.Tick(raft->leader(), raft->log().last_index(), IsPeerAbsent());
  gate_.SetPosition(raft->term(), raft->log().last_index());
  return gate_.Tick(raft->leader());
}

}  // namespace strata::node
