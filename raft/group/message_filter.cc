#include "raft/group/message_filter.h"

#include <chrono>
#include <utility>
#include <vector>

namespace strata::raft {
namespace {

constexpr Duration kNoticeDelay = std::chrono::milliseconds(5);
constexpr int kRequesterTicks = 10;

}  // namespace

bool MessageFilter::Send(Message* message) {
  // When leadership is transferred, send the delayed commit notices first,
  // because the successor must know of all commits before it campaigns.
  if (message->type == MessageType::kTimeoutNow) SendHeld();
  if (message->type != MessageType::kAppend) return true;
  if (!message->entries.empty() || requesters_.contains(message->to)) {
    held_.erase(message->to);
    return true;
  }
  held_[message->to] = *message;
  if (!std::exchange(has_timer_, true)) {
    loop_->After(kNoticeDelay, [this] {
      has_timer_ = false;
      SendHeld();
    });
  }
  return false;
}

void MessageFilter::SendHeld() {
  if (held_.empty()) return;
  std::vector<Message> messages;
  for (auto& [to, message] : std::exchange(held_, {}))
    messages.push_back(std::move(message));
  transport_->Send(std::move(messages));
}

// Proposals bypass the gate. One that is forwarded twice still names its first
// sender, whom the gate may not know, and a proposal cannot corrupt the log.
bool MessageFilter::Receive(const Message& message) {
  const bool is_proposal = message.type == MessageType::kPropose;
  if (!is_proposal && gate_->Refuses(message.from)) return false;
  if (is_proposal || message.type == MessageType::kReadIndex) {
    requesters_[message.from] = 0;
    if (held_.contains(message.from)) SendHeld();
  }
  return true;
}

Status MessageFilter::Tick(Raft* /*raft*/) {
  for (auto& [member, ticks] : requesters_) ++ticks;
  std::erase_if(requesters_,
                [](const auto& one) { return one.second > kRequesterTicks; });
  return Status::Ok();
}

}  // namespace strata::raft
