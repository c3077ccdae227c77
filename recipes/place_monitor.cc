#include "recipes/place_monitor.h"

#include <chrono>
#include <new>
#include <optional>
#include <utility>

#include "base/format.h"
#include "base/text.h"

namespace strata {
namespace {

// A lock that is held for a shorter time costs no watch.
constexpr Duration kHolderWatchDelay = std::chrono::milliseconds(10);
constexpr Duration kMonitorTick = std::chrono::milliseconds(500);
constexpr Duration kMonitorPoll = std::chrono::milliseconds(50);

}  // namespace

bool IsOutage(const Status& status) {
  return status.code() == Code::kUnavailable ||
         status.code() == Code::kDeadlineExceeded;
}

Status KeyIsGone() {
  return FailedPreconditionError("its key has been deleted");
}

Status CheckIsContender(const KeyValue& earlier) {
  if (earlier.lease != LeaseId()) return Status::Ok();
  return FailedPreconditionError(
             Format("the key {} is under this name, and has no lease, so it is "
                    "data; choose a name that no data begins with",
                    QuotedShort(earlier.key)))
      .WithReason(Reason::kLockNameInUse);
}

PlaceMonitor::PlaceMonitor(std::shared_ptr<SessionCore> core,
                           const LockQueue& queue, Revision created)
    : core_(std::move(core)),
      queue_(queue),
      key_(queue.KeyOf(core_->lease())),
      created_(created) {}

// A step that lacks memory leaves no watch, so the next tick looks again.
template <typename Step>
void PlaceMonitor::After(Duration delay, Step step) {
  core_->RunAfter(delay, [weak = weak_from_this(), step = std::move(step)] {
    const std::shared_ptr<PlaceMonitor> self = weak.lock();
    if (self == nullptr || self->ended()) return;
    try {
      std::invoke(step, *self);
    } catch (const std::bad_alloc&) {
      self->watches_.clear();
      self->looking_ = false;
    }
  });
}

void PlaceMonitor::StartAsHolder() {
  was_first_ = true;
  state_ = State::kHolding;
  After(kHolderWatchDelay, &PlaceMonitor::Tick);
}

void PlaceMonitor::StartAsWaiter(std::function<void(const Status&)> done) {
  done_ = std::move(done);
  After(Duration(), &PlaceMonitor::Tick);
}

void PlaceMonitor::Stop() {
  state_ = State::kEnded;
  core_->RunAfter(Duration(),
                  [self = shared_from_this()] { self->watches_.clear(); });
}

void PlaceMonitor::Tick() {
  if (core_->lost()) return End(SessionCore::Lost());
  After(notified_ ? kMonitorTick : kMonitorPoll, &PlaceMonitor::Tick);
  if (looking_) return;
  watches_.empty() ? Look() : ReadWatches();
}

void PlaceMonitor::Look() {
  watches_.clear();
  Txn txn;
  txn.Then(Get(key_));
  if (!holds()) txn.Then(Get(queue_.Predecessor(created_)));
  looking_ = true;
  core_->Txn(txn.request(), Duration(),
             [self = shared_from_this()](const StatusOr<TxnResult>& result) {
               StatusOr<TxnAnswer> answer =
                   result.ok() ? Decode(*result) : result.status();
               self->After(Duration(),
                           [answer = std::move(answer)](PlaceMonitor& monitor) {
                             monitor.OnLooked(answer);
                           });
             });
}

void PlaceMonitor::OnLooked(const StatusOr<TxnAnswer>& answer) {
  looking_ = false;
  if (!answer.ok()) return Fail(answer.status());
  if (core_->lost()) return End(SessionCore::Lost());
  const std::optional<Record> own = answer->record(0);
  if (!own || (*own)->create_revision != created_) return End(KeyIsGone());
  if (const std::optional<Record> before = answer->record(1)) {
    const Status valid = CheckIsContender(**before);
    if (!valid.ok()) return End(valid);
    return Watch({key_, std::string((*before)->key)}, answer->revision);
  }
  was_first_ = true;
  State waiting = State::kWaiting;
  if (state_.compare_exchange_strong(waiting, State::kHolding)) {
    std::exchange(done_, nullptr)(Status::Ok());
  }
  Watch({key_}, answer->revision);
}

// etcd 3.4 and early 3.5 accept a watch from the compacted revision, and omit
// its deletes. From one revision earlier, they report the compaction.
void PlaceMonitor::Watch(const std::vector<std::string>& keys, Revision seen) {
  seen_ = seen;
  for (const std::string& key : keys) {
    auto watch = core_->WatchDeletes(key, seen);
    if (!watch.ok()) return Fail(watch.status());
    watches_.push_back(*std::move(watch));
  }
  ReadWatches();
}

void PlaceMonitor::ReadWatches() {
  // It runs inside the watch, so it must not become the monitor's last owner.
  const auto wake = [core = core_, weak = weak_from_this()] {
    try {
      core->RunAfter(Duration(), [weak] {
        if (const auto self = weak.lock()) {
          self->After(Duration(), &PlaceMonitor::ReadWatches);
        }
      });
    } catch (const std::bad_alloc&) {
      return;  // the next tick reads the watch
    }
  };
  notified_ = true;
  for (const auto& watch : watches_) {
    auto next = watch->Next(Duration());
    while (next.ok() && next->has_value()) {
      const std::vector<WatchedChange>& changes = (*next)->changes;
      if (!changes.empty() && changes.back().kv->mod_revision > seen_)
        return Look();
      next = watch->Next(Duration());
    }
    // The compacted events may have included the deletion.
    if (next.status().code() == Code::kOutOfRange) return Look();
    if (!next.ok()) return Fail(next.status());
    if (!watch->NotifyWhenReady(wake)) notified_ = false;
  }
}

// An error says nothing about a holder's key, so it looks again.
void PlaceMonitor::Fail(const Status& error) {
  watches_.clear();
  if (!holds() && !IsOutage(error)) End(error);
}

void PlaceMonitor::End(const Status& why) {
  watches_.clear();
  if (state_.exchange(State::kEnded) == State::kWaiting) {
    std::exchange(done_, nullptr)(why);
  }
}

}  // namespace strata
