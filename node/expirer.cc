#include "node/expirer.h"

#include <algorithm>
#include <utility>

#include "engine/key_value.h"
#include "engine/store/store.h"
#include "node/clock_poller.h"
#include "node/common/errors.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {
namespace {

using engine::DeadlineTime;
using engine::DueKey;
using engine::kNoDeadline;

// The limits of one transaction. It takes at least one key of any size.
constexpr size_t kExpiryKeysMax = 512;
constexpr size_t kExpiryBytesMax = 256 << 10;
// Keys that expire one by one share a transaction for this long.
constexpr Duration kExpiryInterval = std::chrono::milliseconds(100);
// How long another member leaves a due key to the leader.
constexpr Duration kLeaderPatience = std::chrono::milliseconds(300);
// The timers are monotonic, so they notice a jump of the clock after this long.
constexpr Duration kClockPoll = std::chrono::milliseconds(500);
constexpr Duration kExpiryRetry = std::chrono::milliseconds(500);
// A backlog is deleted more slowly while this much is not flushed, because a
// full memtable would block other writes.
constexpr uint64_t kExpiryMemtableBytes = 8 << 20;
constexpr Duration kFlushPause = std::chrono::milliseconds(10);
constexpr Duration kWritersTurnMax = std::chrono::milliseconds(10);
constexpr Duration kLossReportInterval = std::chrono::minutes(1);
// A read of more keys does not look at each of them.
constexpr int64_t kCheckedKeysMax = 256;

// Every write reads its keys: a put continues the version, and a delete counts.
// An absent operation has no key.
void AddReadRanges(const etcdserverpb::PutRequest& put,
                   std::vector<KeyRange>* ranges) {
  if (!put.key().empty()) ranges->push_back({.key = put.key()});
}

void AddReadRanges(const etcdserverpb::DeleteRangeRequest& erase,
                   std::vector<KeyRange>* ranges) {
  if (!erase.key().empty()) ranges->push_back({erase.key(), erase.range_end()});
}

// A Client begins a view by counting the first key, to learn the revision.
void AddReadRanges(const etcdserverpb::RangeRequest& range,
                   std::vector<KeyRange>* ranges) {
  if (range.revision() > 0 || range.key().empty()) return;
  const bool begins_view =
      range.count_only() && range.key() == Expirer::kAllKeys.key;
  ranges->push_back(begins_view ? Expirer::kAllKeys
                                : KeyRange{range.key(), range.range_end()});
}

void AddReadRanges(const etcdserverpb::TxnRequest& txn,
                   std::vector<KeyRange>* ranges) {
  for (const etcdserverpb::Compare& compare : txn.compare()) {
    ranges->push_back({compare.key(), compare.range_end()});
  }
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      AddReadRanges(op.request_range(), ranges);
      AddReadRanges(op.request_put(), ranges);
      AddReadRanges(op.request_delete_range(), ranges);
      if (op.has_request_txn()) AddReadRanges(op.request_txn(), ranges);
    }
  }
}

// A key that cannot be read counts as changed; its reader meets the error.
bool IsUnchanged(const engine::Store& store, const DueKey& due) {
  const std::vector<engine::KeyChange> last =
      store.KeyChanges(due.key, store.revision(), 1);
  return !last.empty() && last.front().revision == due.mod_revision;
}

// Returns a callback for any thread, which posts `function` as a task.
template <typename Function>
auto OnLoop(Loop* loop, const Tasks& tasks, Function function) {
  return [loop, task = tasks.Guard(std::move(function))](const auto& value) {
    loop->Post(std::bind_front(task, value));
  };
}

}  // namespace

Expirer::Expirer(Deps deps)
    : deps_(std::move(deps)), batch_keys_(kExpiryKeysMax), tasks_(deps_.loop) {}

void Expirer::Start() {
  tasks_.Guard([this] { TakeUpDeadlines(); })();
}

void Expirer::TakeUpDeadlines() {
  const Revision foreign = deps_.store->deadlines()->first_foreign();
  if (foreign != Revision()) {
    deps_.logger->Warn(
        "etcd or an older Strata has written to this store, and may have lost "
        "deadlines; put the keys that were written since with their TTL again",
        {{"from-revision", foreign.value()}});
  }
  const MutexLock lock(&mutex_);
  if (deps_.on_next_deadline != nullptr) {
    deps_.on_next_deadline(
        std::min(deps_.store->deadlines()->next(), engine::kLastDeadline));
  }
  if (Refresh()) ScheduleNext();
}

void Expirer::Stop() {
  tasks_.Stop();
  std::vector<Waiter> waiters;
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
    if (step_at_.has_value()) deps_.loop->Cancel(timer_);
    waiters.swap(waiters_);
  }
  for (const Waiter& waiter : waiters) waiter.done(errors::Stopped());
}

DeadlineTime Expirer::WallTime(Duration ago) const {
  const Duration now(std::max<int64_t>(deps_.wall->WallNow(), 0));
  return DeadlineTime(std::chrono::floor<std::chrono::milliseconds>(now - ago));
}

// --- following the store ---

void Expirer::Notice() {
  if (count() == 0 && deps_.store->deadlines()->count() == 0) return;
  const MutexLock lock(&mutex_);
  if (!stopped_ && Refresh()) ScheduleNext();
}

bool Expirer::Refresh() {
  const engine::Deadlines& deadlines = *deps_.store->deadlines();
  // Only a snapshot lowers either number.
  const uint64_t lost = deadlines.lost();
  unreported_ += lost - std::min(lost, std::exchange(store_lost_, lost));
  unreported_ += count() - std::min(count(), deadlines.count());
  count_.store(deadlines.count(), std::memory_order_relaxed);
  if (unreported_ > 0 && (!reported_at_ || deps_.loop->Now() - *reported_at_ >=
                                               kLossReportInterval)) {
    reported_at_ = deps_.loop->Now();
    deps_.logger->Warn(
        "this member has lost deadlines, because etcd or an older Strata "
        "served its directory or sent it a snapshot; those keys expire only "
        "while another member has their deadlines, so replace this member",
        {{"deadlines", std::exchange(unreported_, 0)}});
  }
  const DeadlineTime next = deadlines.next();
  const DeadlineTime before = std::exchange(store_next_, next);
  if (next != before && !deps_.standby) {
    next_ = next;
    if (deps_.on_next_deadline != nullptr) {
      deps_.on_next_deadline(std::min(next, engine::kLastDeadline));
    }
  }
  // With a timer pending, the next step finds out by itself.
  if (!step_at_.has_value()) sweeping_ = deadlines.WantsSweep();
  return next < before || !step_at_.has_value();
}

void Expirer::Schedule(Duration delay) {
  const Time at = deps_.loop->Now() + delay;
  if (stopped_ || (step_at_.has_value() && *step_at_ <= at)) return;
  if (step_at_.has_value()) deps_.loop->Cancel(timer_);
  step_at_.reset();
  timer_ = tasks_.After(delay, [this] { Step(); });
  step_at_ = at;
}

void Expirer::ScheduleNext() {
  if (sweeping_) return Schedule(std::chrono::milliseconds(1));
  if (store_next_ == kNoDeadline) return;
  const auto left = std::clamp<std::chrono::milliseconds>(
      store_next_ - WallTime(), {}, std::chrono::hours(1));
  Schedule(std::clamp<Duration>(left, kExpiryInterval, kClockPoll));
}

// --- reads ---

bool Expirer::MayBeOverdue(DeadlineTime deadline) const {
  return deadline <= Cutoff() || deps_.clocks->HasJumped();
}

std::optional<Timestamp> Expirer::NowIfDue() const {
  const DeadlineTime now = WallTime();
  if (deps_.store->deadlines()->next() > now) return std::nullopt;
  return now;
}

Status Expirer::FindLateKeys(const KeyRange& range, Waiter* waiter) const {
  ASSIGN_OR_RETURN(const RangeResult found,
                   deps_.store->Range({.range = range,
                                       .limit = kCheckedKeysMax,
                                       .keys_only = true,
                                       .uncounted = true}));
  waiter->needs_all = found.more;
  if (found.more) return Status::Ok();
  for (const std::string_view encoded : found.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
    ASSIGN_OR_RETURN(const std::optional<Timestamp> deadline,
                     deps_.store->ReadDeadline(kv.key, found.revision));
    if (deadline.has_value() && *deadline <= waiter->cutoff) {
      waiter->keys.push_back({std::string(kv.key), kv.mod_revision});
    }
  }
  return Status::Ok();
}

bool Expirer::MayRead(const Waiter& waiter) const {
  return !waiter.needs_all && waiter.keys.empty() &&
         (!waiter.prefers_all || backlog_ || failing_);
}

void Expirer::Wait(const std::vector<KeyRange>& ranges, bool prefers_all,
                   Done done) {
  if (ranges.empty() || !IsBehind()) return done(Status::Ok());
  if (deps_.clocks->HasJumped()) {
    return deps_.clocks->AwaitChecked([this, done](const Status& checked) {
      checked.ok() ? Await(std::vector{kAllKeys}, done) : done(checked);
    });
  }
  Waiter waiter = {.cutoff = Cutoff(), .prefers_all = prefers_all};
  for (const KeyRange& range : ranges) {
    if (!FindLateKeys(range, &waiter).ok()) waiter.needs_all = true;
    if (waiter.needs_all) break;
  }
  if (MayRead(waiter)) return done(Status::Ok());
  MutexLock lock(&mutex_);
  if (stopped_) {
    lock.Unlock();
    return done(errors::Stopped());
  }
  waiter.done = std::move(done);
  waiters_.push_back(std::move(waiter));
  Schedule(Duration::zero());
}

void Expirer::Await(const etcdserverpb::InternalRaftRequest& request,
                    Done done) {
  std::vector<KeyRange> ranges;
  AddReadRanges(request.range(), &ranges);
  AddReadRanges(request.put(), &ranges);
  AddReadRanges(request.delete_range(), &ranges);
  AddReadRanges(request.txn(), &ranges);
  Wait(ranges, /*prefers_all=*/request.has_range(), std::move(done));
}

void Expirer::Await(const etcdserverpb::TxnRequest& request, Done done) {
  std::vector<KeyRange> ranges;
  AddReadRanges(request, &ranges);
  Wait(ranges, /*prefers_all=*/false, std::move(done));
}

void Expirer::Await(const etcdserverpb::RangeRequest& request, Done done) {
  std::vector<KeyRange> ranges;
  AddReadRanges(request, &ranges);
  Await(ranges, std::move(done));
}

std::optional<std::vector<DueKey>> Expirer::Release(const Status& error) {
  std::vector<Waiter> waiters;
  {
    const MutexLock lock(&mutex_);
    waiters.swap(waiters_);
  }
  std::optional<std::vector<DueKey>> awaited;
  for (Waiter& waiter : waiters) {
    std::erase_if(waiter.keys, [this](const DueKey& key) {
      return !IsUnchanged(*deps_.store, key);
    });
    // The clock has been set back or outvoted, so its keys may be live.
    if (const DeadlineTime cutoff = Cutoff(); cutoff < waiter.cutoff) {
      waiter.cutoff = cutoff;
      waiter.needs_all = true;
    }
    if (next_.load() > waiter.cutoff || MayRead(waiter)) {
      waiter.done(Status::Ok());
    } else if (!error.ok()) {
      waiter.done(error);
    } else {
      if (!awaited.has_value()) awaited.emplace();
      if (!waiter.needs_all && awaited->size() < batch_keys_) {
        awaited->insert(awaited->end(), waiter.keys.begin(), waiter.keys.end());
      }
      const MutexLock lock(&mutex_);
      waiters_.push_back(std::move(waiter));
    }
  }
  return awaited;
}

// --- deleting ---

void Expirer::Step() {
  {
    const MutexLock lock(&mutex_);
    if (step_at_.has_value()) deps_.loop->Cancel(timer_);
    step_at_.reset();
  }
  if (in_flight_) return;
  const bool checked = deps_.clocks->IsChecked();
  engine::Deadlines* const deadlines = deps_.store->deadlines();
  const DeadlineTime before = deadlines->next();
  const Status swept = deadlines->Sweep();
  StatusOr<engine::Deadlines::Due> due =
      deadlines->FindDue(WallTime(), batch_keys_);
  {
    const MutexLock lock(&mutex_);
    Refresh();
    sweeping_ = sweeping_ && swept.ok();
  }
  if (!due.ok()) return Failed(due.status());
  backlog_ = due->more;
  std::optional<std::vector<DueKey>> keys = Release(Status::Ok());
  const bool awaited = keys.has_value();
  if (!awaited) keys.emplace();
  if (MayPropose(*due, awaited)) {
    keys->insert(keys->end(), due->keys.begin(), due->keys.end());
  }
  if (!keys->empty()) {
    return checked ? Propose(*std::move(keys)) : AwaitClock();
  }
  const MutexLock lock(&mutex_);
  if (due->more && (due->keys.empty() || deadlines->next() > before)) {
    return Schedule(Duration::zero());
  }
  ScheduleNext();
}

bool Expirer::MayPropose(const engine::Deadlines::Due& due, bool awaited) {
  if (due.keys.empty() || deps_.standby) {
    stands_in_ = stands_in_ && due.more;
    return false;
  }
  const Time now = deps_.loop->Now();
  if (std::exchange(oldest_, due.keys.front()) != due.keys.front()) {
    oldest_since_ = now;
  }
  const bool paced = due.more || awaited || !proposed_at_.has_value() ||
                     now - *proposed_at_ >= kExpiryInterval;
  const bool stays = stands_in_ || now - oldest_since_ >= kLeaderPatience;
  switch (deps_.role()) {
    case Role::kAlone:
    case Role::kLeader:
      return paced;
    case Role::kFollower:
      stands_in_ = stays;
      return paced && stays;
    case Role::kLeaderless:
      return awaited;  // so that the read gets an error
  }
  return false;
}

// The next step searches again, by the time that the other clocks agree on.
void Expirer::AwaitClock() {
  in_flight_ = true;
  deps_.clocks->AwaitChecked(
      OnLoop(deps_.loop, tasks_, [this](const Status& checked) {
        in_flight_ = false;
        checked.ok() ? Step() : Failed(checked);
      }));
}

void Expirer::Propose(std::vector<DueKey> keys) {
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  size_t count = 0;
  for (size_t bytes = 0;
       count < std::min(keys.size(), batch_keys_) && bytes < kExpiryBytesMax;) {
    bytes += keys[count++].key.size();
  }
  keys.resize(count);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  etcdserverpb::TxnRequest* const txn = request->mutable_txn();
  for (DueKey& due : keys) {
    etcdserverpb::Compare* const compare = txn->add_compare();
    compare->set_target(etcdserverpb::Compare::MOD);
    compare->set_key(due.key);
    compare->set_mod_revision(due.mod_revision.value());
    txn->add_success()->mutable_request_delete_range()->set_key(
        std::move(due.key));
  }
  in_flight_ = true;
  proposed_at_ = deps_.loop->Now();
  // While others write, a backlog leaves the loop to them for about as long as
  // finding and deleting these keys has taken.
  const auto pause = [this, revision = deps_.store->revision()] {
    const bool others_write = deps_.store->revision() > revision + 1;
    if (!backlog_ || !others_write) return Duration::zero();
    return std::min(2 * (deps_.loop->Now() - *proposed_at_), kWritersTurnMax);
  };
  // Posted, because the reply may come at once, or in the middle of a batch.
  deps_.propose(
      request,
      OnLoop(deps_.loop, tasks_, [this, pause](const StatusOr<bool>& deleted) {
        const Duration delay = pause();
        if (delay == Duration::zero()) return Proposed(deleted);
        tasks_.After(delay, [this, deleted] { Proposed(deleted); });
      }));
}

// One key that has been written meanwhile fails the whole transaction. It is no
// longer due then, and smaller transactions meet fewer such keys.
void Expirer::Proposed(const StatusOr<bool>& deleted) {
  in_flight_ = false;
  const Reason reason = deleted.status().reason();
  const bool users_changed =
      reason == Reason::kAuthOldRevision || reason == Reason::kUserEmpty;
  if (!deleted.ok() && !users_changed) return Failed(deleted.status());
  if (deleted.ok()) {
    failing_ = false;
    stands_in_ = stands_in_ && *deleted;
    batch_keys_ = std::clamp<size_t>(
        *deleted ? batch_keys_ * 2 : batch_keys_ / 2, 1, kExpiryKeysMax);
    if (deps_.store->memtable_bytes() < kExpiryMemtableBytes) return Step();
  }
  const MutexLock lock(&mutex_);
  Schedule(kFlushPause);
}

void Expirer::Failed(const Status& error) {
  const Status failure = error.WithHint(
      "a key that has passed its deadline could not be deleted; it will be "
      "tried again");
  if (!failing_.exchange(true)) {
    deps_.logger->Warn("cannot delete expired keys; will try again",
                       {{"error", error}});
  }
  Release(failure);
  const MutexLock lock(&mutex_);
  if (step_at_.has_value() && waiters_.empty()) {
    deps_.loop->Cancel(timer_);
    step_at_.reset();
  }
  Schedule(kExpiryRetry);
}

}  // namespace strata::node
