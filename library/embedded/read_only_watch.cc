#include "library/embedded/read_only_watch.h"

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "base/loop/timer_queue.h"
#include "engine/errors.h"
#include "engine/store/change_reader.h"
#include "engine/watch/event.h"
#include "engine/watch/watch_hub.h"
#include "library/embedded/watch_reader.h"

namespace strata::embed {

void CurrentStore::Set(const Pointer& store) {
  Pointer old;  // freed after the lock is released
  const MutexLock lock(&mutex_);
  if (store != Get()) {
    old = store_.Exchange(store);
  } else if (!store || store->store().revision() == revision_) {
    return;
  }
  if (store == nullptr || store->store().revision() != revision_) {
    for (const auto& waiter : std::exchange(waiting_, {})) waiter.second();
  }
  if (store != nullptr) revision_ = store->store().revision();
  changed_.NotifyAll();
}

Revision CurrentStore::revision() const {
  const MutexLock lock(&mutex_);
  return revision_;
}

void CurrentStore::Wait(Revision wanted, const std::atomic<bool>& stopped,
                        Duration timeout) {
  const MutexLock lock(&mutex_);
  if (Get() != nullptr && revision_ < wanted && !stopped) {
    changed_.WaitFor(&mutex_, timeout);
  }
}

void CurrentStore::Wake() {
  const MutexLock lock(&mutex_);
  changed_.NotifyAll();
}

void CurrentStore::Notify(const WatchReader* reader, Revision wanted,
                          const std::function<void()>& on_ready) {
  const MutexLock lock(&mutex_);
  waiting_.erase(reader);
  if (on_ready == nullptr) return;
  if (Get() == nullptr || revision_ >= wanted) return on_ready();
  waiting_.emplace(reader, on_ready);
}

namespace {

class CurrentStoreWatch final : public WatchReader {
 public:
  CurrentStoreWatch(std::shared_ptr<CurrentStore> current,
                    std::shared_ptr<CallGate> calls,
                    std::shared_ptr<const Loop> clock, const KeyRange& range,
                    const WatchRequest& request, const engine::Store& store)
      : current_(std::move(current)),
        calls_(std::move(calls)),
        clock_(std::move(clock)),
        key_(range.key),
        end_(range.end),
        prev_kv_(request.prev_kv),
        no_put_(request.no_put),
        no_delete_(request.no_delete),
        reader_(std::array{range}),
        next_(request.start > Revision() ? request.start
                                         : store.revision() + 1) {}
  ~CurrentStoreWatch() override { current_->Notify(this, next_, nullptr); }

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    const Time deadline = clock_->Now() + BoundedDelay(timeout);
    while (!stopped_) {
      WatchedChanges found;
      if (error_.ok()) error_ = Read(&found);
      RETURN_IF_ERROR(error_);
      if (!found.changes.empty()) return std::optional(std::move(found));
      if (next_ <= found.revision) continue;
      const Time now = clock_->Now();
      if (now >= deadline) break;
      current_->Wait(next_, stopped_, deadline - now);
    }
    return std::optional<WatchedChanges>();
  }

  Revision compact_revision() const override { return compact_revision_; }

  void Stop() override {
    stopped_ = true;
    current_->Wake();
  }

  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    current_->Notify(this, next_, on_ready);
    return true;
  }

 private:
  // Examines a bounded number of changes from next_ on.
  Status Read(WatchedChanges* found) {
    const CallGate::Call call(calls_.get());
    if (call.refused()) return Status(Code::kCanceled, "the store is closed");
    ASSIGN_OR_RETURN(const CurrentStore::Pointer state, current_->Latest());
    Status read = ReadFrom(state->store(), found);
    RETURN_IF_ERROR(state->CheckIntact());
    if (read.reason() == Reason::kCompacted) {
      compact_revision_ = state->store().compact_revision();
    }
    return read;
  }

  Status ReadFrom(const engine::Store& store, WatchedChanges* found) {
    found->revision = store.revision();
    if (next_ > found->revision) return Status::Ok();
    ASSIGN_OR_RETURN(
        const engine::ChangeList list,
        reader_.Read(store, {.from = next_, .end = found->revision + 1}));
    const KeyRange range = {.key = key_, .end = end_};
    for (const engine::Change& change : list.changes) {
      if (change.tombstone ? no_delete_ : no_put_) continue;
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(change.kv));
      if (!range.Contains(kv.key)) continue;
      const auto event =
          std::make_shared<const engine::WatchEvent>(change, /*live=*/false);
      if (prev_kv_) RETURN_IF_ERROR(event->ReadPrev(store));
      ASSIGN_OR_RETURN(WatchedChange watched, ToChange(event, prev_kv_));
      found->changes.push_back(std::move(watched));
    }
    next_ = list.next;
    // A caller resumes after the revision that it was given.
    if (!found->changes.empty()) found->revision = next_ - 1;
    return Status::Ok();
  }

  const std::shared_ptr<CurrentStore> current_;
  const std::shared_ptr<CallGate> calls_;
  const std::shared_ptr<const Loop> clock_;
  const std::string key_;
  const std::string end_;
  const bool prev_kv_;
  const bool no_put_;
  const bool no_delete_;

  engine::ChangeReader reader_;
  Revision next_;
  Revision compact_revision_;
  Status error_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace

StatusOr<std::unique_ptr<WatchReader>> WatchCurrentStore(
    std::shared_ptr<CurrentStore> current, std::shared_ptr<CallGate> calls,
    std::shared_ptr<const Loop> clock, const WatchRequest& request) {
  const KeyRange range = engine::WatchedRange(request.range);
  if (!range.single() && !range.open_ended() && range.key >= range.end) {
    return InvalidArgumentError("mvcc: watcher range is empty");
  }
  if (request.start < Revision()) {
    return Status(Code::kInvalidArgument, errors::Compacted().message(),
                  Reason::kCompacted);
  }
  ASSIGN_OR_RETURN(const CurrentStore::Pointer state, current->Latest());
  return std::make_unique<CurrentStoreWatch>(std::move(current),
                                             std::move(calls), std::move(clock),
                                             range, request, state->store());
}

}  // namespace strata::embed
