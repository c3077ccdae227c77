#include "library/shared/replica_watches.h"

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/host/fault_domain.h"
#include "node/replaceable_store.h"

namespace strata::embed::shared {

// Keeps the promise of Store::HoldChanges. A store removes nothing that was
// compacted after it was opened, but its replacement lacks those changes. So
// the old store stays until the hub has passed its last revision.
class ReplicaWatches::WatchedStore final : public node::ReplaceableStore {
 public:
  explicit WatchedStore(const StorePointer& store)
      : ReplaceableStore({store, store->mutable_store()}), newest_(store) {}

  void Show(const StorePointer& store) {
    StorePointer old;  // destroyed after the lock is released
    {
      const MutexLock lock(&mutex_);
      if (store == newest_) return;
      old = std::exchange(newest_, store);
      if (!IsNeeded(replaced_)) replaced_.swap(old);
    }
    Replace({store, store->mutable_store()});
    DropOld();
  }
  void Trim() {
    StorePointer old;
    const MutexLock lock(&mutex_);
    if (!IsNeeded(replaced_)) replaced_.swap(old);
  }

  void HoldChanges(Revision from) override { held_from_ = from; }
  Revision revision() const override {
    const MutexLock lock(&mutex_);
    return newest_->store().revision();
  }

  StatusOr<engine::ChangeList> ReadChanges(
      const engine::ChangeRequest& request) const override {
    const auto [store, held] = Choose(request.from, request.held);
    engine::ChangeRequest chosen = request;
    chosen.held = held;
    ASSIGN_OR_RETURN(engine::ChangeList list,
                     store->store().ReadChanges(chosen));
    list.pin =
        std::make_shared<const StorePin>(StorePin{store, std::move(list.pin)});
    return list;
  }
  StatusOr<std::optional<std::string>> ReadBefore(
      std::string_view key, Revision revision, bool wants_held) const override {
    const auto [store, held] = Choose(revision, wants_held);
    return store->store().ReadBefore(key, revision, held);
  }

 private:
  struct StorePin {
    StorePointer store;  // must outlive the pin
    std::shared_ptr<const void> pin;
  };

  bool IsNeeded(const StorePointer& store) const {
    const Revision from = held_from_;
    return store != nullptr && from != Revision() &&
           from <= store->store().revision();
  }

  // The store to read `revision` from, and whether the hold covers it there.
  std::pair<StorePointer, bool> Choose(Revision revision, bool held) const {
    const MutexLock lock(&mutex_);
    if (!held || revision > newest_->stored_compaction())
      return {newest_, held};
    if (replaced_ != nullptr && revision > replaced_->stored_compaction() &&
        revision <= replaced_->store().revision()) {
      return {replaced_, true};
    }
    return {newest_, false};
  }

  std::atomic<Revision> held_from_ = Revision();
  mutable Mutex mutex_;
  StorePointer newest_ GUARDED_BY(mutex_);
  StorePointer replaced_ GUARDED_BY(mutex_);  // may be null
};

ReplicaWatches::ReplicaWatches(const StorePointer& store, Loop* feeder)
    : feeder_(feeder),
      store_(std::make_unique<WatchedStore>(store)),
      hub_(engine::WatchHub::New(store_.get(), feeder, {}, Logger::Null())),
      shown_(store->store().revision()) {}

ReplicaWatches::~ReplicaWatches() { readers_.Close(); }

StatusOr<std::unique_ptr<WatchReader>> ReplicaWatches::Watch(
    const WatchRequest& request) {
  return FaultDomain::Critical([&] {
    return readers_.New(hub_.get(), feeder_, request, [this] {
      const MutexLock lock(&mutex_);
      return error_;
    });
  });
}

void ReplicaWatches::Show(const StorePointer& store) {
  FaultDomain::Critical([&] {
    store_->Show(store);
    SetError(Status::Ok());
    const Revision revision = store->store().revision();
    if (std::exchange(shown_, revision) != revision) hub_->Published();
  });
}

void ReplicaWatches::Fail(const Status& error) {
  if (SetError(error)) hub_->CallAll();
}

void ReplicaWatches::Trim() { store_->Trim(); }

bool ReplicaWatches::SetError(const Status& error) {
  const MutexLock lock(&mutex_);
  return std::exchange(error_, error) != error;
}

}  // namespace strata::embed::shared
