#include "tests/correctness/whole/reader.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <utility>

namespace strata::whole {
namespace {

using std::chrono::milliseconds;

const Version* Named(const std::vector<Version>& versions,
                     std::string_view key) {
  const auto found = std::ranges::find(versions, key, &Version::key);
  return found == versions.end() ? nullptr : &*found;
}

// Lists the selected keys of the view, with their deadlines.
StatusOr<Listing> ListView(const ReadView& view, const Selection& selection,
                           bool reverse) {
  const std::string end = selection.end();
  Listing listing;
  Iterator it = view.NewIterator({.begin = selection.key, .end = end});
  for (reverse ? it.SeekToLast() : it.SeekToFirst(); it.Valid();
       reverse ? it.Prev() : it.Next()) {
    listing.versions.push_back(Version::Of(*it));
  }
  RETURN_IF_ERROR(it.status());
  if (reverse) std::ranges::reverse(listing.versions);
  std::vector<std::string_view> keys;
  for (const Version& version : listing.versions) keys.push_back(version.key);
  ASSIGN_OR_RETURN(const auto deadlines, view.GetDeadlines(keys));
  for (size_t i = 0; i < keys.size(); ++i) {
    listing.versions[i].deadline = deadlines[i];
  }
  ASSIGN_OR_RETURN(listing.gaps,
                   view.Gaps({.begin = selection.key, .end = end}));
  return listing;
}

bool DiffersInDiff(const Version* a, const Version* b) {
  if (a == nullptr || b == nullptr) return a != b;
  return a->value != b->value || a->lease != b->lease;
}

}  // namespace

Selection Reader::AnyFolder() {
  const uint64_t at = run_.random().Below(kFolders.size() + 1);
  return {.key = at == kFolders.size() ? "" : std::string(kFolders[at])};
}

Selection Reader::AnyKey() {
  const auto& keys = truth_.keys();
  const auto at = static_cast<int64_t>(run_.random().Below(keys.size() - 1));
  return {.key = std::next(keys.begin(), at + 1)->first, .is_prefix = false};
}

Selection Reader::AnySelection() {
  return run_.random().OneIn(4) ? AnyKey() : AnyFolder();
}

Revision Reader::AnyRevision(const Selection& selection) {
  Random& random = run_.random();
  const auto below = [&](int64_t bound) {
    return static_cast<int64_t>(random.Below(static_cast<uint64_t>(bound)));
  };
  truth_.Age(run_.Now());
  const Revision floor = std::min(truth_.Floor(selection), last());
  const int64_t way = below(4);
  const Revision chosen = way == 0   ? last() - below(10)
                          : way == 1 ? floor - 1 + below(3)
                          : way == 2 ? floor + below(last() - floor + 1)
                                     : Revision(1) + below(last().value());
  return std::clamp(chosen, Revision(1), last());
}

// Returns a random time between two revisions. A store tolerates times that are
// out of order by a second, so the result is further than that from both.
std::optional<Moment> Reader::AnyMoment() {
  constexpr Duration kApart = milliseconds(2500);
  if (!truth_.clock_errors_are_evident()) return std::nullopt;
  std::vector<Moment> moments;
  const Commit* before = nullptr;
  for (const auto& [revision, commit] : truth_.commits()) {
    if (before != nullptr && revision <= last() && before->on_time &&
        commit.on_time && *commit.time - *before->time > kApart) {
      moments.push_back(
          {.time = *before->time + (*commit.time - *before->time) / 2,
           .revision = before->revision});
    }
    before = &commit;
  }
  if (moments.empty()) return std::nullopt;
  return moments[run_.random().Below(moments.size())];
}

void Reader::CheckRefusal(const Status& error, const Selection& selection,
                          Revision revision) {
  truth_.Age(run_.Now());
  const Revision floor = truth_.Floor(selection);
  run_.Trace("  refused: ", error);
  if (error.reason() != Reason::kCompacted || floor <= revision) {
    run_.Fail("a read of ", selection, " at revision ", revision,
              " is refused, but the store must know it from revision ", floor,
              " on: ", error);
  }
}

void Reader::CheckRefusalToContinue(const Status& error,
                                    const Selection& selection,
                                    Revision after) {
  if (error.message().contains("a purge has removed") && after > Revision(1)) {
    const auto purged = scene_.Must(
        "PurgedRevision", [](Db* db) { return db->PurgedRevision(); });
    if (*purged > after) return run_.Trace("  refused: ", error);
  }
  CheckRefusal(error, selection, after);
}

void Reader::CheckRefusal(const Status& error, const Selection& selection,
                          const Moment& moment) {
  const bool is_of_times = error.reason() == Reason::kAmbiguousTime ||
                           error.reason() == Reason::kCompacted;
  if (is_of_times && !truth_.clocks_were_right()) return;
  // The times of lost changes are lost with them.
  const bool is_lost =
      truth_.may_lack_stamps() ||
      (truth_.may_have_losses() && moment.revision < truth_.etcd_compacted());
  if (is_of_times && is_lost) return;
  if (error.reason() == Reason::kTimeNotRecorded && (is_lost || last_)) return;
  CheckRefusal(error, selection, NeededFor(moment.revision, /*by_time=*/true));
}

// The state at a key's floor, its oldest required revision, can be read by that
// revision. By time it can be read only from when the floor was raised: a rule
// of a minute covers only the last minute. So a read by time needs one more
// revision.
Revision Reader::NeededFor(Revision revision, bool by_time) {
  return std::max(revision - (by_time ? 1 : 0), Revision(1));
}

bool Reader::IsInGap(const std::string& key,
                     const std::vector<HistoryGap>& gaps, Revision revision) {
  const auto gap = std::ranges::find_if(gaps, [&](const HistoryGap& each) {
    return key >= each.begin && (each.end.empty() || key < each.end);
  });
  if (gap == gaps.end()) return false;
  if (const Revision floor = truth_.keys().at(key).floor; floor <= revision) {
    run_.Fail("the store must know '", key, "' from revision ", floor,
              " on, but at revision ", revision,
              " it lists a gap: ", gap->ToString());
  }
  return true;
}

void Reader::CheckVersion(const Version* got, const std::string& key,
                          Revision revision) {
  const Version* const right = truth_.At(key, revision);
  if (right == nullptr
          ? got == nullptr
          : got != nullptr && !right->purged && got->HasRecordOf(*right)) {
    return;
  }
  run_.Fail("at revision ", revision, ", ", key, " is read as ",
            got == nullptr ? "absent" : Text(*got), ", but it was ",
            right == nullptr ? "absent" : Text(*right));
}

void Reader::CheckDeadline(const Version& got) {
  const Version& right = *truth_.At(got.key, got.revision);
  if (got.deadline == right.deadline) return;
  if (!got.deadline && truth_.may_lack_deadlines()) return;
  run_.Fail("the deadline of ", right, " is read as ", got);
}

void Reader::CheckState(const Listing& got, const Selection& selection,
                        Revision revision, bool by_time) {
  const Revision needed = NeededFor(revision, by_time);
  truth_.Age(run_.Now());
  if (std::ranges::adjacent_find(got.versions, std::greater_equal<>(),
                                 &Version::key) != got.versions.end()) {
    run_.Fail("the keys of ", selection, " are out of order");
  }
  for (const Version& version : got.versions) {
    if (!selection.Contains(version.key))
      run_.Fail(version, " is not selected");
    CheckVersion(&version, version.key, revision);
  }
  for (const auto& [name, key] : truth_.keys()) {
    if (selection.Contains(name) && !IsInGap(name, got.gaps, needed) &&
        !std::ranges::binary_search(got.versions, name, {}, &Version::key)) {
      CheckVersion(nullptr, name, revision);
    }
  }
}

// The store may have revisions that the model lacks, so this reads those into
// the model before it compares the current keys.
void Reader::ReadPresent() {
  // No call may meet a key more than a second after its deadline.
  constexpr Duration kLate = milliseconds(1500);
  const Selection selection = AnyFolder();
  const std::string begin = std::max(selection.key, std::string(1, '\0'));
  const std::string end = std::max(selection.end(), std::string(1, '\0'));
  run_.Trace("range ", selection);
  const Timestamp began = run_.Now();
  const auto range = scene_.Must(
      "a range", [&](Db* db) { return db->Range({.range = {begin, end}}); });
  if (range->revision < truth_.revision()) {
    run_.Fail("a read has gone back to revision ", range->revision);
  }
  Follow(scene_);
  Listing got;
  for (const KeyValue& kv : *range) got.versions.push_back(Version::Of(kv));
  CheckState(got, selection, range->revision);
  for (const Version& version : got.versions) {
    const Version& right = *truth_.At(version.key, range->revision);
    if (right.deadline &&
        *right.deadline + kLate < truth_.EarliestClock(began)) {
      run_.Fail(right, " is read long after its deadline");
    }
  }
  const auto stats =
      scene_.Must("GetStats", [](Db* db) { return db->GetStats(); });
  const auto current = scene_.Must(
      "CurrentRevision", [](Db* db) { return db->CurrentRevision(); });
  Follow(scene_);
  if (*current < range->revision || *current > truth_.revision()) {
    run_.Fail("CurrentRevision returns ", *current);
  }
  truth_.Age(run_.Now());
  if (stats->oldest_revision > truth_.etcd_compacted()) {
    run_.Fail("the store has compacted up to ", stats->oldest_revision,
              ", but may only up to ", truth_.etcd_compacted());
  }
}

void Reader::ReadPast() {
  const Selection selection = AnySelection();
  const Revision one = AnyRevision(selection);
  const Revision other = AnyRevision(selection);
  switch (run_.random().Below(10)) {
    case 0: {
      const Selection key = AnyKey();
      return Get(key.key, AnyRevision(key));
    }
    case 1:
      return Range(selection, one);
    case 2:
    case 3:
      return View(selection, one);
    case 4:
      return ViewAtTime(selection);
    case 5:
      return Diff(selection, one, other);
    case 6:
      return History(AnyKey().key);
    case 7:
      return ListRules();
    default:
      return Changes(selection, std::min(one, other), std::max(one, other));
  }
}

void Reader::ReadAll() {
  constexpr int kSamples = 3;
  for (const auto& [name, key] : truth_.keys()) {
    if (!name.empty()) History(name);
  }
  for (const std::string_view folder : kFolders) {
    const Selection selection = {.key = std::string(folder)};
    const Revision floor = std::min(truth_.Floor(selection), last());
    View(selection, floor);
    View(selection, last());
    Changes(selection, floor, last());
    for (int i = 0; i < kSamples; ++i) ViewAtTime(selection);
    for (int i = 0; i < kSamples; ++i) ReadPast();
  }
}

void Reader::Get(const std::string& key, Revision revision) {
  run_.Trace("get ", key, " at ", revision);
  const auto found =
      scene_.Retry([&](Db* db) { return db->GetWithDeadline(key, revision); });
  if (!found.ok()) return CheckRefusal(found.status(), {key, false}, revision);
  if (!found->has_value()) return CheckVersion(nullptr, key, revision);
  Version got = Version::Of(*(*found)->record);
  got.deadline = (*found)->deadline;
  CheckVersion(&got, key, revision);
  CheckDeadline(got);
}

// Range is part of etcd's API, so it cannot read compacted revisions, even
// where a rule keeps their history.
void Reader::Range(const Selection& selection, Revision revision) {
  run_.Trace("range ", selection, " at ", revision);
  const std::string begin = std::max(selection.key, std::string(1, '\0'));
  const std::string end = std::max(selection.end(), std::string(1, '\0'));
  const auto range = scene_.Retry([&](Db* db) {
    return db->Range({.range = {begin, end}, .revision = revision});
  });
  if (!range.ok()) {
    truth_.Age(run_.Now());
    if (range.status().reason() == Reason::kCompacted &&
        revision < truth_.etcd_compacted()) {
      return;
    }
    return CheckRefusal(range.status(), selection, revision);
  }
  Listing got;
  for (const KeyValue& kv : *range) got.versions.push_back(Version::Of(kv));
  CheckState(got, selection, revision);
}

Status Reader::CheckGetMany(const Db* db, Revision revision,
                            const Listing& listing) {
  std::vector<std::string_view> keys;
  keys.reserve(listing.versions.size());
  for (const Version& version : listing.versions) keys.push_back(version.key);
  ASSIGN_OR_RETURN(const FoundRecords found, db->GetMany(keys, revision));
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!found[i] || !listing.versions[i].HasRecordOf(Version::Of(**found[i])))
      run_.Fail("GetMany lacks ", listing.versions[i], ", which a view lists");
  }
  return Status::Ok();
}

void Reader::View(const Selection& selection, Revision revision) {
  const bool partial = run_.random().OneIn(2);
  const bool reverse = run_.random().OneIn(3);
  run_.Trace(partial ? "partial view of " : "view of ", selection, " at ",
             revision, reverse ? " in reverse" : "");
  const std::string end = selection.end();
  const auto got = scene_.Retry([&](Db* db) -> StatusOr<Listing> {
    ASSIGN_OR_RETURN(const auto view, partial ? db->NewPartialView(revision)
                                              : db->NewView(revision));
    ASSIGN_OR_RETURN(Listing listing, ListView(view, selection, reverse));
    if (!partial) RETURN_IF_ERROR(CheckGetMany(db, revision, listing));
    return listing;
  });
  if (got.ok()) {
    CheckState(*got, selection, revision);
    for (const Version& version : got->versions) CheckDeadline(version);
    return;
  }
  CheckRefusal(got.status(), selection, revision);
  // A member whose disk was full may have lost history that the others still
  // have. Gaps may be served by another member, and then list nothing.
  if (truth_.may_have_losses()) return;
  const auto gaps = scene_.Must("Gaps", [&](Db* db) {
    return db->Gaps({.begin = selection.key, .end = end, .revision = revision});
  });
  if (gaps->empty()) run_.Fail("the read is refused, but Gaps lists nothing");
}

void Reader::ViewAtTime(const Selection& selection) {
  const std::optional<Moment> moment = AnyMoment();
  if (!moment) return;
  const bool partial = run_.random().OneIn(3);
  run_.Trace(partial ? "partial view of " : "view of ", selection,
             " at the time of ", moment->revision);
  // Among the revisions that are not compacted, the answer must be exact.
  const auto found =
      scene_.Retry([&](Db* db) { return db->RevisionAt(moment->time); });
  truth_.Age(run_.Now());
  if (found.ok() && *found != moment->revision &&
      moment->revision >= truth_.etcd_compacted()) {
    run_.Fail("RevisionAt returns ", *found);
  }
  auto got = scene_.Retry([&](Db* db) -> StatusOr<Listing> {
    ASSIGN_OR_RETURN(const auto view, partial
                                          ? db->NewPartialViewAt(moment->time)
                                          : db->NewViewAt(moment->time));
    run_.Trace("  the store chooses revision ", view.revision());
    return ListView(view, selection, /*reverse=*/false);
  });
  if (!got.ok()) return CheckRefusal(got.status(), selection, *moment);
  // A view at a time omits the keys whose deadline had passed by then, even if
  // the store had not deleted them yet.
  for (const auto& [name, key] : truth_.keys()) {
    const Version* const then = key.At(moment->revision);
    if (then != nullptr && then->deadline && *then->deadline <= moment->time &&
        selection.Contains(name) && Named(got->versions, name) == nullptr &&
        !then->purged) {
      got->versions.push_back(*then);
    }
  }
  std::ranges::stable_sort(got->versions, {}, &Version::key);
  CheckState(*got, selection, moment->revision, /*by_time=*/true);
}

void Reader::Diff(const Selection& selection, Revision from, Revision to) {
  const bool skips = run_.random().OneIn(2);
  run_.Trace("diff of ", selection, " from ", from, " to ", to,
             skips ? " around gaps" : "");
  const std::string end = selection.end();
  std::map<std::string, KeyDiff> got;
  const auto gaps = scene_.Retry([&](Db* db) -> StatusOr<Listing> {
    got.clear();
    DiffIterator diff = db->Diff({.begin = selection.key,
                                  .end = end,
                                  .from = from,
                                  .to = to,
                                  .skip_gaps = skips});
    for (const KeyDiff& key : diff) got.emplace(key.key(), key);
    RETURN_IF_ERROR(diff.status());
    return Listing{.gaps = diff.gaps()};
  });
  const Revision older = std::min(from, to);
  if (!gaps.ok())
    return CheckRefusalToContinue(gaps.status(), selection, older);
  truth_.Age(run_.Now());
  for (const auto& [name, diff] : got) {
    for (const auto& [record, at] :
         {std::pair(diff.before, from), std::pair(diff.after, to)}) {
      const Version version = record ? Version::Of(**record) : Version();
      CheckVersion(record ? &version : nullptr, name, at);
    }
  }
  for (const auto& [name, key] : truth_.keys()) {
    if (!selection.Contains(name) || IsInGap(name, gaps->gaps, older)) continue;
    if (got.contains(name) != DiffersInDiff(key.At(from), key.At(to))) {
      run_.Fail("the diff ", got.contains(name) ? "lists " : "lacks ", name);
    }
  }
}

void Reader::ListRules() {
  if (truth_.may_lack_rules()) return;
  run_.Trace("list the rules");
  const auto listed =
      scene_.Must("ListKeepRules", [](Db* db) { return db->ListKeepRules(); });
  truth_.Age(run_.Now());
  for (const KeptPrefix& kept : *listed) {
    const auto right = truth_.rules().find(kept.rule.prefix);
    if (right == truth_.rules().end() || right->second.age != kept.rule.age) {
      run_.Fail("the store has a wrong rule for '", kept.rule.prefix, "'");
    }
    // A revision after the model's last one was created by a repair or a
    // restore.
    if (std::min(kept.oldest_revision, last()) >
        truth_.Floor({kept.rule.prefix})) {
      run_.Fail("the rule for '", kept.rule.prefix, "' begins at revision ",
                kept.oldest_revision, ", but must at ",
                truth_.Floor({kept.rule.prefix}));
    }
  }
  if (listed->size() != truth_.rules().size()) {
    run_.Fail("the store has ", listed->size(), " rules, and not ",
              truth_.rules().size());
  }
}

}  // namespace strata::whole
