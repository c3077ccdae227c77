#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/bookmark.h"
#include "extras/archive/writer/history.h"
#include "extras/archive/writer/source.h"
#include "extras/archive/writer/timeline_finder.h"
#include "extras/archive/writer/timeline_writer.h"

namespace strata::archive {

// Keeps a member on its timeline: joins one, leaves one that it can no longer
// prove, begins one if no other member does, and remembers the result in the
// data directory. Bound to `loop`; calls block.
class Locator {
 public:
  // The pointers must outlive this object. The functions are called on `loop`.
  struct Deps {
    const Archive* archive = nullptr;
    History* history = nullptr;
    Source* source = nullptr;
    Env* env = nullptr;
    std::string data_dir = {};
    bool force_new_cluster = false;
    bool recovering = false;  // see NodeOptions
    // How long another member may need to write the archive.
    Duration takeover_delay = {};
    Loop* loop = nullptr;
    Logger* logger = nullptr;
    std::function<void()> on_caught_up = nullptr;  // Survey may begin one now
    std::function<void()> on_leave = nullptr;
    // See Archiver::Deps.
    std::function<void(const Status&)> on_checked = nullptr;
  };

  // Reads the bookmark. `opened` is the last entry that the node opened with.
  Locator(Deps deps, LogIndex opened);

  TimelineWriter* timeline() const { return timeline_.get(); }  // null: none
  // The timeline was ahead of the store when it was joined, and it is not yet
  // known whether the store is behind its cluster, or was rolled back.
  bool tentative() const { return tentative_; }
  bool has_archived() const { return last_.id != TimelineId(); }
  // Whether a restore or a promotion has made the store.
  bool HasOrigin() const;
  // Not OK if a restore, a promotion or a forcing has replaced this cluster.
  const Status& replaced() const { return replaced_; }
  // The store may have been compacted offline, which only a base records.
  bool edited() const { return edited_; }
  void BaseTaken() { edited_ = false; }
  // Has no timeline, and begins one without waiting for other members.
  bool about_to_begin() const { return about_to_begin_; }
  uint64_t timelines_begun() const { return timelines_begun_; }

  // TimelineWriter::Refresh, if there is a timeline.
  Status Refresh(bool thorough);
  // Looks at all timelines. May begin one.
  Status Survey();
  // Between two Surveys, notices soon that a cluster which takes writes has
  // been replaced. Does nothing unless entries have arrived since it last
  // looked. Usually one request.
  void WatchForReplacement();
  // From now on, it begins no timeline and runs no read barrier.
  void Detach() { detached_ = true; }
  // The archive has failed, so the others have had no chance to write it.
  void RestartWaiting() { first_caught_up_.reset(); }
  // Progress alone is saved only now and then, unless `now` is set.
  void SaveBookmark(bool now);

 private:
  void Join(std::unique_ptr<TimelineWriter> timeline,
            const std::string& message);
  void Leave();
  void CatchUp();
  void Disown();
  void CheckNotAhead();
  Status FindOrBegin();
  Status CheckNotReplaced();
  StatusOr<std::optional<Origin>> FindOrigin() const;
  Status BeginIfDue(bool undecided);
  Status Begin(const std::optional<Origin>& restored, bool cloned);
  StatusOr<Origin> FindParent() const;
  void WarnIfUnrelated(const Timeline& begun, bool cloned) const;
  Bookmark CurrentBookmark() const;

  const Deps deps_;
  const std::string path_;  // of the bookmark
  TimelineFinder finder_;
  std::unique_ptr<TimelineWriter> timeline_;
  TimelineFinder::Last
      last_;  // its `proven` is stale while there is a timeline
  bool forced_ = false;
  bool recovered_ = false;  // with forced_: by a recovery
  bool edited_ = false;
  bool detached_ = false;
  bool tentative_ = false;
  bool checking_end_ = false;
  Status replaced_;
  LogIndex watched_to_;  // the last entry at the last look for a replacement
  Time next_watch_ = {};
  Time next_listing_ = {};  // of the timelines
  uint64_t timelines_begun_ = 0;

  bool about_to_begin_ = false;
  bool catching_up_ = false;
  bool caught_up_ = false;  // since the last Survey
  std::optional<Time> first_caught_up_;

  Bookmark saved_;
  Time next_save_ = {};
  bool save_failed_ = false;
};

}  // namespace strata::archive
