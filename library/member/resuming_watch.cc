#include "library/member/resuming_watch.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "node/common/errors.h"

namespace strata::server {
namespace {

constexpr Duration kResumePoll = std::chrono::milliseconds(20);

class ResumingWatch final : public WatchReader {
 public:
  // REQUIRES: request.start > 0
  ResumingWatch(std::shared_ptr<const DbSlot> slot, const WatchRequest& request)
      : slot_(std::move(slot)),
        key_(request.range.key),
        end_(request.range.end),
        request_(request) {
    request_.range = {key_, end_};
  }

  Status Begin(Db* db) {
    ASSIGN_OR_RETURN(std::unique_ptr<WatchReader> reader, db->Watch(request_));
    const MutexLock lock(&mutex_);
    if (stopped_) reader->Stop();
    reader_ = std::move(reader);
    return Status::Ok();
  }

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    for (;;) {
      StatusOr<std::optional<WatchedChanges>> next = reader_->Next(timeout);
      if (next.ok() && next->has_value()) Advance(**next);
      // Canceled: the reader's node has been closed.
      detached_ = next.status().code() == Code::kCanceled;
      if (!detached_) return next;
      if (ended_.ok()) ended_ = slot_->stopped();
      if (ended_.reason() == Reason::kStopped) return next;
      RETURN_IF_ERROR(ended_);
      const auto db = slot_->Get();
      if (db.ok() && Begin(db->get()).ok()) continue;
      if (timeout <= Duration::zero()) return std::optional<WatchedChanges>();
      slot_->Sleep(std::min(timeout, kResumePoll));
      timeout -= kResumePoll;
    }
  }

  Revision compact_revision() const override {
    return reader_->compact_revision();
  }

  void Stop() override {
    const MutexLock lock(&mutex_);
    stopped_ = true;
    reader_->Stop();
  }

  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    return !detached_ && reader_->NotifyWhenReady(on_ready);
  }

 private:
  void Advance(const WatchedChanges& seen) {
    const Revision last = seen.changes.empty()
                              ? seen.revision
                              : seen.changes.back().kv->mod_revision;
    request_.start = std::max(request_.start, last + 1);
  }

  const std::shared_ptr<const DbSlot> slot_;  // may outlive the Member
  const std::string key_;
  const std::string end_;
  WatchRequest request_;   // from the first revision that has not been returned
  Status ended_;           // why the member has stopped
  bool detached_ = false;  // the last Next found no open node

  Mutex mutex_;
  // The reading thread replaces it, under mutex_.
  std::unique_ptr<WatchReader> reader_;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace

StatusOr<std::unique_ptr<WatchReader>> NewResumingWatch(
    std::shared_ptr<const DbSlot> slot, const WatchRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<ClusterDb> db, slot->Get());
  WatchRequest from = request;
  if (from.start <= Revision()) {
    ASSIGN_OR_RETURN(const Revision now, db->CurrentRevision());
    from.start = now + 1;
  }
  auto watch = std::make_unique<ResumingWatch>(std::move(slot), from);
  RETURN_IF_ERROR(watch->Begin(db.get()));
  return watch;
}

}  // namespace strata::server
