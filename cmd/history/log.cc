#include "cmd/history/log.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "cmd/history/coverage.h"

// A store reads its changes only forwards. So the walk steps back in windows of
// revisions, and reverses each. A window grows while its changes fit the
// buffer; otherwise its oldest revisions are dropped, and left to the next.
namespace strata::history {
namespace {

constexpr int64_t kFirstWindowRevisions = 16;

// Keys whose changes can be read after `floor`, as far as the walk knows.
struct LogPart {
  api::KeyBounds keys = {};
  Revision floor{};
};

struct RevisionChanges {
  std::vector<WatchedChange> changes = {};
  size_t bytes = 0;
};

struct Window {
  std::map<Revision, RevisionChanges> revisions = {};
  size_t bytes = 0;
  Revision after{};  // it has every change after this revision
};

size_t BytesOf(const WatchedChange& change) {
  const size_t previous = change.prev ? (*change.prev)->value.size() : 0;
  return sizeof change + 2 * change.kv->key.size() + change.kv->value.size() +
         previous + change.user.size() + change.by.size();
}

// A record may keep a whole response in memory.
WatchedChange Detached(WatchedChange change, bool with_value) {
  KeyValue kv = *change.kv;
  if (!with_value) kv.value = {};
  change.kv = Record::Copy(kv);
  if (change.prev) change.prev = Record::Copy(**change.prev);
  return change;
}

Status AddToWindow(ChangeIterator changes, const LogRequest& request,
                   Window* window) {
  auto& revisions = window->revisions;
  for (const WatchedChange& change : changes) {
    if (change.kv->mod_revision <= window->after) continue;
    RevisionChanges& own = revisions[change.kv->mod_revision];
    own.changes.push_back(Detached(change, request.changes.prev_kv));
    const size_t added = BytesOf(own.changes.back());
    own.bytes += added;
    window->bytes += added;
    while (window->bytes > request.buffer_bytes && revisions.size() > 1) {
      window->bytes -= revisions.begin()->second.bytes;
      window->after = revisions.begin()->first;
      revisions.erase(revisions.begin());
    }
  }
  return changes.status();
}

StatusOr<Window> ReadWindow(Db* db, const LogRequest& request,
                            const std::vector<LogPart>& parts, Revision after,
                            Revision until) {
  Window window = {.after = after};
  for (const LogPart& part : parts) {
    if (part.floor >= until) continue;
    const ChangesOptions options = {.begin = part.keys.begin,
                                    .end = part.keys.end,
                                    .after = std::max(window.after, part.floor),
                                    .until = until,
                                    .prev_kv = request.changes.prev_kv};
    RETURN_IF_ERROR(AddToWindow(db->Changes(options), request, &window));
  }
  return window;
}

// Splits the parts at their gaps, and returns whether there was one. Changes
// skips the past of a purged key by itself.
StatusOr<bool> RaiseFloors(const Db& db, std::vector<LogPart>* parts) {
  std::vector<LogPart> split;
  bool raised = false;
  const auto add = [&](const api::KeyBounds& keys, Revision floor) {
    if (split.empty() || split.back().floor != floor)
      split.push_back({keys, floor});
    split.back().keys.end = keys.end;
    return Status::Ok();
  };
  for (const LogPart& part : *parts) {
    const auto add_known = [&](const api::KeyBounds& keys) {
      return add(keys, part.floor);
    };
    const auto add_gap = [&](const HistoryGap& gap) {
      if (gap.cause == HistoryGap::Cause::kPurged)
        return add_known({gap.begin, gap.end});
      raised = raised || gap.oldest_revision > part.floor;
      return add({gap.begin, gap.end}, gap.oldest_revision);
    };
    RETURN_IF_ERROR(
        ForEachPart(GapsAt(db, part.floor), part.keys, add_known, add_gap));
  }
  *parts = std::move(split);
  return raised;
}

}  // namespace

Status VisitNewestFirst(
    Db* db, const LogRequest& request,
    const std::function<bool(const WatchedChange&)>& visit) {
  Revision floor = std::max(request.changes.after, Revision(1));
  std::vector<LogPart> parts = {{api::KeyBounds::Of(request.changes), floor}};
  int64_t size = kFirstWindowRevisions;
  for (Revision until = request.changes.until; until > floor;) {
    const Revision after = std::max(floor, until - size);
    const StatusOr<Window> window =
        ReadWindow(db, request, parts, after, until);
    if (window.status().reason() == Reason::kCompacted) {
      ASSIGN_OR_RETURN(const bool raised, RaiseFloors(*db, &parts));
      if (!raised) return window.status();
      floor = std::ranges::min_element(parts, {}, &LogPart::floor)->floor;
      continue;
    }
    RETURN_IF_ERROR(window.status());
    for (auto one = window->revisions.rbegin(); one != window->revisions.rend();
         ++one) {
      if (!std::ranges::all_of(one->second.changes, visit)) return Status::Ok();
    }
    const int64_t covered = until - window->after;
    size = window->after == after ? 4 * covered : covered;
    until = window->after;
  }
  return Status::Ok();
}

}  // namespace strata::history
