#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "engine/watch/hub_impl.h"

// A stream's next response: first the outcomes of its requests, then events,
// then progress.
namespace strata::engine {
namespace {

// An emptied watcher keeps capacity for this many events: most get one at a
// time.
constexpr size_t kKeptPending = 2;
// The initial capacity of SharedResponse::also_for.
constexpr size_t kFirstSharers = 16;

}  // namespace

void DropEvents(const std::vector<WatchId>& watchers,
                std::vector<SharedResponse>* responses) {
  const auto dropped = [&watchers](WatchId id) {
    return std::ranges::find(watchers, id) != watchers.end();
  };
  for (auto& [response, also_for] : *responses) {
    std::erase_if(also_for, dropped);
    if (also_for.empty() || !dropped(response.id)) continue;
    response.id = also_for.front();
    also_for.erase(also_for.begin());
  }
  std::erase_if(*responses, [&dropped](const SharedResponse& shared) {
    const WatchResponse& response = shared.response;
    return !(response.events.empty() && response.runs.empty()) &&
           dropped(response.id);
  });
}

std::optional<WatchResponse> WatchHubImpl::Next(Stream* stream) {
  stream->idle = false;
  if (!stream->controls.empty()) {
    WatchResponse response = std::move(stream->controls.front());
    stream->controls.pop_front();
    return response;
  }
  while (Watcher* const watcher = stream->ready.front()) {
    auto response = TakeEvents(watcher);
    if (response.has_value()) return response;
  }
  auto response = TakeProgress(stream);
  stream->idle = !response.has_value();
  return response;
}

bool WatchHubImpl::NextAll(Stream* stream,
                           std::vector<SharedResponse>* responses) {
  for (size_t bytes = 0; bytes < limits::kWatchResponseBytes;) {
    std::optional<WatchResponse> next = Next(stream);
    if (!next.has_value()) return false;
    responses->push_back({.response = *std::move(next)});
    auto& [response, also_for] = responses->back();
    if (!response.runs.empty()) return true;
    size_t each = sizeof(WatchResponse);
    for (const auto& event : response.events) each += event->bytes();
    for (bytes += each; bytes < limits::kWatchResponseBytes; bytes += each) {
      Watcher* const watcher = stream->ready.front();
      if (watcher == nullptr || !WaitsFor(*watcher, response)) break;
      also_for.reserve(kFirstSharers);
      also_for.push_back(watcher->id);
      watcher->seen = response.events.back()->revision();
      Taken(watcher, watcher->pending.size());
    }
  }
  return true;
}

bool WatchHubImpl::WaitsFor(const Watcher& watcher,
                            const WatchResponse& response) const {
  if (watcher.pending.size() != response.events.size() ||
      watcher.pending_header != response.revision ||
      watcher.prev_kv != response.prev_kv ||
      watcher.fragment != response.fragment ||
      !window_.Has(watcher.pending.front())) {
    return false;
  }
  for (size_t i = 0; i < watcher.pending.size(); ++i) {
    if (window_.at(watcher.pending[i]) != response.events[i]) return false;
  }
  return true;
}

// An emptied watcher may let the stream's watchers that are behind be fed.
void WatchHubImpl::Emptied(Watcher* watcher) {
  Stream* const stream = watcher->stream;
  if (watcher->pending.capacity() > kKeptPending)
    watcher->pending.shrink_to_fit();
  if (watcher->fed) --stream->fed;
  watcher->fed = false;
  if (stream->behind > 0 && stream->fed == 0) Post();
}

// Takes whole revisions, up to about the size of a response. Returns nullopt if
// the events have left the window: the watcher has fallen behind.
std::optional<WatchResponse> WatchHubImpl::TakeEvents(Watcher* watcher) {
  if (!window_.Has(watcher->pending.front())) {
    FallBehind(watcher);
    return std::nullopt;
  }
  WatchResponse response{.id = watcher->id,
                         .revision = watcher->pending_header,
                         .prev_kv = watcher->prev_kv,
                         .fragment = watcher->fragment};
  const std::vector<uint64_t>& pending = watcher->pending;
  size_t taken = 0;
  if (const LargeDelivery* const large = window_.large_at(pending.front())) {
    response.runs = large->runs.at(watcher);
    for (const EventRun& run : response.runs) {
      events_taken_ += run.end - run.begin;
    }
    --events_taken_;  // Taken counts the number as one event
    taken = 1;
  } else {
    response.events.reserve(
        std::min<size_t>(pending.size(), limits::kWatchPendingEvents));
    for (size_t bytes = 0; taken < pending.size(); ++taken) {
      const auto& event = window_.at(pending[taken]);
      if (event == nullptr) break;  // a large revision has its own response
      if (bytes >= limits::kWatchResponseBytes &&
          event->revision() != response.events.back()->revision()) {
        break;
      }
      bytes += event->bytes();
      response.events.push_back(event);
    }
  }
  watcher->seen = response.events.empty() ? watcher->pending_from
                                          : response.events.back()->revision();
  if (taken < pending.size()) {
    const auto& event = window_.at(pending[taken]);
    watcher->pending_from = event != nullptr
                                ? event->revision()
                                : window_.large_at(pending[taken])->revision;
  }
  Taken(watcher, taken);
  return response;
}

void WatchHubImpl::Taken(Watcher* watcher, size_t count) {
  for (size_t i = 0; i < count; ++i) window_.Release(watcher->pending[i]);
  Stream* const stream = watcher->stream;
  stream->ready.Erase(watcher);
  watcher->pending.erase(watcher->pending.begin(),
                         watcher->pending.begin() + static_cast<long>(count));
  if (watcher->pending.empty()) {
    Emptied(watcher);
  } else {
    stream->ready.PushBack(watcher);
  }
  stream->pending_events -= count;
  pending_events_ -= count;
  events_taken_ += count;
  watcher->quiet = false;
}

void WatchHubImpl::ReleasePending(Watcher* watcher) {
  if (watcher->pending.empty()) return;
  for (const uint64_t number : watcher->pending) window_.Release(number);
  Stream* const stream = watcher->stream;
  stream->pending_events -= watcher->pending.size();
  pending_events_ -= watcher->pending.size();
  stream->ready.Erase(watcher);
  watcher->pending.clear();
  Emptied(watcher);
}

void WatchHubImpl::FallBehind(Watcher* watcher) {
  CHECK(!watcher->pending.empty());
  ReleasePending(watcher);
  watcher->next = watcher->pending_from;
  if (!watcher->behind) behind_.Add(watcher);
  Post();
}

// REQUIRES: nothing is ready
bool WatchHubImpl::MayTellProgress(const Stream& stream) const {
  if (stream.behind > 0 || stream.watchers.empty()) return false;
  for (const auto& [id, watcher] : stream.watchers) {
    if (watcher->next > fed_ + 1) return false;  // begins in the future
  }
  return true;
}

std::optional<WatchResponse> WatchHubImpl::TakeProgress(Stream* stream) {
  while (!stream->progress_due.empty()) {
    const WatchId id = stream->progress_due.front();
    stream->progress_due.pop_front();
    const auto found = stream->watchers.find(id);
    if (found == stream->watchers.end()) continue;
    Watcher& watcher = *found->second;
    // The watcher that was due is gone, and a new one has the same ID.
    if (!watcher.progress_due) continue;
    ClearProgressDue(&watcher);
    if (watcher.behind || watcher.next > fed_ + 1) continue;
    watcher.seen = fed_;
    return WatchResponse{.id = id, .revision = fed_};
  }
  if (!stream->progress_wanted.has_value() || fed_ < *stream->progress_wanted ||
      !MayTellProgress(*stream)) {
    return std::nullopt;
  }
  stream->progress_wanted.reset();
  progress_wanted_.erase(stream);
  return WatchResponse{.id = kNoWatchId, .revision = fed_};
}

}  // namespace strata::engine
