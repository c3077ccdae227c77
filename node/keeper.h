#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "engine/history/policy.h"
#include "node/cluster/members/feature_support.h"
#include "node/rule_agreement.h"
#include "strata/erase.h"

namespace strata::engine {
class KeptState;     // engine/history/state/kept_state.h
class PinnedReader;  // engine/store/pinned_reader.h
class Store;         // engine/store/store.h
}  // namespace strata::engine

namespace strata::node {

class Auth;           // node/auth/auth.h
class DowntimeWatch;  // node/state/history_age.h
class ClockPoller;    // node/clock_poller.h
class Expirer;        // node/expirer.h
class Proposals;      // node/proposals.h

// Proposes a member's changes of kept history: users' rules and purges and,
// while it leads, the floors that ages, budgets and a full disk call for.
// It also repairs the rules of other members; see RuleAgreement. Thread-safe.
class Keeper {
 public:
  using Done = std::function<void(const Status&)>;
  using Purged = std::function<void(StatusOr<EraseResult>)>;

  // All outlive this object.
  Keeper(MemberContext* member, engine::Store* store, Proposals* proposals,
         const Auth* auth, const ClockPoller* clocks, Expirer* expirer);
  ~Keeper();

  // Call once the replicator has started, and before it stops.
  void Start();
  void Stop();
  // A compaction has finished, a rule has changed, or a snapshot has replaced
  // the store.
  void Notice();

  // As in Db, for a caller that may do so. `done` is called once, on any
  // thread.
  void Set(const KeepRule& rule, const Done& done);
  void Remove(std::string_view prefix, const Done& done);
  // Does not erase, so the result has no remnants.
  void Purge(const PurgeRequest& request, const Purged& done);

  // Knows whether the other members keep history. Stop stops it too.
  FeatureSupport* support() { return &support_; }

  // For MemberRelease::kept.
  std::string EncodedDigest() const;

 private:
  using KeepChange = engine::keep::KeepChange;

  // Runs `next` once all members support it, and this one has caught up.
  void Admit(const Done& done, const std::function<void()>& next);
  void Propose(KeepChange change, Revision purge_at, const Done& done);
  void ChangeRule(KeepChange change, const Done& done);

  // The steps of a purge, in keeper_purge.cc.
  struct PurgeJob;
  using Job = std::shared_ptr<PurgeJob>;
  Status CheckSpaceToSave() const;
  void ChooseRevision(const Job& job);
  void PostCount(const Job& job);
  void FailUncounted();
  void Count(const Job& job);
  void ProposePurges(const Job& job, Revision last_removed);

  // On the background loop.
  void CompareMembers();
  void Reconcile(const engine::keep::Digest& own, const Releases& others);

  void PostLook(Duration delay);
  // Returns whether to look again.
  bool Look();
  uint64_t DiskMargin() const;
  bool NeedsDiskSpace();
  bool FreedSpaceStays(int64_t space, uint64_t tolerance);
  void ReleaseTrimmedPages();
  void ReleasePages();
  void WarnOfDowntime(const engine::keep::Trim& trim);
  Status AddDueTrims(const engine::PinnedReader& reader,
                     const engine::KeptState& kept, KeepChange* change);
  Status AddCut(const engine::KeptState& kept,
                const engine::keep::Region& region, bool disk_full,
                KeepChange* change);

  MemberContext* const member_;
  engine::Store* const store_;
  Proposals* const proposals_;
  const Auth* const auth_;
  const ClockPoller* const clocks_;
  Expirer* const expirer_;
  Logger* const logger_;
  const std::unique_ptr<DowntimeWatch> downtime_;  // only Look uses it
  FeatureSupport support_;
  RuleAgreement agreement_;  // bound to the background loop
  std::atomic<bool> comparing_ = false;
  // Replicator::CountStarts when the rules were last logged.
  std::atomic<uint64_t> told_starts_ = 0;
  std::atomic<bool> running_ = false;
  std::atomic<bool> timer_set_ = false;
  std::atomic<bool> trimming_ = false;   // a proposal is in flight
  std::atomic<bool> shrinking_ = false;  // for lack of disk space
  std::atomic<bool> shrunk_ = false;     // since the last look
  std::atomic<int64_t> next_aging_ = 0;  // by the wall clock
  uint64_t most_kept_bytes_ = 0;  // since a follower's last release; for Look

  // The trims for a full disk; for Look. The space is that of the database, the
  // free space and, for a single member, its log and index. So the store's own
  // writes hardly change it.
  struct DiskTrims {
    int64_t space = 0;  // before the first of those whose space has gone
    int64_t freed = 0;  // by them, about
    int count = 0;
    bool stopped = false;
  } disk_trims_;

  Mutex mutex_;
  // The purges that wait for a task, so that Stop can fail them.
  std::deque<Job> uncounted_ GUARDED_BY(mutex_);
  Tasks tasks_;  // on the background loop
};

}  // namespace strata::node
