#include "library/db/guard/readers.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "library/db/guard/call.h"
#include "strata/sources.h"

namespace strata::api {
namespace {

// A waiting watch learns this often whether its store has failed.
constexpr Duration kWatchSlice = std::chrono::milliseconds(500);

std::shared_ptr<FaultDomain> ShareCurrentDomain() {
  return FaultDomain::Current()->Share();
}

class GuardedPageReader final : public PageReader {
 public:
  GuardedPageReader(FaultDomain* domain, const ViewSource* view, bool keys_only)
      : domain_(domain), view_(view), keys_only_(keys_only) {}
  ~GuardedPageReader() override { Dispose(domain_, std::move(reader_)); }

  Status Read(const Request& request, Page* page) override {
    return RunCall(domain_, CallKind::kGet, [&] {
      if (reader_ == nullptr) reader_ = view_->NewPageReader(keys_only_);
      return reader_->Read(request, page);
    });
  }

 private:
  FaultDomain* const domain_;
  const ViewSource* const view_;
  const bool keys_only_;
  std::unique_ptr<PageReader> reader_;
};

class GuardedView final : public ViewSource {
 public:
  explicit GuardedView(ReadView view) : view_(std::move(view)) {}
  ~GuardedView() override { Dispose(domain_.get(), std::move(view_)); }

  Revision revision() const override { return source().revision(); }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override {
    return RunCall(domain_.get(), CallKind::kGet,
                   [&] { return source().ReadKey(key); });
  }
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override {
    return RunCall(domain_.get(), CallKind::kGet,
                   [&] { return source().ReadKeys(keys); });
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    return RunCall(domain_.get(), CallKind::kGet,
                   [&] { return source().Range(request); });
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    return RunCall(domain_.get(), CallKind::kRead,
                   [&] { return source().ReadDeadlines(keys); });
  }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override {
    return std::make_unique<GuardedPageReader>(domain_.get(), &source(),
                                               keys_only);
  }

 private:
  const ViewSource& source() const { return *view_.source(); }

  const std::shared_ptr<FaultDomain> domain_ = ShareCurrentDomain();
  ReadView view_;
};

// Wraps a ChangeIterator or a DiffIterator. One item at a time, so that nothing
// is read ahead of the program.
template <typename Source, typename It>
class GuardedItems : public Source {
 public:
  using Items = std::vector<typename It::Position::value_type>;

  explicit GuardedItems(It items)
      : items_(std::make_unique<It>(std::move(items))) {}
  ~GuardedItems() override { Dispose(domain_.get(), std::move(items_)); }

  StatusOr<Items> Read() override {
    return RunCall(domain_.get(), CallKind::kGet, [this] { return ReadOne(); });
  }
  std::vector<HistoryGap> TakeGaps() override { return items_->gaps(); }

 protected:
  const It& items() const { return *items_; }

 private:
  StatusOr<Items> ReadOne() {
    if (std::exchange(started_, true)) items_->Next();
    RETURN_IF_ERROR(items_->status());
    return Items(items_->Valid() ? 1 : 0, **items_);
  }

  const std::shared_ptr<FaultDomain> domain_ = ShareCurrentDomain();
  std::unique_ptr<It> items_;
  bool started_ = false;
};

class GuardedChanges final : public GuardedItems<ChangeSource, ChangeIterator> {
 public:
  using GuardedItems::GuardedItems;
  std::string NextPageToken() override { return items().next_page_token(); }
};

// Calls a function once, for the first of several causes. Thread-safe.
class ReadyCall {
 public:
  void Set(std::function<void()> function) {
    const MutexLock lock(&mutex_);
    function_.swap(function);
  }
  void Run() {
    const MutexLock lock(&mutex_);
    if (function_ == nullptr) return;
    FaultDomain::RunCallback(std::exchange(function_, nullptr)).IgnoreError();
  }

 private:
  Mutex mutex_;
  std::function<void()> function_ GUARDED_BY(mutex_);
};

class GuardedWatch final : public WatchReader {
 public:
  explicit GuardedWatch(std::unique_ptr<WatchReader> reader)
      : reader_(std::move(reader)) {}
  ~GuardedWatch() override {
    const MutexLock lock(&stop_mutex_);
    if (domain_->inherited()) Leak(std::move(enrollment_));
    Dispose(domain_.get(), std::move(reader_));
  }

  StatusOr<std::optional<WatchedChanges>> Next(Duration timeout) override {
    for (; !stopped_; timeout -= kWatchSlice) {
      if (ended_by_shortage_) return OutOfMemoryError();
      auto next = RunCall(domain_.get(), CallKind::kRead, [&] {
        return reader_->Next(std::min(timeout, kWatchSlice));
      });
      // Changes may have been taken and lost, so the watch must not continue.
      ended_by_shortage_ =
          !next.ok() && !domain_->failed() && IsShortage(next.status());
      if (!next.ok() || next->has_value() || timeout <= kWatchSlice)
        return next;
    }
    return std::optional<WatchedChanges>();
  }
  Revision compact_revision() const override {
    return domain_->inherited() ? Revision() : reader_->compact_revision();
  }
  void Stop() override {
    // Next may return as soon as the flag is set, and its thread destroy this.
    const MutexLock lock(&stop_mutex_);
    stopped_ = true;
    if (!domain_->inherited() && !domain_->broken()) reader_->Stop();
  }
  // The threads of a broken domain notify no reader, so the domain does.
  bool NotifyWhenReady(const std::function<void()>& on_ready) override {
    const auto armed = RunCall(domain_.get(), CallKind::kRead, [&] {
      const auto run = [ready = ready_] { ready->Run(); };
      if (enrollment_ == nullptr) {
        enrollment_ = std::make_unique<FaultDomain::Enrollment>(run);
      }
      ready_->Set(on_ready);
      return StatusOr<bool>(reader_->NotifyWhenReady(run));
    });
    return armed.ok() && *armed;
  }

 private:
  const std::shared_ptr<FaultDomain> domain_ = ShareCurrentDomain();
  std::unique_ptr<WatchReader> reader_;
  // Shared with the store's threads.
  const std::shared_ptr<ReadyCall> ready_ = std::make_shared<ReadyCall>();
  std::unique_ptr<FaultDomain::Enrollment> enrollment_;
  bool ended_by_shortage_ = false;
  std::atomic<bool> stopped_ = false;
  Mutex stop_mutex_;
};

}  // namespace

StatusOr<ReadView> GuardReader(StatusOr<ReadView> view) {
  RETURN_IF_ERROR(view.status());
  return ReadView(std::make_shared<GuardedView>(*std::move(view)));
}

ChangeIterator GuardReader(ChangeIterator changes) {
  if (!changes.status().ok() && !FaultDomain::Current()->remote()) {
    return ChangeIterator(changes.status().AsEmbedded());
  }
  if (!changes.Valid()) return changes;
  const Revision until = changes.until();
  return {std::make_unique<GuardedChanges>(std::move(changes)), until};
}

DiffIterator GuardReader(DiffIterator diff) {
  if (!diff.status().ok() && !FaultDomain::Current()->remote()) {
    return DiffIterator(diff.status().AsEmbedded());
  }
  if (!diff.Valid()) return diff;
  const Revision from = diff.from();
  const Revision to = diff.to();
  return {
      std::make_unique<GuardedItems<DiffSource, DiffIterator>>(std::move(diff)),
      from, to};
}

StatusOr<std::unique_ptr<WatchReader>> GuardReader(
    StatusOr<std::unique_ptr<WatchReader>> reader) {
  RETURN_IF_ERROR(reader.status());
  return std::make_unique<GuardedWatch>(*std::move(reader));
}

}  // namespace strata::api
