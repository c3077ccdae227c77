#include "cmd/history/log.h"

#include <algorithm>
#include <deque>

namespace strata::history {

Status VisitNewestFirst(
    Db* db, ChangesOptions options,
    const std::function<bool(const WatchedChange&)>& visit) {
  options.reverse = options.skip_gaps = true;
  std::deque<WatchedChange> revision;
  ChangeIterator changes = db->Changes(options);
  for (const WatchedChange& change : changes) {
    if (!revision.empty() &&
        revision[0].kv->mod_revision != change.kv->mod_revision) {
      if (!std::ranges::all_of(revision, visit)) return Status::Ok();
      revision.clear();
    }
    revision.push_front(change);
  }
  // The limit has left the end of a revision, and a log shows its beginning.
  if (!changes.next_page_token().empty() && revision[0].sequence != 1) {
    options.reverse = false;
    options.until = revision[0].kv->mod_revision;
    options.after = options.until - 1;
    options.limit = std::ssize(revision);
    changes = db->Changes(options);
    revision.clear();
    for (const WatchedChange& change : changes) revision.push_back(change);
  }
  return std::ranges::all_of(revision, visit) ? changes.status() : Status::Ok();
}

}  // namespace strata::history
