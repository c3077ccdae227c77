#include "library/client/history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/key_bounds.h"
#include "library/client/keep.h"
#include "library/db/changes.h"
#include "rpc/api/history_call.h"
#include "rpc/channel/watches.h"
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

class RemoteChanges : public api::SelectedChanges {
 public:
  RemoteChanges(ReadCall call, ChangesFallback fallback,
                const api::ChangeQuery& query, bool serializable)
      : SelectedChanges(query),
        call_(std::move(call)),
        fallback_(std::move(fallback)),
        serializable_(serializable),
        next_(query.position) {}

  // Resolves the position, with the first page unless that would move it.
  Status Start() {
    if (next_.reverse && next_.until <= Revision()) {
      ASSIGN_OR_RETURN(const Db* const db, fallback_.db.Get());
      ASSIGN_OR_RETURN(
          const RangeResult now,
          db->Range({.range = {.key = rest().keys.begin}, .count_only = true}));
      next_.until = now.revision;
    }
    const Revision until = next_.until;
    RETURN_IF_ERROR(NoteEarlierPurges());
    RETURN_IF_ERROR(ReadPage());
    return Resolve(std::max(until, next_.until));
  }

 private:
  StatusOr<std::vector<WatchedChange>> ReadSelected() override {
    while (page_.empty() && !emulated_ && !next_.done())
      RETURN_IF_ERROR(ReadPage());
    if (emulated_) return emulated_->Read();
    return std::exchange(page_, {});
  }

  StatusOr<std::vector<HistoryGap>> Gaps(const GapOptions& options) override {
    ASSIGN_OR_RETURN(const Db* const db, fallback_.db.Get());
    return db->Gaps(options);
  }

  StatusOr<Revision> PurgedRevision() override {
    if (!purged_) {
      ASSIGN_OR_RETURN(purged_, KnownPurgedRevision(call_, serializable_));
    }
    return *purged_;
  }

  Status ReadPage() {
    purged_.reset();
    const KeyRange keys = rest().keys.range();
    const StatusOr<rpc::HistoryPage> page =
        ReadHistoryPage(call_, rpc::kChangesMethod,
                        {.key = keys.key,
                         .range_end = keys.end,
                         .after = next_.after,
                         .until = next_.until,
                         .limit = rest().limit,
                         .reverse = next_.reverse,
                         .selection = rest().selection,
                         .page_token = next_.Token(),
                         .serializable = serializable_},
                        &page_);
    // In a cluster that has members of etcd, this may happen at any page.
    if (page.status().code() == Code::kUnimplemented) return FallBack();
    RETURN_IF_ERROR(
        WithGapHint(page.status(), call_, keys, next_.after, serializable_));
    if (!page->selected) {
      return UnimplementedError(
          "the server runs a Strata before 1.3, which cannot select changes; "
          "upgrade it");
    }
    const engine::ChangePosition last =
        std::exchange(next_, {page->after, page->until, next_.reverse});
    RETURN_IF_ERROR(next_.ResumeAt(page->next_page_token));
    return next_ == last && !next_.done() ? StuckPageError() : Status::Ok();
  }

  Status FallBack() {
    page_.clear();
    api::ChangeQuery query = rest();
    query.position = next_;
    ASSIGN_OR_RETURN(
        emulated_, api::EmulateChanges(fallback_.db, fallback_.replay, query));
    next_ = emulated_->rest().position;
    return Status::Ok();
  }

  const ReadCall call_;
  const ChangesFallback fallback_;
  const bool serializable_;
  engine::ChangePosition next_;  // after page_
  std::vector<WatchedChange> page_;
  std::optional<Revision> purged_;  // asked since the last page
  std::unique_ptr<api::SelectedChanges> emulated_;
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
               "the server has no times: it is etcd, an older proxy, or Strata "
               "1.0 or "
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

StatusOr<std::unique_ptr<api::SelectedChanges>> Changes(
    ReadCall call, ChangesFallback fallback, const ChangesOptions& options,
    bool serializable) {
  ASSIGN_OR_RETURN(const api::ChangeQuery query, api::ChangeQuery::Of(options));
  // Without keys, a replay only checks the revisions.
  if (query.keys.empty())
    return api::EmulateChanges(fallback.db, fallback.replay, query);
  auto changes = std::make_unique<RemoteChanges>(
      std::move(call), std::move(fallback), query, serializable);
  RETURN_IF_ERROR(changes->Start());
  return changes;
}

}  // namespace strata::client
