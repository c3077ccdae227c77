#include "cmd/history/log.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "db/key_bounds.h"
#include "db/reads.h"

// A store reads its changes only forwards. So the walk steps back in windows of
// revisions, and reverses each. A window grows while its changes fit the
// buffer; otherwise its oldest revisions are dropped, and left to the next.
namespace strata::history {
namespace {

constexpr int64_t kFirstWindowRevisions = 16;

struct RevisionChanges {
  Revision revision{};
  std::vector<WatchedChange> changes = {};
  size_t bytes = 0;
};

struct Window {
  std::deque<RevisionChanges> revisions = {};
  Revision after{};  // it has every change after this revision
};

size_t BytesOf(const WatchedChange& change) {
  const size_t previous = change.prev ? (*change.prev)->value.size() : 0;
  return sizeof change + 2 * change.kv->key.size() + change.kv->value.size() +
         previous + change.user.size();
}

// A record may keep a whole response in memory.
WatchedChange Detached(WatchedChange change, bool with_value) {
  KeyValue kv = *change.kv;
  if (!with_value) kv.value = {};
  change.kv = Record::Copy(kv);
  if (change.prev) change.prev = Record::Copy(**change.prev);
  return change;
}

StatusOr<Window> ReadWindow(Db* db, const ChangesOptions& options,
                            size_t buffer_bytes) {
  Window window = {.after = options.after};
  auto& revisions = window.revisions;
  size_t bytes = 0;
  ChangeIterator changes = db->Changes(options);
  for (const WatchedChange& change : changes) {
    if (revisions.empty() ||
        revisions.back().revision != change.kv->mod_revision) {
      revisions.push_back({.revision = change.kv->mod_revision});
    }
    RevisionChanges& newest = revisions.back();
    newest.changes.push_back(Detached(change, options.prev_kv));
    const size_t added = BytesOf(newest.changes.back());
    newest.bytes += added;
    for (bytes += added; bytes > buffer_bytes && revisions.size() > 1;) {
      bytes -= revisions.front().bytes;
      window.after = revisions.front().revision;
      revisions.pop_front();
    }
  }
  RETURN_IF_ERROR(changes.status());
  return window;
}

}  // namespace

StatusOr<Revision> VisitNewestFirst(
    Db* db, const LogRequest& request,
    const std::function<bool(const WatchedChange&)>& visit) {
  ChangesOptions next = request.changes;
  Revision floor = std::max(next.after, Revision(1));
  Revision compacted;
  int64_t size = kFirstWindowRevisions;
  while (next.until > floor) {
    next.after = std::max(floor, next.until - size);
    const StatusOr<Window> window = ReadWindow(db, next, request.buffer_bytes);
    if (window.status().reason() == Reason::kCompacted) {
      ASSIGN_OR_RETURN(compacted,
                       api::FindOldestRevision(
                           *db, api::KeyBounds::Of(next).begin, next.until));
      if (compacted <= next.after) return window.status();
      floor = compacted;
      continue;
    }
    RETURN_IF_ERROR(window.status());
    for (auto one = window->revisions.rbegin(); one != window->revisions.rend();
         ++one) {
      if (!std::ranges::all_of(one->changes, visit)) return Revision();
    }
    const int64_t covered = next.until.value() - window->after.value();
    size = window->after == next.after ? 4 * covered : covered;
    next.until = window->after;
  }
  return compacted;
}

}  // namespace strata::history
