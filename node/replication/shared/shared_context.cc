#include "node/replication/shared/shared_context.h"

#include <chrono>

#include "node/replication/lost_log.h"

namespace strata::node {
namespace {

// The least time between two lines with the same message.
constexpr Duration kSameErrorInterval = std::chrono::seconds(10);
constexpr Duration kOtherErrorInterval = std::chrono::seconds(1);

}  // namespace

void SharedContext::SetTrouble(const Status& why) {
  trouble = why;
  // An outage does not bring a lost log back.
  if (!IsLogLost(why)) return;
  {
    const MutexLock lock(&mutex_);
    lost_ = why;
  }
  if (!is_lost_.exchange(true) && deps.wake_watchers != nullptr) {
    deps.wake_watchers();
  }
}

void SharedContext::ClearTrouble() {
  trouble = Status::Ok();
  is_lost_ = false;
}

Status SharedContext::lost() const {
  if (!is_lost_) return Status::Ok();
  const MutexLock lock(&mutex_);
  return lost_;
}

bool SharedContext::Report(std::string_view message, const Status& error) {
  Reported& last = reported_[message];
  const Time now = loop->Now();
  const Duration interval =
      last.code == error.code() ? kSameErrorInterval : kOtherErrorInterval;
  if (last.code != Code::kOk && now < last.at + interval) {
    ++last.omitted;
    return false;
  }
  logger->Error(message, {{"error", error}, {"omitted-errors", last.omitted}});
  last = {.code = error.code(), .at = now};
  return true;
}

}  // namespace strata::node
