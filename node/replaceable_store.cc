#include "node/replaceable_store.h"

#include <optional>

#include "engine/store/lease_table.h"
#include "engine/store/pinned_reader.h"

namespace strata::node {
namespace {

// Pins a read result and its store. The store must outlive the pin, so it is
// declared first.
struct Hold {
  std::shared_ptr<engine::Store> store;
  std::shared_ptr<const void> pin;
};

void KeepStore(const std::shared_ptr<engine::Store>& store,
               std::shared_ptr<const void>* pin) {
  if (*pin == nullptr) return;
  *pin = std::make_shared<const Hold>(Hold{store, std::move(*pin)});
}

void KeepStore(const std::shared_ptr<engine::Store>& store, TxnResult* result) {
  struct Visitor {
    const std::shared_ptr<engine::Store>& store;
    void operator()(RangeResult& range) const { KeepStore(store, &range.pin); }
    void operator()(PutResult& put) const { KeepStore(store, &put.prev.pin); }
    void operator()(DeleteRangeResult& deleted) const {
      KeepStore(store, &deleted.prev.pin);
    }
    void operator()(std::unique_ptr<TxnResult>& txn) const {
      KeepStore(store, txn.get());
    }
  };
  for (OpResult& op : result->responses) std::visit(Visitor{store}, op);
}

}  // namespace

void ReplaceableStore::Replace(std::shared_ptr<engine::Store> next) {
  const MutexLock lock(&mutex_);
  next->HoldChanges(held_from_);
  gone_before_ = next->compact_revision();
  current_ = std::move(next);
  old_ = store_.Exchange(current_);
}

void ReplaceableStore::DropOld() {
  std::shared_ptr<engine::Store> old;  // destroyed after the mutex is free
  const MutexLock lock(&mutex_);
  old.swap(old_);
}

bool ReplaceableStore::Held(bool held, Revision from) const {
  const MutexLock lock(&mutex_);
  return held && from >= gone_before_;
}

void ReplaceableStore::HoldChanges(Revision from) {
  const MutexLock lock(&mutex_);
  held_from_ = from;
  get()->HoldChanges(from);
}

StatusOr<RangeResult> ReplaceableStore::Range(
    const RangeRequest& request) const {
  const auto store = get();
  auto result = store->Range(request);
  if (result.ok()) KeepStore(store, &result->pin);
  return result;
}

std::shared_ptr<engine::PinnedReader> ReplaceableStore::Pin() const {
  auto store = get();
  auto reader = store->Pin();
  reader->KeepAlive(std::move(store));
  return reader;
}

StatusOr<engine::HashKvResult> ReplaceableStore::HashKv(
    Revision revision) const {
  return get()->HashKv(revision);
}

StatusOr<std::optional<std::string>> ReplaceableStore::Get(
    engine::Table table, std::string_view key) const {
  return get()->Get(table, key);
}

StatusOr<engine::ChangeList> ReplaceableStore::ReadChanges(
    const engine::ChangeRequest& request) const {
  const auto store = get();
  engine::ChangeRequest changed = request;
  changed.held = Held(request.held, request.from);
  auto list = store->ReadChanges(changed);
  if (list.ok()) KeepStore(store, &list->pin);
  return list;
}

StatusOr<std::optional<std::string>> ReplaceableStore::ReadBefore(
    std::string_view key, Revision revision, bool held) const {
  return get()->ReadBefore(key, revision, Held(held, revision));
}

StatusOr<std::vector<std::pair<std::string, std::string>>>
ReplaceableStore::List(engine::Table table) const {
  return get()->List(table);
}

StatusOr<PutResult> ReplaceableStore::Put(const PutRequest& request) {
  auto result = current_->Put(request);
  if (result.ok()) KeepStore(current_, &result->prev.pin);
  return result;
}

StatusOr<DeleteRangeResult> ReplaceableStore::DeleteRange(
    const DeleteRangeRequest& request) {
  auto result = current_->DeleteRange(request);
  if (result.ok()) KeepStore(current_, &result->prev.pin);
  return result;
}

StatusOr<TxnResult> ReplaceableStore::Txn(const TxnRequest& request) {
  auto result = current_->Txn(request);
  if (result.ok()) KeepStore(current_, &*result);
  return result;
}

Status ReplaceableStore::Compact(Revision revision,
                                 std::function<void()> done) {
  return current_->Compact(revision, std::move(done));
}

Status ReplaceableStore::GrantLease(const engine::LeaseRecord& lease) {
  return current_->GrantLease(lease);
}

StatusOr<Revision> ReplaceableStore::RevokeLease(LeaseId id) {
  return current_->RevokeLease(id);
}

Status ReplaceableStore::CheckpointLease(LeaseId id,
                                         int64_t remaining_seconds) {
  return current_->CheckpointLease(id, remaining_seconds);
}

void ReplaceableStore::PutRecord(engine::Table table, std::string_view key,
                                 std::string_view value) {
  current_->PutRecord(table, key, value);
}

void ReplaceableStore::EraseRecord(engine::Table table, std::string_view key) {
  current_->EraseRecord(table, key);
}

void ReplaceableStore::EndEntry(LogIndex index, Term term) {
  current_->EndEntry(index, term);
}

void ReplaceableStore::Flush(std::function<void(Status)> done) {
  get()->Flush(std::move(done));
}

Status ReplaceableStore::WriteSnapshot(const engine::Backend::Sink& sink) {
  return get()->WriteSnapshot(sink);
}

// The pointer owns a Hold, which has the image and its store.
StatusOr<std::shared_ptr<const engine::StoreImage>> ReplaceableStore::Image()
    const {
  const auto store = get();
  ASSIGN_OR_RETURN(const std::shared_ptr<const engine::StoreImage> image,
                   store->Image());
  auto hold = std::make_shared<const Hold>(Hold{store, image});
  return std::shared_ptr<const engine::StoreImage>(std::move(hold),
                                                   image.get());
}

void ReplaceableStore::Shrink(ShrinkWatch progress, ShrinkDone done) {
  get()->Shrink(std::move(progress), std::move(done));
}

std::vector<engine::OldReader> ReplaceableStore::OldReaders(
    Duration age) const {
  return get()->OldReaders(age);
}

}  // namespace strata::node
