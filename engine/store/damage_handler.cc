#include "engine/store/damage_handler.h"

#include <chrono>
#include <memory>
#include <utility>

#include "base/format.h"
#include "engine/read/read_changes.h"
#include "engine/store/lease_table.h"
#include "engine/store/restore_batch.h"

namespace strata::engine {
namespace {

// A disk that damages every new index file must not cause an endless loop.
constexpr int kMaxAttempts = 4;

// Adds the changes that were applied after a new index was begun.
class IndexCatchUp {
 public:
  explicit IndexCatchUp(Revision next) : next_(next) {}

  // Adds those that readers can see now, while writes continue.
  Status AddPublished(const Keyspace& from, Keyspace* to) {
    const WriterLock lock(&to->lock);
    for (const Revision end = from.revision() + 1; next_ < end;) {
      ASSIGN_OR_RETURN(
          const ChangeList list,
          ReadChanges(from, {.from = next_, .end = end, .held = true}));
      for (const Change& change : list.changes) {
        RETURN_IF_ERROR(Add(change, &to->index));
      }
      next_ = list.next;
    }
    return Status::Ok();
  }

  // Adds the rest, including the changes of an unfinished transaction. False if
  // some have left the memtables.
  // REQUIRES: no change is made concurrently
  StatusOr<bool> AddRest(const ReadState& state, KeyIndex* to) const {
    if (next_ < state.first_in_memtables()) return false;
    const auto add = [to](const Memtable::Cursor& change) {
      return Add({change.id(), change.tombstone(), change.row()}, to);
    };
    const Revision end(INT64_MAX);
    for (const auto& frozen : state.frozen) {
      RETURN_IF_ERROR(frozen->ForEach(next_, end, add));
    }
    RETURN_IF_ERROR(state.active->ForEach(next_, end, add));
    return true;
  }

 private:
  static Status Add(const Change& change, KeyIndex* to) {
    ASSIGN_OR_RETURN(
        const KeyRecord row,
        RestoreBatch::RowOf(change.id, change.tombstone, change.kv));
    return to->Restore(row);
  }

  Revision next_;
};

}  // namespace

DamageHandler::DamageHandler(Worker* worker, const Backend* backend,
                             Keyspace* keyspace, StoreOptions options,
                             std::function<void()> rebuilt, Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      options_(std::move(options)),
      rebuilt_(std::move(rebuilt)),
      logger_(logger) {
  keyspace->damage = this;
}

Status DamageHandler::Recover(const Status& error, uint64_t before, Wait wait,
                              int attempt) {
  // In this order: a rebuild that has replaced the index has been counted.
  const bool damaged = NoteIndexDamage();
  if (attempt == kMaxAttempts || (!damaged && before == rebuilds())) {
    ReportBackend(error);
    return error;
  }
  if (!damaged) return Status::Ok();
  if (wait == Wait::kIfShort && !failed_ &&
      backend_->Sizes().in_use_bytes > options_.index_file.rebuild_wait_bytes) {
    return UnavailableError(Format(
        "the key index is being rebuilt after damage ({}); try again shortly",
        error.message()));
  }
  const MutexLock lock(&mutex_);
  return RebuildIfDamaged();
}

bool DamageHandler::NoteIndexDamage() {
  const WriterLock lock(&keyspace_->lock);
  if (keyspace_->index.damage().ok()) return false;
  if (!std::exchange(keyspace_->rebuilding, true)) {
    worker_->Post(this, &DamageHandler::Step);
  }
  return true;
}

void DamageHandler::ReportBackend(const Status& error) const {
  if (!IsDamage(error)) return;
  if (abandoned_ || options_.on_damage == nullptr) return;
  options_.on_damage(error, /*halted=*/false);
}

void DamageHandler::Step() {
  const MutexLock lock(&mutex_);
  if (!RebuildIfDamaged().ok()) return;
  if (std::exchange(replaced_, false)) rebuilt_();
  const WriterLock alone(&keyspace_->lock);
  keyspace_->rebuilding = !keyspace_->index.damage().ok();
  if (keyspace_->rebuilding) worker_->Post(this, &DamageHandler::Step);
}

Status DamageHandler::RebuildIfDamaged() {
  Status damage;
  {
    const ReaderLock lock(&keyspace_->lock);
    damage = keyspace_->index.damage();
  }
  if (damage.ok()) return Status::Ok();
  if (error_.ok()) {
    logger_->Warn("the key index is damaged; rebuilding it from the database",
                  {{"error", damage}});
    const Time began = worker_->loop()->Now();
    const Status status = Rebuild();
    if (status.ok()) {
      const auto took = std::chrono::round<std::chrono::milliseconds>(
          worker_->loop()->Now() - began);
      logger_->Info("rebuilt the key index", {{"ms", took.count()}});
      return Status::Ok();
    }
    error_ = DataLossError(
        Format("cannot rebuild the key index: {}", status.message()));
    failed_ = true;
  }
  ReportBackend(error_);
  return error_;
}

Status DamageHandler::Rebuild() {
  StoreOptions options = options_;
  options.helper = nullptr;
  // The directory belongs to the store that has replaced this one.
  if (abandoned_) options.index_file.env = nullptr;
  // Gets the old index in the end, and frees it after the lock is released.
  Keyspace next;
  LeaseTable leases;  // the store's own are not damaged
  std::shared_ptr<const ReadState> state = keyspace_->CurrentState();
  RETURN_IF_ERROR(Restore(*state->view, options, &next, &leases, logger_,
                          NamedIndexFile::kIgnore)
                      .status());
  IndexCatchUp catch_up(state->first_in_memtables());
  state = nullptr;
  for (bool done = false; !done;) {
    // The second pass has less to do, and leaves little for the lock.
    RETURN_IF_ERROR(catch_up.AddPublished(*keyspace_, &next));
    RETURN_IF_ERROR(catch_up.AddPublished(*keyspace_, &next));
    const WriterLock own(&next.lock);
    const WriterLock lock(&keyspace_->lock);
    ASSIGN_OR_RETURN(done, catch_up.AddRest(*keyspace_->state, &next.index));
    if (!done) continue;
    keyspace_->index.Swap(&next.index);
    CountRebuild();
    if (!std::exchange(keyspace_->rebuilding, true)) {
      worker_->Post(this, &DamageHandler::Step);
    }
  }
  replaced_ = true;
  return Status::Ok();
}

}  // namespace strata::engine
