#include "tests/correctness/whole/follower.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <utility>

#include "engine/history/keep_requests.h"
#include "library/db/keep.h"

namespace strata::whole {
namespace {

StatusOr<std::vector<Commit>> ReadCommits(Db* db, Revision after) {
  const api::AcrossPurges made_up_for;  // by FollowPurge
  ChangeIterator changes = db->Changes({.after = after});
  std::vector<Commit> commits;
  const auto extend_to = [&](Revision revision) {
    while (after < revision) commits.push_back({.revision = ++after});
  };
  for (const WatchedChange& change : changes) {
    extend_to(change.kv->mod_revision);
    Commit& commit = commits.back();
    commit.time = change.time;
    commit.by = change.by;
    commit.user = change.user;
    if (!IsPurgeMarker(change.kv->key)) {
      commit.changes.push_back(VersionOf(change));
    }
  }
  RETURN_IF_ERROR(changes.status());
  extend_to(changes.until());
  return commits;
}

std::string Describe(const Commit& commit) {
  constexpr size_t kNamedMax = 20;
  std::string text = Text("revision ", commit.revision, " by '", commit.by,
                          "' as '", commit.user, "':");
  for (const Version& change : commit.changes | std::views::take(kNamedMax)) {
    text += Text(" ", change);
  }
  if (commit.changes.size() <= kNamedMax) return text;
  return Text(text, " and ", commit.changes.size() - kNamedMax, " more");
}

// Checks that a change continues from its key's previous version in the model,
// whoever has made the change.
void CheckContinuity(const Scene& scene, const Version& change) {
  const Version* const before = scene.truth->Current(change.key);
  const bool continues =
      change.deleted
          ? before != nullptr
          : change.number == (before == nullptr ? 1 : before->number + 1) &&
                change.created ==
                    (before == nullptr ? change.revision : before->created);
  if (!continues) {
    scene.run->Fail(change, " does not follow ",
                    before == nullptr ? "an absent key" : Text(*before));
  }
}

bool IsExpiry(const Scene& scene, const Commit& commit) {
  return std::ranges::all_of(commit.changes, [&](const Version& change) {
    return change.deleted &&
           scene.truth->MayExpire(*scene.truth->Current(change.key),
                                  scene.run->Now());
  });
}

bool IsOfLock(const Commit& commit) {
  return std::ranges::all_of(commit.changes, IsLockKey, &Version::key);
}

// Checks the author, the user and the time that the store has recorded for a
// commit. Returns whether the store's clock was right.
bool CheckStamp(const Scene& scene, const Intent& intent,
                const Commit& commit) {
  const Timestamp now = scene.run->Now();
  if (commit.by != intent.by || commit.user != intent.user) {
    scene.run->Fail("the write by '", intent.by, "' as '", intent.user,
                    "' is stored as ", Describe(commit));
  }
  if (!commit.time ||
      *commit.time < scene.truth->EarliestClock(intent.began) - kClockSlack ||
      *commit.time > scene.truth->LatestClock(now) + kClockSlack) {
    scene.run->Fail("no clock has shown the time of ", Describe(commit));
  }
  return now - intent.began < kClockSlack && *commit.time >= intent.began &&
         *commit.time <= now + kClockSlack;
}

std::vector<Revision> FollowCommits(const Scene& scene, const Intent& intent,
                                    bool after_purge) {
  auto commits = scene.Must("reading the new changes", [&](Db* db) {
    return ReadCommits(db, scene.truth->revision());
  });
  std::vector<Revision> explained;
  for (Commit& commit : *commits) {
    for (const Version& change : commit.changes) CheckContinuity(scene, change);
    if (commit.changes.empty() && !after_purge) {
      scene.run->Fail("revision ", commit.revision, " has no change");
    }
    const bool is_own = IsExpiry(scene, commit) || IsOfLock(commit);
    const bool is_acknowledged = commit.revision == intent.revision;
    const bool may_be_intended =
        is_acknowledged ||
        (intent.explains != nullptr && intent.revision == Revision() &&
         (explained.empty() || intent.in_parts));
    if (may_be_intended && intent.explains(commit)) {
      // If the request got no response, the delete of a key that is due may be
      // its expiry instead, so the author and time are not checked.
      if (is_acknowledged || !is_own) {
        commit.on_time = CheckStamp(scene, intent, commit);
      }
      explained.push_back(commit.revision);
    } else if (is_acknowledged || !is_own) {
      scene.run->Fail("no request and no expiry explains ", Describe(commit));
    }
    scene.run->Trace("  ", Describe(commit));
    scene.truth->Add(std::move(commit), scene.run->Now());
  }
  if (intent.revision != Revision() && explained.empty()) {
    scene.run->Fail("the acknowledged revision ", intent.revision, " is lost");
  }
  return explained;
}

}  // namespace

bool Scene::Excuses(const Status& error) const {
  const bool excused = site->Excuses(error);
  if (excused) run->Trace("  a fault explains: ", error);
  return excused;
}

bool IsPurgeMarker(std::string_view key) { return key == engine::kPurgeKey; }

Version VersionOf(const WatchedChange& change) {
  Version version = Version::Of(*change.kv);
  version.deleted = change.is_delete;
  if (!change.is_delete) version.deadline = change.deadline;
  return version;
}

std::vector<Revision> Follow(const Scene& scene, const Intent& intent) {
  return FollowCommits(scene, intent, /*after_purge=*/false);
}

// Say `k` expires between our last look and the purge. The purge then erases
// the key with its delete, so the store lacks `k`, and no change says why.
void FollowPurge(const Scene& scene, const std::vector<Selection>& purged) {
  FollowCommits(scene, {}, /*after_purge=*/true);
  scene.truth->CompactForEtcd(scene.truth->revision());
  for (const auto& [name, key] : scene.truth->keys()) {
    const Version* const current = key.At(scene.truth->revision());
    const auto selects = [&key = name](const Selection& selection) {
      return selection.Contains(key);
    };
    if (current == nullptr || std::ranges::none_of(purged, selects) ||
        !scene.truth->MayExpire(*current, scene.run->Now())) {
      continue;
    }
    const auto found = scene.Must("a get after a purge", [&](Db* db) {
      return db->Get(current->key, scene.truth->revision());
    });
    if (!found->has_value()) scene.truth->Erase(name);
  }
}

}  // namespace strata::whole
