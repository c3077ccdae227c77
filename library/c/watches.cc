// The exported functions for watches and pollers.
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "library/c/poller.h"
#include "library/c/requests.h"
#include "library/c/results.h"
#include "library/c/store.h"
#include "strata/client.h"

namespace strata::c {
namespace {

// Thread-safe.
class Watch : public StoreUser {
 public:
  using Handle = strata_watch;
  static constexpr std::string_view kType = "strata_watch";

  Watch(StorePtr store, std::unique_ptr<WatchReader> reader)
      : StoreUser(std::move(store)), reader_(std::move(reader)) {}

  ResultOr Next(Duration timeout) {
    return Exclusively([&] { return Read(timeout); });
  }

  Status Arm(Poller* poller, uint64_t tag) {
    return Exclusively([&] {
      const std::function<void()> report = poller->Reporter(tag);
      if (!drained_ || stopped_) {
        report();
      } else if (!reader_->NotifyWhenReady(report)) {
        poller->ReportSoon(tag);
      }
      return Status::Ok();
    });
  }

  void Stop() {
    stopped_ = true;
    reader_->Stop();
  }
  void OnFree() override { Stop(); }

 private:
  // A second reader is refused: waiting for the first would exceed its timeout.
  template <typename Body>
  auto Exclusively(const Body& body) -> decltype(body()) {
    if (reading_.exchange(true)) {
      return FailedPreconditionError("another thread is reading this watch");
    }
    const auto release = [](Watch* watch) { watch->reading_ = false; };
    const std::unique_ptr<Watch, decltype(release)> reading(this, release);
    return body();
  }

  ResultOr Read(Duration timeout) {
    if (lost_changes_) return OutOfMemoryError(Code{STRATA_NO_MEMORY});
    const StatusOr<std::optional<WatchedChanges>> next = reader_->Next(timeout);
    drained_ = next.ok() && !next->has_value();
    if (next.status().code() == Code::kOutOfRange) {
      return next.status().WithContext(Format(
          "the watch can resume at revision {}", reader_->compact_revision()));
    }
    RETURN_IF_ERROR(next.status());
    if (!next->has_value()) {
      if (stopped_) return Status(Code::kCanceled, "the watch is stopped");
      return ResultOr(static_cast<const strata_result*>(nullptr));
    }
    lost_changes_ = true;  // remains set if an allocation throws
    const auto result = std::make_shared<Result>();
    result->set_revision((*next)->revision);
    for (const WatchedChange& change : (*next)->changes) result->Add(change);
    const strata_result* const published = Publish(result);
    lost_changes_ = false;
    return published;
  }

  const std::unique_ptr<WatchReader> reader_;
  std::atomic<bool> reading_ = false;
  // These two belong to the thread that has set reading_.
  bool drained_ = false;  // the last read found nothing
  bool lost_changes_ = false;
  std::atomic<bool> stopped_ = false;
};

}  // namespace

extern "C" {

const strata_error* strata_watch_new(strata_db* db, strata_bytes key,
                                     strata_bytes end, int64_t start,
                                     unsigned flags, strata_watch** watch) {
  return With<Store>(
      db, watch, [&](const StorePtr& store) -> StatusOr<strata_watch*> {
        RETURN_IF_ERROR(CheckFlags(flags, STRATA_PREFIX | STRATA_PREVIOUS |
                                              STRATA_NO_PUTS |
                                              STRATA_NO_DELETES));
        WatchRequest request{.start = Revision(start),
                             .prev_kv = (flags & STRATA_PREVIOUS) != 0,
                             .no_put = (flags & STRATA_NO_PUTS) != 0,
                             .no_delete = (flags & STRATA_NO_DELETES) != 0};
        RequestBuilder builder;
        ASSIGN_OR_RETURN(request.range, builder.ToKeys(key, end, flags));
        // etcd would watch the key "\0" instead.
        if (request.range.key.empty()) {
          const bool remote = dynamic_cast<Client*>(store->db()) != nullptr;
          const Status error =
              InvalidArgumentError("etcdserver: key is not provided")
                  .WithReason(Reason::kEmptyKey);
          return remote ? error : error.AsEmbedded();
        }
        ASSIGN_OR_RETURN(auto reader, store->db()->Watch(request));
        return NewHandle<Watch>(store, std::move(reader));
      });
}

const strata_error* strata_watch_next(strata_watch* watch, int64_t timeout_ms,
                                      const strata_result** result) {
  return With<Watch>(watch, result, [&](const std::shared_ptr<Watch>& found) {
    return found->Next(ToTimeout(timeout_ms));
  });
}

const strata_error* strata_watch_stop(strata_watch* watch) {
  return With<Watch>(watch, [](const std::shared_ptr<Watch>& found) {
    found->Stop();
    return Status::Ok();
  });
}

const strata_error* strata_poller_new(strata_poller** poller) {
  return Create(
      poller, []() -> StatusOr<strata_poller*> { return NewHandle<Poller>(); });
}

const strata_error* strata_poller_arm(strata_poller* poller,
                                      strata_watch* watch, uint64_t tag) {
  return With<Watch>(watch, [&](const std::shared_ptr<Watch>& found) -> Status {
    ASSIGN_OR_RETURN(const auto queue, Find<Poller>(poller));
    return found->Arm(queue.get(), tag);
  });
}

const strata_error* strata_poller_wait(strata_poller* poller,
                                       int64_t timeout_ms, uint64_t* tags,
                                       size_t capacity, size_t* count) {
  return Guard([&]() -> Status {
    if (count == nullptr) return NullError("count");
    *count = 0;
    if (tags == nullptr) return NullError("tags");
    if (capacity == 0) return InvalidArgumentError("capacity must be positive");
    ASSIGN_OR_RETURN(const auto queue, Find<Poller>(poller));
    ASSIGN_OR_RETURN(*count,
                     queue->Wait(ToTimeout(timeout_ms), {tags, capacity}));
    return Status::Ok();
  });
}

const strata_error* strata_poller_descriptor(strata_poller* poller,
                                             int* descriptor) {
  return Guard([&]() -> Status {
    if (descriptor == nullptr) return NullError("descriptor");
    *descriptor = 0;
    ASSIGN_OR_RETURN(const auto queue, Find<Poller>(poller));
    ASSIGN_OR_RETURN(*descriptor, queue->Descriptor());
    return Status::Ok();
  });
}

}  // extern "C"
}  // namespace strata::c
