#include "library/embedded/watch_reader.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/etcd_errors.h"
#include "base/host/fault_domain.h"
#include "base/loop/timer_queue.h"
#include "engine/errors.h"
#include "node/common/errors.h"

namespace strata::embed {
namespace {

// Where the reader sleeps. Shared with the hub, which may call when the reader
// is gone.
class Signal {
 public:
  void Set() {
    MutexLock lock(&mutex_);
    set_ = true;
    changed_.NotifyAll();
    if (on_set_ != nullptr) Notify();
  }
  void NotifyWhenSet(const std::function<void()>& on_set) {
    MutexLock lock(&mutex_);
    on_set_ = on_set;
    if (on_set_ != nullptr && set_) Notify();
  }
  // Call before looking for a response.
  void Clear() {
    MutexLock lock(&mutex_);
    set_ = false;
  }
  void Stop() {
    MutexLock lock(&mutex_);
    stopped_ = true;
    changed_.NotifyAll();
  }
  bool stopped() const {
    MutexLock lock(&mutex_);
    return stopped_;
  }
  // Returns when it is set or stopped, after `timeout`, or for no reason.
  void Wait(Duration timeout) {
    MutexLock lock(&mutex_);
    if (!set_ && !stopped_) changed_.WaitFor(&mutex_, timeout);
  }

 private:
  void Notify() REQUIRES(mutex_) { std::exchange(on_set_, nullptr)(); }

  mutable Mutex mutex_;
  CondVar changed_;
  std::function<void()> on_set_ GUARDED_BY(mutex_);
  bool set_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

Status WhyCanceled(const engine::WatchResponse& response) {
  if (response.compact_revision > Revision(0)) return errors::Compacted();
  // The hub cancels with a text, because that is all that etcd's API can send.
  Status why = ReceivedError(Code::kResourceExhausted, response.cancel_reason);
  if (why.reason() == Reason::kTooManyRequests) return why;
  return DataLossError(response.cancel_reason);
}

}  // namespace

StatusOr<WatchedChange> ToChange(
    std::shared_ptr<const engine::WatchEvent> event, bool prev_kv) {
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(event->kv()));
  WatchedChange change{.is_delete = event->is_delete(),
                       .kv = {kv, event},
                       .prev = {},
                       .time = event->stamp().time(),
                       .user = std::string(event->stamp().user),
                       .by = std::string(event->stamp().by)};
  if (prev_kv && !event->prev_kv().empty()) {
    ASSIGN_OR_RETURN(const KeyValue prev,
                     engine::DecodeKeyValue(event->prev_kv()));
    change.prev.emplace(prev, std::move(event));
  }
  return change;
}

// A reader's connection to the store: a stream of the hub with one watcher.
// Shared, because the reader and the store may each end it first.
class WatchReaders::Link {
 public:
  Link(engine::WatchHub* hub, const Loop* clock, std::function<Status()> check)
      : clock_(clock),
        check_(std::move(check)),
        stream_(hub->NewStream([signal = signal_] { signal->Set(); })) {}

  Status Begin(const WatchRequest& request) {
    const MutexLock lock(&mutex_);
    stream_->Watch(request);
    const std::optional<engine::WatchResponse> created = stream_->Next();
    CHECK(created.has_value() && created->created);
    if (!created->canceled) return Status::Ok();
    return ReceivedError(Code::kInvalidArgument, created->cancel_reason);
  }

  // Nullopt after `timeout`, or after Stop.
  StatusOr<std::optional<engine::WatchResponse>> Next(Duration timeout) {
    std::optional<Time> deadline;
    while (!signal_->stopped()) {
      MutexLock lock(&mutex_);
      if (stream_ == nullptr) {
        return Status(Code::kCanceled, "the store is closed");
      }
      signal_->Clear();
      std::optional<engine::WatchResponse> response = FaultDomain::Critical(
          [stream = stream_.get()] { return stream->Next(); });
      if (response.has_value()) return response;
      RETURN_IF_ERROR(check_());
      const Time now = clock_->Now();
      if (!deadline.has_value()) deadline = now + BoundedDelay(timeout);
      if (now >= *deadline) break;
      lock.Unlock();
      signal_->Wait(*deadline - now);
    }
    return std::optional<engine::WatchResponse>();
  }

  Signal* signal() const { return signal_.get(); }

  // The store is not used after this returns.
  void End() {
    const MutexLock lock(&mutex_);
    stream_.reset();
    signal_->Set();
  }

 private:
  const std::shared_ptr<Signal> signal_ = std::make_shared<Signal>();
  const Loop* const clock_;              // exists while stream_ does
  const std::function<Status()> check_;  // likewise
  Mutex mutex_;
  std::unique_ptr<engine::WatchStream> stream_
      GUARDED_BY(mutex_);  // null: ended
};

class WatchReaders::Reader : public WatchReader {
 public:
  explicit Reader(std::shared_ptr<Link> link) : link_(std::move(link)) {}
  // Ends the link while Close can still reach it, and so wait for it.
  ~Reader() override { link_->End(); }

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    if (!link_->signal()->stopped()) RETURN_IF_ERROR(canceled_);
    ASSIGN_OR_RETURN(const std::optional<engine::WatchResponse> response,
                     link_->Next(timeout));
    if (!response.has_value()) return std::optional<WatchedChanges>();
    return Take(*response);
  }
  Revision compact_revision() const override { return compact_revision_; }
  void Stop() override { link_->signal()->Stop(); }
  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    link_->signal()->NotifyWhenSet(on_ready);
    return true;
  }

 private:
  StatusOr<std::optional<WatchedChanges>> Take(
      const engine::WatchResponse& response) {
    if (response.canceled) {
      compact_revision_ = response.compact_revision;
      canceled_ = WhyCanceled(response);
      return canceled_;
    }
    WatchedChanges taken{.revision = response.revision, .changes = {}};
    taken.changes.reserve(response.events.size());
    for (const auto& event : response.events) {
      ASSIGN_OR_RETURN(WatchedChange change, ToChange(event, response.prev_kv));
      taken.changes.push_back(std::move(change));
    }
    return std::optional<WatchedChanges>(std::move(taken));
  }

  const std::shared_ptr<Link> link_;
  Revision compact_revision_;
  Status canceled_;  // why the hub has canceled the watcher
};

StatusOr<std::unique_ptr<WatchReader>> WatchReaders::New(
    engine::WatchHub* hub, const Loop* clock, const WatchRequest& request,
    std::function<Status()> check) {
  const auto link = std::make_shared<Link>(hub, clock, std::move(check));
  RETURN_IF_ERROR(link->Begin(request));
  const MutexLock lock(&mutex_);
  if (links_.size() >= prune_at_) {
    std::erase_if(links_, [](const auto& each) { return each.expired(); });
    prune_at_ = 2 * links_.size() + 1;
  }
  links_.push_back(link);
  return std::make_unique<Reader>(link);
}

void WatchReaders::Close() {
  const MutexLock lock(&mutex_);
  for (const auto& weak : std::exchange(links_, {})) {
    if (const auto link = weak.lock()) link->End();
  }
}

}  // namespace strata::embed
