#include "client/store/history.h"

#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "client/store/keep.h"
#include "client/store/watches.h"
#include "db/changes.h"
#include "db/key_bounds.h"
#include "rpc/api/history_call.h"
#include "strata/sources.h"

namespace strata::client {
namespace {

// Appends the page's changes, and returns its position.
StatusOr<rpc::HistoryPage> ReadHistoryPage(
    const ReadCall& call, std::string_view method,
    const rpc::HistoryCall& request, std::vector<WatchedChange>* changes) {
  ASSIGN_OR_RETURN(std::string response, call(method, request.Encode()));
  const auto bytes = std::make_shared<const std::string>(std::move(response));
  ASSIGN_OR_RETURN(rpc::HistoryPage page, rpc::HistoryPage::Decode(*bytes));
  for (const std::string_view event : std::exchange(page.events, {})) {
    ASSIGN_OR_RETURN(WatchedChange change,
                     WatchUpdate::Event::Decode(event).ToChange(bytes));
    changes->push_back(std::move(change));
  }
  return page;
}

Status StuckPageError() {
  return InternalError("the response of strata.History does not advance");
}

class RemoteChanges : public ChangeSource {
 public:
  RemoteChanges(ReadCall call, ReplayChanges replay,
                const ChangesOptions& options, bool serializable)
      : call_(std::move(call)),
        replay_(std::move(replay)),
        keys_(api::KeyBounds::Of(options)),
        next_{.key = keys_.range().key,
              .range_end = keys_.range().end,
              .after = options.after,
              .until = options.until,
              .prev_kv = options.prev_kv,
              .serializable = serializable} {}

  // Reads the first changes, which also resolves until().
  Status Start() {
    ASSIGN_OR_RETURN(first_, Read());
    return Status::Ok();
  }
  Revision until() const { return next_.until; }

  StatusOr<std::vector<WatchedChange>> Read() override {
    std::vector<WatchedChange> changes = std::exchange(first_, {});
    while (changes.empty() && !done_) {
      RETURN_IF_ERROR(replayed_ ? ReadReplayed(&changes) : ReadPage(&changes));
    }
    return changes;
  }

 private:
  Status ReadPage(std::vector<WatchedChange>* changes) {
    const StatusOr<rpc::HistoryPage> page =
        ReadHistoryPage(call_, rpc::kChangesMethod, next_, changes);
    // In a mixed cluster this may happen at any page.
    if (page.status().code() == Code::kUnimplemented) return BeginReplay();
    RETURN_IF_ERROR(WithGapHint(page.status(), call_, keys_.range(),
                                next_.after, next_.serializable));
    done_ = page->after >= page->until;
    if (!done_ && std::tie(page->after, page->taken) <=
                      std::tie(next_.after, next_.taken)) {
      return StuckPageError();
    }
    next_.after = page->after;
    next_.taken = page->taken;
    next_.until = page->until;
    return Status::Ok();
  }

  Status BeginReplay() {
    replayed_ = replay_({.begin = keys_.begin,
                         .end = keys_.end,
                         .after = next_.after,
                         .until = next_.until,
                         .prev_kv = next_.prev_kv});
    next_.until = replayed_->until();
    for (uint64_t i = 0; i < next_.taken; ++i) replayed_->Next();
    return replayed_->status();
  }

  // One at a time, so that an error follows the changes before it.
  Status ReadReplayed(std::vector<WatchedChange>* changes) {
    if (std::exchange(has_replayed_, true)) replayed_->Next();
    done_ = !replayed_->Valid();
    if (!done_) changes->push_back(**replayed_);
    return replayed_->status();
  }

  const ReadCall call_;
  const ReplayChanges replay_;
  const api::KeyBounds keys_;
  rpc::HistoryCall next_;  // borrows from keys_
  bool done_ = false;
  std::vector<WatchedChange> first_;
  std::optional<ChangeIterator> replayed_;
  bool has_replayed_ = false;
};

StatusOr<std::vector<WatchedChange>> ReadKeyPages(const ReadCall& call,
                                                  rpc::HistoryCall next) {
  const int64_t limit = next.limit;
  std::vector<WatchedChange> history;
  for (;;) {
    ASSIGN_OR_RETURN(
        const rpc::HistoryPage page,
        ReadHistoryPage(call, rpc::kKeyHistoryMethod, next, &history));
    if (limit > 0) next.limit = limit - std::ssize(history);
    if (page.until <= Revision() || (limit > 0 && next.limit <= 0)) {
      return history;
    }
    if (next.until > Revision() && page.until >= next.until) {
      return StuckPageError();
    }
    next.until = page.until;
  }
}

}  // namespace

StatusOr<Revision> RevisionAt(const ReadCall& call, Timestamp time,
                              bool serializable) {
  const rpc::HistoryCall request = {
      .time_nanos = Duration(time.time_since_epoch()).count(),
      .serializable = serializable};
  const auto response = call(rpc::kRevisionAtMethod, request.Encode());
  if (response.status().code() == Code::kUnimplemented) {
    return UnimplementedError(
               "the server has no times: it is etcd, a proxy, or Strata 1.0 or "
               "older; read by revision instead")
        .WithReason(Reason::kTimesUnsupported);
  }
  RETURN_IF_ERROR(response.status());
  ASSIGN_OR_RETURN(const engine::TimeBounds bounds,
                   rpc::DecodeTimeBounds(*response));
  return bounds.Exact();
}

StatusOr<std::vector<WatchedChange>> KeyHistory(const ReadCall& call,
                                                std::string_view key,
                                                const HistoryOptions& options,
                                                bool serializable) {
  auto history = api::RetryIfOvertaken([&] {
    return ReadKeyPages(call, {.key = key,
                               .until = options.revision,
                               .limit = options.limit,
                               .serializable = serializable});
  });
  RETURN_IF_ERROR(WithGapHint(history.status(), call, {.key = key},
                              options.revision, serializable));
  return history;
}

ChangeIterator Changes(ReadCall call, ReplayChanges replay,
                       const ChangesOptions& options, bool serializable) {
  // Without keys, a replay only checks the revisions.
  if (api::KeyBounds::Of(options).empty()) return replay(options);
  auto changes = std::make_unique<RemoteChanges>(
      std::move(call), std::move(replay), options, serializable);
  if (Status started = changes->Start(); !started.ok()) {
    return ChangeIterator(std::move(started));
  }
  const Revision until = changes->until();
  return {std::move(changes), until};
}

}  // namespace strata::client
