// The Reader's checks of History, Changes and Watch.

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "tests/correctness/whole/reader.h"

namespace strata::whole {
namespace {

struct ChangeList {
  std::vector<WatchedChange> changes = {};
  std::vector<HistoryGap> gaps = {};
};

// Follows the page tokens to the end.
StatusOr<ChangeList> ReadPages(Db* db, ChangesOptions options) {
  ChangeList list;
  std::string token;
  do {
    options.page_token = token;
    ChangeIterator page = db->Changes(options);
    for (const WatchedChange& change : page) {
      if (!IsPurgeMarker(change.kv->key)) list.changes.push_back(change);
    }
    RETURN_IF_ERROR(page.status());
    list.gaps.insert(list.gaps.end(), page.gaps().begin(), page.gaps().end());
    token = page.next_page_token();
  } while (!token.empty());
  if (options.reverse) std::ranges::reverse(list.changes);
  return list;
}

StatusOr<std::vector<WatchedChange>> ReadWatch(Db* db, Revision first,
                                               size_t count) {
  constexpr std::string_view kAll("\0", 1);
  ASSIGN_OR_RETURN(
      const auto watch,
      db->Watch({.range = {kAll, kAll}, .start = first, .prev_kv = true}));
  std::vector<WatchedChange> changes;
  while (changes.size() < count) {
    ASSIGN_OR_RETURN(const auto next, watch->Next(std::chrono::seconds(20)));
    if (!next)
      return Status(Code::kDeadlineExceeded, "the watch has no more changes");
    for (const WatchedChange& change : next->changes) {
      if (!IsPurgeMarker(change.kv->key)) changes.push_back(change);
    }
  }
  return changes;
}

bool IsChange(const WatchedChange& change, const Version& version) {
  return change.kv->key == version.key &&
         change.kv->mod_revision == version.revision;
}

}  // namespace

void Reader::CheckChange(const WatchedChange& got) {
  const Version version = VersionOf(got);
  const auto key = truth_.keys().find(version.key);
  const Version* const right = key == truth_.keys().end()
                                   ? nullptr
                                   : key->second.LastChange(version.revision);
  if (right == nullptr || right->purged || !version.HasRecordOf(*right)) {
    run_.Fail("the store lists the change ", version, ", but the truth has ",
              right == nullptr ? "none" : Text(*right));
  }
  if (!version.deleted) CheckDeadline(version);
  const Commit& commit = truth_.commits().at(version.revision);
  if (!got.time && got.by.empty() && truth_.may_lack_stamps()) return;
  if (got.time != commit.time || got.by != commit.by ||
      got.user != commit.user) {
    run_.Fail(version, " by '", commit.by, "' as '", commit.user,
              "' is listed by '", got.by, "' as '", got.user, "' with ",
              got.time == commit.time ? "its"
              : got.time              ? "another"
                                      : "no",
              " time");
  }
}

void Reader::CheckPrevious(const WatchedChange& got) {
  const std::string key(got.kv->key);
  const Revision before = got.kv->mod_revision - 1;
  if (got.prev) {
    const Version previous = Version::Of(**got.prev);
    CheckVersion(&previous, key, before);
  } else if (truth_.keys().at(key).floor <= before) {
    CheckVersion(nullptr, key, before);
  }
}

void Reader::History(const std::string& key) {
  run_.Trace("history of ", key);
  const auto got = scene_.Retry(
      [&](Db* db) { return db->History(key, {.revision = last()}); });
  if (!got.ok()) return CheckRefusal(got.status(), {key, false}, last());
  truth_.Age(run_.Now());
  Revision newer = last() + 1;
  std::set<Revision> listed;
  for (const WatchedChange& change : *got) {
    CheckChange(change);
    if (change.kv->mod_revision >= newer) run_.Fail("it is out of order");
    listed.insert(newer = change.kv->mod_revision);
  }
  // The history must also list the version that was current at the key's floor,
  // which is the oldest revision that the store must still be able to read.
  const Truth::Key& right = truth_.keys().at(key);
  for (const Version& version : right.versions) {
    if (version.revision <= last() && !listed.contains(version.revision) &&
        (version.revision > right.floor ||
         (right.floor <= last() && &version == right.At(right.floor)))) {
      run_.Fail("the history lacks ", version, ", but must be complete from ",
                right.floor, " on");
    }
  }
}

std::vector<const Version*> Reader::ChangesOf(
    const Selection& selection, const ChangesOptions& options) const {
  std::vector<const Version*> changes;
  for (auto at = truth_.commits().upper_bound(options.after);
       at != truth_.commits().upper_bound(options.until); ++at) {
    if (options.by && at->second.by != *options.by) continue;
    for (const Version& change : at->second.changes) {
      const Version* const kept =
          truth_.keys().at(change.key).LastChange(change.revision);
      if (kept != nullptr && !kept->purged && selection.Contains(change.key) &&
          (change.deleted || !options.deleted)) {
        changes.push_back(kept);
      }
    }
  }
  return changes;
}

void Reader::Changes(const Selection& selection, Revision after,
                     Revision until) {
  Random& random = run_.random();
  const std::string end = selection.end();
  ChangesOptions options = {.begin = selection.key,
                            .end = end,
                            .after = after,
                            .until = until,
                            .prev_kv = random.OneIn(2),
                            .reverse = random.OneIn(2),
                            .limit = run_.AnyOf({0, 0, 7, 50}),
                            .deleted = random.OneIn(8),
                            .skip_gaps = random.OneIn(2)};
  if (random.OneIn(6) && !truth_.may_lack_stamps()) {
    options.by = run_.AnyOf({"", "bob"});
  }
  run_.Trace("changes of ", selection, " after ", after, " until ", until,
             " prev ", options.prev_kv, " reverse ", options.reverse, " limit ",
             options.limit, " deleted ", options.deleted, " skip ",
             options.skip_gaps, " by ", options.by.value_or("(any)"));
  auto got = scene_.Retry([&](Db* db) { return ReadPages(db, options); });
  if (!got.ok()) return CheckRefusalToContinue(got.status(), selection, after);
  truth_.Age(run_.Now());
  std::vector<const Version*> right = ChangesOf(selection, options);
  // A repair rewrites the changes of a revision, possibly in another order. So
  // for a copy of the store, compare them sorted by key.
  if (last_) {
    std::ranges::stable_sort(right, {}, [](const Version* version) {
      return std::tie(version->revision, version->key);
    });
    std::ranges::stable_sort(got->changes, {}, [](const WatchedChange& change) {
      return std::pair(change.kv->mod_revision, change.kv->key);
    });
  }
  auto next = got->changes.begin();
  for (const Version* const version : right) {
    if (next != got->changes.end() && IsChange(*next, *version)) {
      CheckChange(*next);
      if (options.prev_kv) CheckPrevious(*next);
      ++next;
    } else if (!IsInGap(version->key, got->gaps, version->revision - 1)) {
      run_.Fail("the changes lack ", *version, ", and no gap says so");
    }
  }
  if (next != got->changes.end()) {
    run_.Fail("the changes wrongly have ", VersionOf(*next));
  }
}

void Reader::Watch() {
  WatchAfter(std::max(Revision(1),
                      last() - static_cast<int64_t>(run_.random().Below(30))));
}

void Reader::WatchAfter(Revision after) {
  run_.Trace("watch after ", after);
  const std::vector<const Version*> right =
      ChangesOf({}, {.after = after, .until = last()});
  const auto got = scene_.Retry(
      [&](Db* db) { return ReadWatch(db, after + 1, right.size()); });
  truth_.Age(run_.Now());
  // Watch is part of etcd's API, so it cannot read before any compaction, even
  // where a rule keeps the history. A watch that starts exactly at the
  // compaction may show the deletes of a purge's revision, which Changes omits.
  if (after < truth_.etcd_compacted()) return;
  if (!got.ok()) run_.Fail("the watch fails: ", got.status());
  for (size_t i = 0; i < right.size(); ++i) {
    if (!VersionOf((*got)[i]).HasRecordOf(*right[i])) {
      run_.Fail("the watch has ", VersionOf((*got)[i]), " for ", *right[i]);
    }
    CheckPrevious((*got)[i]);
  }
}

}  // namespace strata::whole
