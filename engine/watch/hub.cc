#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/host/fault_domain.h"
#include "base/limits.h"
#include "engine/errors.h"
#include "engine/watch/hub_impl.h"

namespace strata::engine {
namespace {

// Lists the events of the response's runs, unless there are more than `most`.
void ListRuns(size_t most, WatchResponse* response) {
  size_t count = 0;
  for (const EventRun& run : response->runs) count += run.end - run.begin;
  if (count == 0 || count > most) return;
  response->events.reserve(count);
  for (const EventRun& run : std::exchange(response->runs, {})) {
    response->events.insert(response->events.end(),
                            run.list->data() + run.begin,
                            run.list->data() + run.end);
  }
}

}  // namespace

// A client's handle to its stream.
class WatchHubImpl::Handle final : public WatchStream {
 public:
  Handle(WatchHubImpl* hub, std::shared_ptr<Stream> stream)
      : hub_(hub), stream_(std::move(stream)) {}
  ~Handle() override {
    FaultDomain::Cleanup([this] {
      const MutexLock lock(&hub_->mutex_);
      if (!FaultDomain::CurrentIsBroken()) hub_->Close(stream_.get());
    });
  }

  void Watch(const WatchRequest& request) override {
    const MutexLock lock(&hub_->mutex_);
    hub_->Watch(stream_.get(), request);
  }
  void Refuse(const std::string& reason) override {
    const MutexLock lock(&hub_->mutex_);
    hub_->Refuse(stream_.get(), reason);
  }
  void Cancel(WatchId id) override {
    const MutexLock lock(&hub_->mutex_);
    hub_->Cancel(stream_.get(), id);
  }
  std::vector<WatchId> CancelFor(
      const std::function<std::string(const KeyRange&)>& why) override {
    const MutexLock lock(&hub_->mutex_);
    return hub_->CancelFor(stream_.get(), why);
  }
  void RequestProgress() override {
    const MutexLock lock(&hub_->mutex_);
    hub_->RequestProgress(stream_.get());
  }
  std::optional<WatchResponse> Next() override {
    std::optional<WatchResponse> response;
    {
      const MutexLock lock(&hub_->mutex_);
      if (FaultDomain::CurrentIsBroken()) return response;
      response = hub_->Next(stream_.get());
    }
    if (!response.has_value()) return response;
    ListRuns(SIZE_MAX, &*response);
    const Status read = ReadPrev(*response);
    if (read.ok()) return response;
    CancelBecause(response->id, read.message());
    return Next();
  }
  bool NextAll(std::vector<SharedResponse>* responses) override {
    const size_t before = responses->size();
    bool more = true;
    {
      const MutexLock lock(&hub_->mutex_);
      more = hub_->NextAll(stream_.get(), responses);
    }
    for (size_t i = before; i < responses->size(); ++i) {
      ListRuns(LargeRevision::kChanges, &(*responses)[i].response);
    }
    while (CancelDamaged(responses)) more = true;
    return more;
  }
  size_t controls() const override {
    const MutexLock lock(&hub_->mutex_);
    return stream_->controls.size();
  }
  size_t watchers() const override {
    const MutexLock lock(&hub_->mutex_);
    return stream_->watchers.size();
  }

 private:
  // Usually the feeder has read the values already. Call without the mutex.
  Status ReadPrev(const WatchResponse& response) const {
    if (!response.prev_kv) return Status::Ok();
    for (const auto& event : response.events) {
      RETURN_IF_ERROR(event->ReadPrev(*hub_->store_));
    }
    // Longer runs have theirs before they are delivered.
    for (const EventRun& run : response.runs) {
      const size_t end = hub_->large_damage_ ? run.end : run.begin + 1;
      for (size_t i = run.begin; i < end; ++i) {
        RETURN_IF_ERROR((*run.list)[i]->ReadPrev(*hub_->store_));
      }
    }
    return Status::Ok();
  }

  // Cancels the watchers of the first response that has a damaged previous
  // value, and drops their events. Returns whether there was such a response.
  bool CancelDamaged(std::vector<SharedResponse>* responses) {
    for (const SharedResponse& shared : *responses) {
      const Status read = ReadPrev(shared.response);
      if (read.ok()) continue;
      std::vector<WatchId> ids = shared.also_for;
      ids.push_back(shared.response.id);
      for (const WatchId id : ids) CancelBecause(id, read.message());
      DropEvents(ids, responses);
      // Progress would claim that the dropped events do not exist.
      std::erase_if(*responses, [](const SharedResponse& left) {
        const WatchResponse& response = left.response;
        return !response.created && !response.canceled &&
               response.events.empty() && response.runs.empty();
      });
      return true;
    }
    return false;
  }

  void CancelBecause(WatchId id, const std::string& reason) {
    const MutexLock lock(&hub_->mutex_);
    hub_->Cancel(stream_.get(), id, reason);
  }

  WatchHubImpl* const hub_;
  const std::shared_ptr<Stream> stream_;
};

std::unique_ptr<WatchHub> WatchHub::New(Store* store, Loop* feeder,
                                        const WatchHubOptions& options,
                                        Logger* logger) {
  return std::make_unique<WatchHubImpl>(store, feeder, options, logger,
                                        /*max_large_bytes=*/0);
}

WatchHubImpl::WatchHubImpl(Store* store, Loop* feeder,
                           const WatchHubOptions& options, Logger* logger,
                           uint64_t max_large_bytes, uint64_t max_watchers,
                           uint64_t burst_events)
    : store_(store),
      feeder_(feeder),
      options_(options),
      max_watchers_(max_watchers),
      burst_events_(burst_events),
      logger_(logger),
      tasks_(feeder),
      large_events_{.max_bytes = max_large_bytes},
      random_(options.random_seed),
      interests_(random_.Next()),
      window_(limits::kWatchWindowEvents, limits::kWatchWindowBytes) {}

WatchHubImpl::~WatchHubImpl() {
  tasks_.Stop();
  const MutexLock lock(&mutex_);
  CHECK(streams_.empty()) << "a stream is left";
}

std::unique_ptr<WatchStream> WatchHubImpl::NewStream(
    std::function<void()> on_ready, WatchOutlet outlet) {
  auto stream =
      std::make_shared<Stream>(std::move(on_ready), std::move(outlet));
  const MutexLock lock(&mutex_);
  streams_.insert(stream);
  return std::make_unique<Handle>(this, std::move(stream));
}

WatchCounters WatchHubImpl::counters() const {
  const MutexLock lock(&mutex_);
  return {.watch_stream_total = static_cast<int64_t>(streams_.size()),
          .watcher_total = static_cast<int64_t>(watchers_),
          .slow_watcher_total = static_cast<int64_t>(behind_.size()),
          .pending_events_total = static_cast<int64_t>(pending_events_),
          .events_total = events_taken_};
}

size_t WatchHubImpl::window_bytes() const {
  const MutexLock lock(&mutex_);
  return window_.bytes();
}

void WatchHubImpl::Close(Stream* stream) {
  stream->closed = true;
  while (!stream->watchers.empty()) {
    RemoveWatcher(stream->watchers.begin()->second.get());
  }
  if (stream->progress_timer.has_value()) {
    feeder_->Cancel(*stream->progress_timer);
  }
  progress_wanted_.erase(stream);
  streams_.erase(stream->shared_from_this());
}

// --- watchers ---

Status WatchHubImpl::CheckRequest(const Stream& stream, const KeyRange& range,
                                  const WatchRequest& request) const {
  if (!range.single() && !range.open_ended() && range.key >= range.end) {
    return InvalidArgumentError("mvcc: watcher range is empty");
  }
  if (stream.watchers.contains(request.id)) {
    return InvalidArgumentError(
        "mvcc: duplicate watch ID provided on the WatchStream");
  }
  // As in newer etcd; 3.4 takes -1 for "from now on" and refuses lower values.
  if (request.start < Revision(0)) return errors::Compacted();
  if (watchers_ >= max_watchers_) {
    return ResourceExhaustedError("etcdserver: too many requests")
        .WithReason(Reason::kTooManyRequests);
  }
  return Status::Ok();
}

void WatchHubImpl::Watch(Stream* stream, const WatchRequest& request) {
  const KeyRange range = WatchedRange(request.range);
  // Ids are assigned as in etcd: those that the client chose are skipped, and
  // the first is 0, although a client cannot request 0.
  WatchRequest chosen = request;
  if (request.id == WatchId(0)) {
    while (stream->watchers.contains(stream->next_id)) ++stream->next_id;
    chosen.id = stream->next_id;
  }
  const Status status = CheckRequest(*stream, range, chosen);
  if (status.ok()) {
    if (request.id == WatchId(0)) ++stream->next_id;
    if (watchers_ == 0) Wake();
  }
  const Revision now = store_->revision();
  stream->controls.push_back({.id = status.ok() ? chosen.id : kNoWatchId,
                              .revision = now,
                              .created = true,
                              .canceled = !status.ok(),
                              .cancel_reason = status.message()});
  if (status.ok()) AddWatcher(stream, range, chosen, now);
}

void WatchHubImpl::AddWatcher(Stream* stream, const KeyRange& range,
                              const WatchRequest& request, Revision now) {
  auto owned = std::make_unique<Watcher>();
  Watcher* const watcher = owned.get();
  watcher->stream = stream;
  watcher->id = request.id;
  watcher->prev_kv = request.prev_kv;
  watcher->no_put = request.no_put;
  watcher->no_delete = request.no_delete;
  watcher->fragment = request.fragment;
  watcher->progress_notify = request.progress_notify;
  watcher->next = request.start == Revision(0) ? now + 1 : request.start;
  watcher->seen = watcher->next - 1;
  watcher->interest = interests_.Add(range, watcher);
  watcher->interest_slot = watcher->interest->watchers.size() - 1;
  JoinSynced(watcher);
  stream->watchers.emplace(request.id, std::move(owned));
  ++watchers_;
  if (watcher->next <= fed_) {
    behind_.Add(watcher);
    Post();
  }
  if (watcher->progress_notify && !stream->progress_timer.has_value()) {
    SetProgressTimer(stream);
  }
}

void WatchHubImpl::RemoveWatcher(Watcher* watcher) {
  ClearProgressDue(watcher);
  ReleasePending(watcher);
  if (watcher->behind) behind_.Remove(watcher);
  LeaveSynced(watcher);
  Watcher* const moved =
      interests_.Remove(watcher->interest, watcher->interest_slot);
  if (moved != nullptr) moved->interest_slot = watcher->interest_slot;
  watcher->stream->watchers.erase(watcher->id);
  if (--watchers_ == 0) Sleep();
}

void WatchHubImpl::Refuse(Stream* stream, const std::string& reason) {
  stream->controls.push_back({.id = kNoWatchId,
                              .revision = store_->revision(),
                              .created = true,
                              .canceled = true,
                              .cancel_reason = reason});
}

void WatchHubImpl::Cancel(Stream* stream, WatchId id, std::string reason) {
  const auto found = stream->watchers.find(id);
  if (found == stream->watchers.end()) return;
  RemoveWatcher(found->second.get());
  stream->controls.push_back({.id = id,
                              .revision = store_->revision(),
                              .canceled = true,
                              .cancel_reason = std::move(reason)});
}

std::vector<WatchId> WatchHubImpl::CancelFor(
    Stream* stream, const std::function<std::string(const KeyRange&)>& why) {
  std::vector<std::pair<WatchId, std::string>> ended;
  for (const auto& [id, watcher] : stream->watchers) {
    std::string reason = why(watcher->interest->range());
    if (!reason.empty()) ended.emplace_back(id, std::move(reason));
  }
  std::vector<WatchId> ids;
  for (auto& [id, reason] : ended) {
    Cancel(stream, id, std::move(reason));
    ids.push_back(id);
  }
  return ids;
}

void WatchHubImpl::CallAll() {
  tasks_.Post([this] {
    Fed fed;
    {
      const MutexLock lock(&mutex_);
      for (const auto& stream : streams_) Touch(stream.get(), &fed);
    }
    Finish(&fed);
  });
}

void WatchHubImpl::QueueStep(std::function<void()> step, uint64_t client) {
  const MutexLock lock(&mutex_);
  steps_.Push(client, std::move(step));
  if (!std::exchange(stepping_, true)) PostStep();
}

void WatchHubImpl::PostStep() {
  tasks_.Post([this] { RunStep(); });
}

void WatchHubImpl::RunStep() {
  MutexLock lock(&mutex_);
  std::function<void()> step = steps_.Pop();
  lock.Unlock();
  std::exchange(step, nullptr)();
  lock.Lock();
  stepping_ = !steps_.empty();
  if (stepping_) PostStep();
}

void WatchHubImpl::RequestProgress(Stream* stream) {
  if (stream->watchers.empty()) return;
  const Revision now = store_->revision();
  for (const auto& [id, watcher] : stream->watchers) {
    if (watcher->next > now + 1) return;
  }
  stream->progress_wanted = now;
  progress_wanted_.insert(stream);
}

// If Published() does not see awake_ set, its change was already in the store,
// so the revision read below includes it.
void WatchHubImpl::Wake() {
  store_->HoldChanges(Revision(1));
  awake_.exchange(true);
  fed_ = store_->revision();
  store_->HoldChanges(fed_ + 1);
}

void WatchHubImpl::Sleep() {
  awake_.store(false, std::memory_order_seq_cst);
  store_->HoldChanges(Revision(0));
}

void WatchHubImpl::Check() const {
  const MutexLock lock(&mutex_);
  interests_.Check();
  size_t watchers = 0, pending = 0, behind = 0, progress_due = 0;
  for (const auto& stream : streams_) {
    size_t of_stream = 0, ready = 0, fed = 0;
    for (const auto& [id, watcher] : stream->watchers) {
      ++watchers;
      progress_due += watcher->progress_due ? 1 : 0;
      of_stream += watcher->pending.size();
      if (!watcher->pending.empty()) ++ready;
      CHECK(!watcher->fed || !watcher->pending.empty());
      fed += watcher->fed ? 1 : 0;
      if (watcher->behind) CHECK(behind_.Has(*watcher));
      behind += watcher->behind ? 1 : 0;
      CHECK(!watcher->behind || watcher->next <= fed_);
      CHECK(std::is_sorted(watcher->pending.begin(), watcher->pending.end()));
      CHECK(watcher->interest->watchers[watcher->interest_slot] ==
            watcher.get());
      CHECK_EQ(watcher->behind,
               watcher->interest_slot >= watcher->interest->synced);
      CHECK_EQ(watcher->interest->chosen, 0u);
    }
    for (Watcher* at = stream->ready.front(); at != nullptr;
         at = at->ready_after) {
      CHECK(!at->pending.empty());
      --ready;
    }
    CHECK_EQ(ready, 0u);
    CHECK_EQ(fed, stream->fed);
    CHECK_EQ(of_stream, stream->pending_events);
    pending += of_stream;
  }
  CHECK_EQ(watchers, watchers_);
  CHECK_EQ(pending, pending_events_);
  CHECK_EQ(behind, behind_.size());
  CHECK_EQ(progress_due, progress_due_);
}

}  // namespace strata::engine
