#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/backlog.h"
#include "extras/archive/writer/base_taker.h"
#include "extras/archive/writer/chain_check.h"
#include "extras/archive/writer/history.h"
#include "extras/archive/writer/locator.h"
#include "extras/archive/writer/retention.h"
#include "extras/archive/writer/source.h"
#include "node/common/base_call.h"
#include "node/stats/archive_stats.h"
#include "strata/archive_options.h"

namespace strata::archive {

// Archives one member's log, in a step each interval; README.md has the rules.
// It has no thread and reads no clock of its own.
class Archiver {
 public:
  // The pointers must outlive this object, and both loops must have stopped
  // before it is destroyed.
  struct Deps {
    Backlog* backlog = nullptr;  // the node has reset it
    Source* source = nullptr;
    Loop* loop = nullptr;  // blocks on `archive`
    const Archive* archive = nullptr;
    Loop* worker = nullptr;  // bases and retention; blocks on `worker_archive`
    const Archive* worker_archive = nullptr;
    Env* env = nullptr;
    std::string data_dir = {};
    std::string wal_dir = {};
    bool force_new_cluster = false;
    bool recovering = false;  // see NodeOptions
    Logger* logger = nullptr;
    uint64_t random_seed = 0;
    std::function<void()> on_progress = nullptr;  // on `loop`; may be null
    // The archive has responded. Gets the error for clients if it records that
    // a restore or a promotion has replaced the cluster, and otherwise OK. On
    // `loop`; may be null.
    std::function<void(const Status&)> on_checked = nullptr;
  };

  struct Progress {
    node::ArchiveStats stats = {};
    LogIndex restorable = {};  // the newest entry that can be restored
    // At the end of its timeline, which may be ahead of it; 0: not known.
    Revision newest = {};
    uint64_t served = 0;  // the last Hurry whose step has ended
    // No base and no new timeline is about to be written by this member.
    bool settled = false;
    bool uploads_fail = false;
    // The last ticket of RequestBase that has ended, and its result.
    uint64_t base_ticket = 0;
    StatusOr<BaseName> base = BaseName();
  };

  // Posts the first step. If a timeline begins now, its first base is what the
  // store has flushed at this call.
  Archiver(const ArchiveOptions& options, Deps deps);

  // Any thread.
  Progress progress() const;
  // Uploads now, even if that is another member's job. Returns a number for
  // Progress::served. Any thread.
  uint64_t Hurry();
  // Serves `stratactl archive base`, which requests a full snapshot in the
  // archive, and then polls with its `ticket` (node::BaseCall). It does not
  // block, and may be called on any thread.
  StatusOr<node::BaseCall> RequestBase(uint64_t ticket);

  // These two are bound to `loop`. After Detach, the source is asked for no
  // flush and no catch-up. Close runs a last step if `upload` is set.
  void Detach();
  void Close(bool upload);

 private:
  void Tick();
  void Wake();
  Status Step(bool hurry);
  Status Locate(bool hurry);
  Status Survey();
  Status CheckChain();
  void ReleaseStartImage();
  void EndBaseRequests(uint64_t ticket, const StatusOr<BaseName>& result);
  bool IsBaseRequested() const { return base_wanted_ > current_.base_ticket; }
  void PublishErrors();
  bool IsOverdue() const;
  bool ShouldTakeOver();
  bool WaitsForOthers();
  Status UploadSegments(bool impatient);
  Status CompareSettings();
  bool IsBaseDue() const;
  void TakeBase();
  void OnBaseDone(const StatusOr<Manifest>& base);
  void ApplyRetention();
  void Report(const Status& status, Status* last, const char* what);
  Revision RevisionAt(LogIndex archived) const;
  void Publish();

  const ArchiveOptions options_;
  const Deps deps_;
  // Differs between members, so that they seldom take over together.
  const Duration takeover_delay_;
  Retention retention_;  // bound to the worker

  // Bound to the loop.
  History history_;
  Locator locator_;
  BaseTaker bases_;
  ChainCheck chain_;
  // While bases_ holds the image from the start: when to release it.
  std::optional<Time> start_image_until_;
  uint64_t base_wanted_ = 0;   // base_tickets_ when this step began
  uint64_t base_serving_ = 0;  // and when the base in progress did
  std::optional<Loop::TimerId> timer_;
  bool detached_ = false;
  bool closed_ = false;
  LogIndex refreshed_to_;  // the last entry when this step read the end
  Time next_survey_ = {};
  Time next_head_ = {};
  Time next_check_ = {};
  Time next_base_ = {};
  Time next_retention_ = {};
  Time no_takeover_until_ = {};
  std::optional<Time> hole_since_;  // this member lacks the next entries
  bool expiring_ = false;           // the worker applies the retention
  // Whether the newest base has other settings than this member. Read once each
  // time that it begins to upload, so two members do not keep replacing bases.
  std::optional<bool> other_settings_;
  Duration base_backoff_ = {};
  uint64_t bytes_since_base_ = 0;  // that this member has uploaded
  Revision hashed_;                // of the last hash in a segment
  Status step_error_;
  Status survey_error_;
  Status base_error_;
  Status retention_error_;
  Progress current_;

  mutable Mutex mutex_;
  Progress published_ GUARDED_BY(mutex_);
  // Since when the archive lacks a timeline or a base for the newest entries.
  std::optional<Time> exposed_since_ GUARDED_BY(mutex_);
  uint64_t hurried_ GUARDED_BY(mutex_) = 0;
  uint64_t base_tickets_ GUARDED_BY(mutex_) = 0;
  bool tick_posted_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::archive
