#include "library/embedded/held_store.h"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/history/read/past_range.h"
#include "library/db/changes.h"
#include "library/db/txn/local_store.h"
#include "library/embedded/store_reads.h"
#include "library/embedded/stored_diff.h"
#include "node/directory/read_only_store.h"
#include "strata/sources.h"

namespace strata::embed {
namespace {

using WeakStore = std::weak_ptr<const node::ReadOnlyStore>;

Status CheckIntact(const WeakStore& weak) {
  const auto store = weak.lock();
  return store != nullptr ? store->CheckIntact() : StoreClosedError();
}

class IntactPageReader final : public PageReader {
 public:
  IntactPageReader(std::unique_ptr<PageReader> reader, WeakStore store)
      : reader_(std::move(reader)), store_(std::move(store)) {}

  Status Read(const Request& request, Page* page) override {
    Status read = reader_->Read(request, page);
    RETURN_IF_ERROR(CheckIntact(store_));
    return read;
  }

 private:
  const std::unique_ptr<PageReader> reader_;
  const WeakStore store_;
};

// Wraps a view of a read-only store, and checks after each read that etcd has
// not overwritten the files (ReadOnlyStore::CheckIntact). The wrapped view
// keeps the store alive until the Db is closed.
class IntactView final : public ViewSource {
 public:
  IntactView(std::unique_ptr<ViewSource> view, WeakStore store)
      : view_(std::move(view)), store_(std::move(store)) {}

  Revision revision() const override { return view_->revision(); }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override {
    StatusOr<std::optional<Record>> record = view_->ReadKey(key);
    RETURN_IF_ERROR(CheckIntact(store_));
    return record;
  }
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override {
    StatusOr<FoundRecords> found = view_->ReadKeys(keys);
    RETURN_IF_ERROR(CheckIntact(store_));
    return found;
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    StatusOr<RangeResult> result = view_->Range(request);
    RETURN_IF_ERROR(CheckIntact(store_));
    return result;
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    StatusOr<Deadlines> deadlines = view_->ReadDeadlines(keys);
    RETURN_IF_ERROR(CheckIntact(store_));
    return deadlines;
  }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override {
    return std::make_unique<IntactPageReader>(view_->NewPageReader(keys_only),
                                              store_);
  }

 private:
  const std::unique_ptr<ViewSource> view_;
  const WeakStore store_;
};

// Wraps a list of changes, and checks after each read that etcd has not
// overwritten the read-only store's files. `view` keeps that store alive.
class IntactChanges final : public ChangeSource {
 public:
  IntactChanges(std::unique_ptr<ViewSource> view,
                std::unique_ptr<ChangeSource> changes, WeakStore store)
      : view_(std::move(view)),
        changes_(std::move(changes)),
        store_(std::move(store)) {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    StatusOr<std::vector<WatchedChange>> read = changes_->Read();
    RETURN_IF_ERROR(CheckIntact(store_));
    return read;
  }
  std::string NextPageToken() override { return changes_->NextPageToken(); }
  std::vector<HistoryGap> TakeGaps() override { return changes_->TakeGaps(); }

 private:
  const std::unique_ptr<ViewSource> view_;
  const std::unique_ptr<ChangeSource> changes_;
  const WeakStore store_;
};

}  // namespace

std::shared_ptr<engine::PinnedReader> HeldStore::Pin() const {
  std::shared_ptr<engine::PinnedReader> reader = store_->Pin();
  if (read_only_ != nullptr) reader->KeepAlive(*read_only_);
  return reader;
}

StatusOr<ReadView> HeldStore::NewView(ViewPins* pins, Revision revision) const {
  std::shared_ptr<engine::PinnedReader> reader = Pin();
  if (api::views_see_withheld) reader->IncludeWithheld();
  if (revision <= Revision()) revision = reader->revision();
  RETURN_IF_ERROR(engine::CheckViewRevision(*reader, revision));
  if (read_only_ == nullptr) {
    return ReadView(
        std::make_shared<LocalView>(pins, std::move(reader), revision));
  }
  return ReadView(std::make_shared<IntactView>(
      std::make_unique<LocalView>(pins, std::move(reader), revision),
      *read_only_));
}

ChangeIterator HeldStore::NewChanges(ViewPins* pins,
                                     std::shared_ptr<CallGate> calls,
                                     const ChangesOptions& options) const {
  auto changes =
      NewStoredChanges(std::move(calls), store_, options, /*fenced=*/true);
  if (read_only_ == nullptr || !changes.ok()) {
    return api::Iterate(std::move(changes));
  }
  const Revision until = (*changes)->rest().position.until;
  auto view = std::make_unique<LocalView>(pins, Pin(), until);
  return {std::make_unique<IntactChanges>(std::move(view), *std::move(changes),
                                          *read_only_),
          until};
}

DiffIterator HeldStore::NewDiff(ViewPins* pins,
                                const DiffOptions& options) const {
  std::function<Status()> check;
  if (read_only_ != nullptr) {
    check = [weak = WeakStore(*read_only_)] { return CheckIntact(weak); };
  }
  return NewStoredDiff(pins, Pin(), options, std::move(check));
}

}  // namespace strata::embed
