#include "extras/archive/writer/archiver.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/random.h"

namespace strata::archive {
namespace {

constexpr Duration kSecond = std::chrono::seconds(1);
constexpr Duration kMaxBaseBackoff = std::chrono::minutes(1);
// The database cannot reuse the pages of a pinned image.
constexpr Duration kMaxStartImageAge = std::chrono::minutes(1);
// Fewer changes than this are replayed quickly, however small the database is.
constexpr uint64_t kMinBytesPerBase = 64 << 20;

Duration SurveyPeriod(Duration interval) {
  return std::clamp(60 * interval, kSecond, 600 * kSecond);
}

Duration TakeoverDelay(Duration interval, uint64_t seed) {
  const auto second = static_cast<uint64_t>(kSecond.count());
  return 2 * interval + Duration(Random(seed).Between(second, 2 * second));
}

}  // namespace

Archiver::Archiver(const ArchiveOptions& options, Deps deps)
    : options_(options),
      deps_(std::move(deps)),
      takeover_delay_(TakeoverDelay(options.interval, deps_.random_seed)),
      retention_(deps_.worker_archive, options.retention,
                 options.base_interval),
      history_(deps_.backlog, deps_.source, deps_.env, deps_.wal_dir,
               deps_.logger),
      locator_({.archive = deps_.archive,
                .history = &history_,
                .source = deps_.source,
                .env = deps_.env,
                .data_dir = deps_.data_dir,
                .force_new_cluster = deps_.force_new_cluster,
                .recovering = deps_.recovering,
                .takeover_delay = takeover_delay_,
                .loop = deps_.loop,
                .logger = deps_.logger,
                .on_caught_up = [this] { Wake(); },
                .on_leave =
                    [this] {
                      if (!start_image_until_) bases_.Cancel();
                      next_check_ = {};
                      other_settings_.reset();
                      current_.restorable = {};
                      current_.stats.revision = {};
                    },
                .on_checked = deps_.on_checked},
               deps_.backlog->opened().position.index),
      bases_({.archive = deps_.worker_archive,
              .source = deps_.source,
              .backlog = deps_.backlog,
              .loop = deps_.loop,
              .worker = deps_.worker,
              .interval = options.interval,
              .on_pinned = [this] { Wake(); },
              .on_done = [this](const auto& base) { OnBaseDone(base); }}),
      chain_(deps_.archive),
      current_{.stats = {.url = options.url}},
      published_(current_),
      exposed_since_(deps_.loop->Now()) {
  // A new cluster has no version yet, which a standby takes from the base.
  // A restored one is not new, even if it is empty.
  if (locator_.has_archived() || locator_.HasOrigin() ||
      deps_.backlog->opened().position.revision > Revision(1)) {
    bases_.PinNow();
    start_image_until_ = deps_.loop->Now() + kMaxStartImageAge;
  }
  deps_.backlog->ForwardBlockedShrink([this] { bases_.Unpin(); });
  Wake();
}

Archiver::Progress Archiver::progress() const {
  const Time now = deps_.loop->Now();
  const Time waiting = deps_.backlog->waiting_since().value_or(now);
  const uint64_t bytes = deps_.backlog->waiting_bytes();
  const MutexLock lock(&mutex_);
  Progress progress = published_;
  progress.stats.lag =
      now - std::min({now, waiting, exposed_since_.value_or(now)});
  progress.stats.backlog_bytes = bytes;
  return progress;
}

uint64_t Archiver::Hurry() {
  MutexLock lock(&mutex_);
  const uint64_t number = ++hurried_;
  lock.Unlock();
  Wake();
  return number;
}

StatusOr<node::BaseCall> Archiver::RequestBase(uint64_t ticket) {
  MutexLock lock(&mutex_);
  if (ticket == 0 || ticket > base_tickets_) {  // new, or from before a restart
    ticket = ++base_tickets_;
    lock.Unlock();
    Wake();
    return node::BaseCall{.ticket = ticket};
  }
  if (ticket > published_.base_ticket) return node::BaseCall{.ticket = ticket};
  const StatusOr<BaseName>& base = published_.base;
  if (!base.ok()) {
    return FailedPreconditionError(
        Format("cannot take a base: {}", base.status().message()));
  }
  return node::BaseCall{ticket, TimelineText(base->timeline),
                        base->position.revision.value()};
}

void Archiver::EndBaseRequests(uint64_t ticket,
                               const StatusOr<BaseName>& result) {
  if (ticket <= current_.base_ticket) return;
  current_.base_ticket = ticket;
  current_.base = result;
}

// The image is needed only as the first base of a timeline that this member
// begins.
void Archiver::ReleaseStartImage() {
  if (!start_image_until_) return;
  const TimelineWriter* const timeline = locator_.timeline();
  const bool continues = timeline != nullptr && !locator_.tentative() &&
                         locator_.timelines_begun() == 0 &&
                         timeline->proven() >= timeline->end().position().index;
  if (!continues && deps_.loop->Now() < *start_image_until_) return;
  start_image_until_.reset();
  bases_.Cancel();
}

void Archiver::Wake() {
  MutexLock lock(&mutex_);
  if (std::exchange(tick_posted_, true)) return;
  lock.Unlock();
  deps_.loop->Post([this] { Tick(); });
}

void Archiver::Tick() {
  if (closed_) return;
  if (timer_) deps_.loop->Cancel(*timer_);
  MutexLock lock(&mutex_);
  tick_posted_ = false;
  const uint64_t hurried = hurried_;
  base_wanted_ = base_tickets_;
  lock.Unlock();
  const Time began = deps_.loop->Now();
  locator_.SaveBookmark(/*now=*/false);
  const Status status = Step(hurried > current_.served || IsBaseRequested());
  if (status.ok()) {
    locator_.WatchForReplacement();
  } else {
    // An image must not stay pinned during an outage. Afterwards the leader
    // goes first.
    if (!bases_.uploading() && !start_image_until_) bases_.Cancel();
    EndBaseRequests(base_wanted_, status);
    locator_.RestartWaiting();
    hole_since_.reset();
    no_takeover_until_ = deps_.loop->Now() + takeover_delay_;
  }
  if (status.ok() && !step_error_.ok()) next_retention_ = {};
  Report(status, &step_error_, "archive changes");
  locator_.SaveBookmark(/*now=*/false);
  current_.served = hurried;
  Publish();
  const bool steady = status.ok() && locator_.timeline() != nullptr &&
                      locator_.timeline()->end().restorable() &&
                      !bases_.busy() && !locator_.tentative() &&
                      !current_.stats.broken && !IsBaseRequested();
  const Duration period =
      steady ? options_.interval : std::min(options_.interval, kSecond);
  const Duration took = status.ok() ? deps_.loop->Now() - began : Duration();
  timer_ = deps_.loop->After(period - std::min(period, took), [this] {
    timer_.reset();
    Tick();
  });
}

Status Archiver::Step(bool hurry) {
  const Status located = Locate(hurry);
  ReleaseStartImage();
  RETURN_IF_ERROR(located);
  TimelineWriter* const timeline = locator_.timeline();
  if (timeline == nullptr || locator_.tentative()) return Status::Ok();
  if (current_.stats.uploading || hurry) {
    // The other instances of a shared log may not exist, and a program that
    // runs briefly would never stop waiting for them.
    const bool impatient = hurry && deps_.source->SharesLog();
    const Status uploaded = UploadSegments(impatient);
    if (impatient && !timeline->end().restorable()) {
      current_.stats.uploading = true;
    }
    // The destination may be full.
    if (!uploaded.ok() && current_.stats.uploading && !detached_) {
      ApplyRetention();
    }
    RETURN_IF_ERROR(uploaded);
  }
  RETURN_IF_ERROR(CompareSettings());
  // Another member may have uploaded the base that this one could not.
  if (!base_error_.ok() && !detached_ && !IsBaseDue()) base_error_ = {};
  if ((current_.stats.uploading || IsBaseRequested()) && !detached_) {
    TakeBase();
    if (current_.stats.uploading && (!bases_.busy() || !base_error_.ok())) {
      ApplyRetention();
    }
  } else if (!bases_.uploading() && !start_image_until_) {
    bases_.Cancel();
  }
  if (deps_.loop->Now() < next_head_) return Status::Ok();
  ASSIGN_OR_RETURN(const bool replaced, timeline->AdvanceHead());
  next_head_ = deps_.loop->Now() +
               (replaced ? std::min(10 * options_.interval, 10 * kSecond)
                         : 3600 * kSecond);
  return Status::Ok();
}

// Leaves the timeline freshly proven if entries may be appended next.
Status Archiver::Locate(bool hurry) {
  bool* const uploading = &current_.stats.uploading;
  const bool looks = *uploading || hurry || IsOverdue();
  const bool survey_due =
      deps_.loop->Now() >= next_survey_ || locator_.tentative();
  refreshed_to_ = history_.last();
  if (locator_.timeline() != nullptr && looks && !survey_due &&
      locator_.timeline()->archived() < refreshed_to_) {
    RETURN_IF_ERROR(locator_.Refresh(/*thorough=*/false));
  }
  // Before a takeover, the others may have moved to a newer timeline.
  if (locator_.timeline() == nullptr || survey_due || ShouldTakeOver()) {
    RETURN_IF_ERROR(Survey());
    if (ShouldTakeOver()) *uploading = true;
  }
  if (locator_.timeline() != nullptr && !*uploading &&
      (!locator_.timeline()->end().restorable() ||
       !chain_.Problem(locator_.timeline()->end()).ok())) {
    next_survey_ = std::min(next_survey_, deps_.loop->Now() + kSecond);
  }
  return Status::Ok();
}

Status Archiver::Survey() {
  const uint64_t begun = locator_.timelines_begun();
  Status status = locator_.Survey();
  if (locator_.timelines_begun() > begun) current_.stats.uploading = true;
  if (locator_.timeline() == nullptr) return status;
  if (status.ok()) status = CheckChain();
  // An object that another user has written must not stop the uploads.
  RETURN_IF_ERROR(status.code() == Code::kPermissionDenied
                      ? locator_.Refresh(/*thorough=*/true)
                      : status);
  Report(status, &survey_error_, "check the archive");
  next_survey_ = deps_.loop->Now() + SurveyPeriod(options_.interval);
  return Status::Ok();
}

Status Archiver::CheckChain() {
  if (detached_ || locator_.tentative() || deps_.loop->Now() < next_check_) {
    return Status::Ok();
  }
  const TimelineEnd& end = locator_.timeline()->end();
  const bool was_whole = chain_.Problem(end).ok();
  const bool had_failed = chain_.verify_failed();
  RETURN_IF_ERROR(chain_.Step(end));
  if (!had_failed && chain_.verify_failed()) {
    deps_.logger->Warn("the last `stratautl archive verify` has failed",
                       {{"url", options_.url}});
  }
  next_check_ = deps_.loop->Now() + SurveyPeriod(options_.interval) / 2;
  if (const Status problem = chain_.Problem(end); was_whole && !problem.ok()) {
    ++current_.stats.breaks;
    ++current_.stats.errors;
    deps_.logger->Error("the archive is broken; a new base will be taken",
                        {{"url", options_.url}, {"error", problem}});
  }
  return Status::Ok();
}

bool Archiver::IsOverdue() const {
  const std::optional<Time> since = deps_.backlog->waiting_since();
  return since && deps_.loop->Now() >= *since + takeover_delay_;
}

// Also steps down if another member has written.
bool Archiver::ShouldTakeOver() {
  TimelineWriter* const timeline = locator_.timeline();
  if (timeline == nullptr) return false;
  const bool leads = deps_.source->IsLeader();
  if (timeline->TakeOtherWriterSeen()) {
    no_takeover_until_ = deps_.loop->Now() + takeover_delay_;
    hole_since_.reset();
    if (!leads) current_.stats.uploading = false;
  }
  if (current_.stats.uploading) return false;
  Publish();
  return leads || (IsOverdue() && deps_.loop->Now() >= no_takeover_until_);
}

// Another member may still have the entries that this one has dropped, or has
// received only as a snapshot.
bool Archiver::WaitsForOthers() {
  if (deps_.source->IsOnlyMember() || !locator_.timeline()->NeedsGap()) {
    hole_since_.reset();
    return false;
  }
  if (!hole_since_) hole_since_ = deps_.loop->Now();
  return deps_.loop->Now() < *hole_since_ + 2 * takeover_delay_;
}

Status Archiver::UploadSegments(bool impatient) {
  TimelineWriter* const timeline = locator_.timeline();
  while (timeline->CanAppend(refreshed_to_) &&
         (impatient || !WaitsForOthers())) {
    std::vector<HashCheckpoint> hashes;
    if (!detached_) hashes = deps_.source->CompactionHashes();
    std::erase_if(hashes, [&](const auto& h) { return h.revision <= hashed_; });
    const LogIndex hashes_at = deps_.source->applied();
    TimelineWriter::Appended appended;
    const Status status =
        timeline->Append(hashes, hashes_at, deps_.loop->WallNow(), &appended);
    if (appended.gap) {
      ++current_.stats.gaps;
      deps_.logger->Warn(
          "recorded a gap in the archive, because this member no longer has "
          "these entries; a new base will close it",
          {{"first-index", appended.gap->first.value()},
           {"last-index", appended.gap->last.value()}});
    }
    RETURN_IF_ERROR(status);
    if (!hashes.empty() && timeline->archived() >= hashes_at) {
      hashed_ = hashes.back().revision;
    }
    bytes_since_base_ += appended.entry_bytes;
    current_.stats.uploaded_bytes += appended.stored_bytes;
    Publish();
  }
  return Status::Ok();
}

// A restore applies entries with the settings of its base, and a promotion
// waits for its interval.
Status Archiver::CompareSettings() {
  const std::optional<BaseName>& base = locator_.timeline()->end().base;
  if (!current_.stats.uploading) other_settings_.reset();
  if (!current_.stats.uploading || detached_ || other_settings_.has_value() ||
      !base) {
    return Status::Ok();
  }
  const StatusOr<Manifest> manifest = deps_.archive->GetManifest(*base);
  if (!IsBadObject(manifest.status())) RETURN_IF_ERROR(manifest.status());
  other_settings_ =
      !manifest.ok() || manifest->settings != deps_.source->settings() ||
      options_.interval > std::max(Duration(manifest->interval), kSecond);
  return Status::Ok();
}

// A base costs as much CPU time per byte as changes do. Waiting for twice its
// size bounds that to a third of the total.
bool Archiver::IsBaseDue() const {
  const TimelineEnd& end = locator_.timeline()->end();
  if (!end.restorable() || !chain_.Problem(end).ok() || locator_.edited() ||
      other_settings_.value_or(false)) {
    return true;
  }
  if (end.position().index == end.base->position.index) return false;
  // It is negative if a clock was wrong.
  const Duration age(deps_.loop->WallNow() - end.base->position.time);
  return std::chrono::abs(age) >= options_.base_interval ||
         bytes_since_base_ >=
             std::max(kMinBytesPerBase, 2 * deps_.source->database_bytes());
}

void Archiver::TakeBase() {
  if (start_image_until_ && locator_.timelines_begun() == 0) return;
  if (bases_.Launch(locator_.timeline())) locator_.SaveBookmark(/*now=*/true);
  if (!bases_.needed_from()) start_image_until_.reset();
  if (bases_.busy()) return;
  if (IsBaseRequested() || (deps_.loop->Now() >= next_base_ && IsBaseDue())) {
    base_serving_ = base_wanted_;
    bases_.Prepare();
  }
}

void Archiver::OnBaseDone(const StatusOr<Manifest>& base) {
  Report(base.status(), &base_error_, "upload a base");
  if (base.ok()) {
    locator_.timeline()->AddBase(base->name);
    locator_.BaseTaken();
    EndBaseRequests(base_serving_, base->name);
    other_settings_ = false;
    next_retention_ = {};  // the base ages from when the retention sees it
    base_backoff_ = {};
    bytes_since_base_ = 0;
    current_.stats.uploaded_bytes += base->stored_bytes;
    deps_.logger->Info("uploaded a base to the archive",
                       {{"revision", base->name.position.revision.value()},
                        {"index", base->name.position.index.value()},
                        {"bytes", base->bytes},
                        {"stored-bytes", base->stored_bytes}});
  } else {
    EndBaseRequests(base_serving_, base.status());
    base_backoff_ = std::clamp(2 * base_backoff_, kSecond, kMaxBaseBackoff);
    next_base_ = deps_.loop->Now() + base_backoff_;
  }
  Publish();
}

void Archiver::ApplyRetention() {
  if (options_.retention == Duration::zero() || bases_.uploading() ||
      expiring_ || deps_.loop->Now() < next_retention_) {
    return;
  }
  expiring_ = true;
  const Retention::Caution caution = {
      .damaged = current_.stats.broken || chain_.verify_failed(),
      .replaced = !locator_.replaced().ok()};
  deps_.worker->Post([this, caution, record = locator_.timeline()->record()] {
    StatusOr<bool> done =
        retention_.Apply(record, deps_.worker->Now(), caution);
    if (done.status().code() == Code::kPermissionDenied) {
      done = Status(
          Code::kPermissionDenied,
          Format("{}; if the bucket forbids deleting, set --archive-retention "
                 "to 0, or above the bucket's own retention",
                 done.status().message()));
    }
    deps_.loop->Post([this, done] {
      if (detached_) return;
      expiring_ = false;
      Report(done.status(), &retention_error_, "delete expired objects");
      // The next step continues, unless a base is due.
      if (done.ok() && !*done) return;
      next_retention_ =
          deps_.loop->Now() + std::clamp(options_.retention / 8, kSecond,
                                         (done.ok() ? 3600 : 60) * kSecond);
    });
  });
}

// Logs only when an error begins, changes its kind, or ends.
void Archiver::Report(const Status& status, Status* last, const char* what) {
  if (!status.ok()) ++current_.stats.errors;
  if (std::exchange(*last, status).code() == status.code()) return;
  if (status.ok()) {
    deps_.logger->Info("the archive works again", {{"operation", what}});
  } else {
    deps_.logger->Warn(
        Format("failed to {}; writes continue, and archiving is retried", what),
        {{"url", options_.url}, {"error", status}});
  }
}

// What follows this member's last entry in the timeline is not proven.
Revision Archiver::RevisionAt(LogIndex archived) const {
  const Position end = locator_.timeline()->end().position();
  if (end.index == archived) return end.revision;
  const auto point = deps_.backlog->PointAt(archived);
  return point ? point->position.revision : Revision();
}

void Archiver::PublishErrors() {
  const TimelineWriter* const timeline = locator_.timeline();
  const Status broken =
      timeline == nullptr ? Status::Ok() : chain_.Problem(timeline->end());
  node::ArchiveStats& stats = current_.stats;
  stats.broken = !broken.ok();
  stats.last_verified_time = chain_.last_verified_time();
  stats.verify_failed = chain_.verify_failed();
  stats.replaced = locator_.replaced();
  current_.uploads_fail = !step_error_.ok() || !base_error_.ok();
  stats.failing =
      current_.uploads_fail || !retention_error_.ok() || !survey_error_.ok();
  stats.error = {};
  for (const Status& error : {step_error_, base_error_, broken, survey_error_,
                              retention_error_, stats.replaced}) {
    if (stats.error.ok()) stats.error = error;
  }
}

void Archiver::Publish() {
  PublishErrors();
  current_.newest = locator_.timeline() == nullptr
                        ? Revision()
                        : locator_.timeline()->end().position().revision;
  const TimelineWriter* const timeline =
      locator_.tentative() ? nullptr : locator_.timeline();
  const bool restorable = timeline != nullptr && timeline->end().restorable() &&
                          !current_.stats.broken;
  if (current_.stats.broken) {
    current_.restorable = {};
    current_.stats.revision = {};
  }
  node::ArchiveStats& stats = current_.stats;
  const Time since = deps_.backlog->waiting_since().value_or(deps_.loop->Now());
  stats.timeline.clear();
  if (timeline != nullptr) {
    const TimelineEnd& end = timeline->end();
    const LogIndex archived = timeline->archived();
    if (restorable) {
      current_.restorable = archived;
      stats.revision = std::max(stats.revision, RevisionAt(archived));
    }
    stats.timeline = TimelineText(timeline->record().id);
    stats.last_entry_time = end.position().time;
    stats.last_base_time = end.base ? end.base->position.time : 0;
    deps_.backlog->SetArchived(
        archived, std::min(archived, bases_.needed_from().value_or(archived)));
    if (archived > deps_.backlog->opened().position.index) history_.ForgetLog();
  }
  stats.timelines = locator_.timelines_begun();
  current_.settled =
      current_.uploads_fail ||
      (timeline == nullptr
           ? !locator_.about_to_begin()
           : (!bases_.busy() || (start_image_until_ && restorable)) &&
                 (restorable || !stats.uploading));
  {
    const MutexLock lock(&mutex_);
    published_ = current_;
    if (restorable) exposed_since_.reset();
    if (!restorable && !exposed_since_) exposed_since_ = since;
  }
  if (deps_.on_progress != nullptr) deps_.on_progress();
}

void Archiver::Detach() {
  detached_ = true;
  locator_.Detach();
  bases_.Cancel();
}

void Archiver::Close(bool upload) {
  Detach();
  if (std::exchange(closed_, true)) return;
  if (timer_) deps_.loop->Cancel(*timer_);
  if (upload && locator_.timeline() != nullptr) {
    next_head_ = {};
    Report(Step(/*hurry=*/true), &step_error_, "archive changes");
  }
  locator_.SaveBookmark(/*now=*/true);
  Publish();
}

}  // namespace strata::archive
