#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "tests/correctness/whole/run.h"
#include "tests/correctness/whole/site.h"
#include "tests/correctness/whole/truth.h"

namespace strata::whole {

// A member's clock counts as right within this much.
inline constexpr Duration kClockSlack = std::chrono::milliseconds(300);

// The test run, the store under test and the model of that store, which all
// parts of the workload share. It owns none of them.
struct Scene {
  // Repeats a call for as long as an injected fault explains its error. The
  // call must be safe to repeat.
  template <typename Call>
  auto Retry(const Call& call) const {
    while (true) {
      auto result = call(site->db());
      if (result.ok() || !Excuses(StatusOf(result))) return result;
    }
  }
  // Like Retry, but fails the test run if the call does not succeed.
  template <typename Call>
  auto Must(const std::string& what, const Call& call) const {
    auto result = Retry(call);
    if (!result.ok()) run->Fail(what, " fails: ", StatusOf(result));
    return result;
  }
  void Do(const std::string& what,
          const std::function<Status(Db*)>& call) const {
    Must(what, call).IgnoreError();
  }
  bool Excuses(const Status& error) const;

  static const Status& StatusOf(const Status& status) { return status; }
  template <typename T>
  static const Status& StatusOf(const StatusOr<T>& result) {
    return result.status();
  }

  Run* run = nullptr;
  Site* site = nullptr;
  Truth* truth = nullptr;
};

// Whether `key` is the internal key that a purge may write. The test's model of
// the store ignores that key.
bool IsPurgeMarker(std::string_view key);
Version VersionOf(const WatchedChange& change);

// A write that the workload has requested.
struct Intent {
  // Returns whether the request could have produced this commit. When it is
  // called, the model (Truth) is still at the revision before the commit.
  std::function<bool(const Commit&)> explains = nullptr;
  std::string by = {};
  std::string user = {};
  Timestamp began = {};    // the true time
  Revision revision = {};  // that the store has acknowledged; 0: unknown
  bool in_parts = false;   // it may take several revisions
};

// Reads the store's new revisions into the Truth, which is the test's model of
// the store. The model cannot predict them all, because keys expire by
// themselves, and a failed write may have been applied. So each revision must
// instead have an explanation: the requested write (`intent`), an expiry that
// is due, or a lock. Returns the revisions that `intent` explains.
std::vector<Revision> Follow(const Scene& scene, const Intent& intent = {});

// Like Follow, but after a purge, which may have erased the delete of an
// expired key before the test has read it.
void FollowPurge(const Scene& scene, const std::vector<Selection>& purged);

}  // namespace strata::whole
