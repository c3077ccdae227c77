#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/history.h"
#include "extras/archive/writer/source.h"
#include "extras/archive/writer/timeline_writer.h"

namespace strata::archive {

// Finds the newest timeline that is this store's own history, or begins one.
// Used by one thread. Calls block.
class TimelineFinder {
 public:
  // The timeline that the store was on last.
  struct Last {
    TimelineId id = {};  // 0: none
    std::optional<LogIndex> proven = std::nullopt;
    bool in_use = false;  // the caller has a TimelineWriter for it
  };

  struct Found {
    std::unique_ptr<TimelineWriter> timeline = nullptr;
    // Last::id is still the newest own timeline, and is in use.
    bool unchanged = false;
    // The cluster's newest timeline is neither proven nor disproven. Another
    // member may continue it, which would give this one an overlap.
    bool undecided = false;
  };

  // The pointers must outlive this object.
  TimelineFinder(const Archive* archive, History* history, const Source* source)
      : archive_(archive),
        history_(history),
        source_(source),
        cluster_(source->cluster()) {}

  // Reads which timelines exist. The calls below use its result.
  // Returns whether another member of the cluster has created one since the
  // last call.
  StatusOr<bool> List();
  // Considers no timeline that is older than `last`.
  StatusOr<Found> Find(const Last& last);
  void MarkForeign(TimelineId id) { foreign_.insert(id); }
  // Whether the store has been forced or copied since `timeline` began.
  bool HasBranchedFrom(const Timeline& timeline) const;
  // The last point of `last` that is known to be the store's own history.
  StatusOr<Origin> ForkFrom(const Last& last) const;
  // What has replaced the cluster that writes `own`, for people; empty:
  // nothing. That is a restore or a promotion of that cluster, or one of a
  // related cluster that has begun to archive later.
  StatusOr<std::string> ReplacementOf(const Timeline& own) const;
  // Likewise, the timeline of a member that was forced out of that cluster.
  std::string ForcingOf(const Timeline& own) const;
  // The cluster's newest timeline that continues `id`, or else `id`. Any
  // continues the id 0.
  TimelineId NewestAfter(TimelineId id) const;
  bool WasGivenUp(TimelineId id) const;  // by a recovery
  bool HasAnyOfCluster() const;
  bool HasChildOf(const Origin& origin) const;
  bool Has(TimelineId id) const { return records_.contains(id); }
  bool HasSeveral() const { return records_.size() > 1; }
  const Timeline& Get(TimelineId id) const { return records_.at(id); }
  // Fails if the keys cannot read a timeline that may be the newest: it may be
  // the store's own, and a new one could not be ordered after it.
  Status CheckKeys() const;
  // Returns null if another member is beginning a timeline concurrently.
  // REQUIRES: CheckKeys() has succeeded
  StatusOr<std::unique_ptr<TimelineWriter>> Begin(const Origin& parent,
                                                  const std::string& reason,
                                                  bool forced,
                                                  int64_t wall_now);
  // Removes the record that an unsuccessful Begin has left, if any.
  void Withdraw();

 private:
  std::vector<const Timeline*> NewestFirst() const;
  LogIndex Floor() const;
  void RemoveWithdrawn();
  std::string Describe(const Timeline& timeline) const;
  // `own` and its ancestors, back to the last restore, promotion or forcing.
  std::set<TimelineId> SameCluster(const Timeline& own) const;
  // `timeline` and all of its known ancestors.
  std::set<TimelineId> Ancestry(const Timeline& timeline) const;
  // Whether `restored` is a later restore of a history that `own` comes from.
  bool Supersedes(const Timeline& restored, const Timeline& own) const;

  const Archive* const archive_;
  History* const history_;
  const Source* const source_;
  const ClusterId cluster_;
  std::map<TimelineId, Timeline> records_;
  std::map<TimelineId, Status> unreadable_;
  std::set<TimelineId> foreign_;
  uint64_t highest_number_ = 0;  // ever seen
  TimelineId beginning_;  // its record may exist, although Begin has failed
  std::set<TimelineId> withdrawn_;  // their records may still exist
};

}  // namespace strata::archive
