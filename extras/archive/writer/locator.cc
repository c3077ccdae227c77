#include "extras/archive/writer/locator.h"

#include <algorithm>
#include <chrono>

#include "base/format.h"
#include "node/common/layout.h"

namespace strata::archive {
namespace {

constexpr Duration kBookmarkPeriod = std::chrono::seconds(10);
// The least times between two looks for a promotion, which take one request
// each, and for a restore, which take one for each timeline and one more.
constexpr Duration kWatchPause = std::chrono::milliseconds(500);
constexpr Duration kListingPause = std::chrono::seconds(10);

// OK if `record` is empty.
Status ReplacedError(const std::string& record) {
  if (record.empty()) return Status::Ok();
  return FailedPreconditionError(
      Format("this cluster has been replaced, as the archive records in {}. "
             "Stop it, and use the new cluster. If that was only a rehearsal, "
             "delete that record, or archive to a new URL",
             record));
}

}  // namespace

Locator::Locator(Deps deps, LogIndex opened)
    : deps_(std::move(deps)),
      path_(node::layout::InMember(deps_.data_dir,
                                   node::layout::kArchiveBookmark)),
      finder_(deps_.archive, deps_.history, deps_.source),
      forced_(deps_.force_new_cluster),
      recovered_(deps_.recovering) {
  const StatusOr<Bookmark> read = ReadBookmark(deps_.env, path_);
  if (!read.ok()) {
    deps_.logger->Warn("ignoring the archive's bookmark",
                       {{"error", read.status()}});
    return;
  }
  saved_ = *read;
  if (saved_.cluster != deps_.source->cluster() ||
      saved_.member != deps_.source->member()) {
    return;
  }
  // The log and the database may have been replaced by older ones.
  last_ = {.id = saved_.timeline,
           .proven = saved_.proven <= opened ? saved_.proven : LogIndex()};
  forced_ = forced_ || saved_.forced;
  recovered_ = recovered_ || saved_.recovered;
  edited_ = deps_.source->compact_revision() > saved_.compacted;
}

void Locator::Join(std::unique_ptr<TimelineWriter> timeline,
                   const std::string& message) {
  Leave();
  timeline_ = std::move(timeline);
  const Timeline& record = timeline_->record();
  last_ = {.id = record.id, .proven = timeline_->proven(), .in_use = true};
  forced_ = recovered_ = about_to_begin_ = false;
  RestartWaiting();
  deps_.logger->Info(message, {{"url", deps_.archive->UrlOf("")},
                               {"timeline", TimelineText(record.id)},
                               {"index", timeline_->archived().value()}});
  tentative_ = timeline_->accounted() > deps_.history->last();
  CheckNotAhead();
}

void Locator::Leave() {
  if (timeline_ == nullptr) return;
  last_ = {.id = last_.id, .proven = timeline_->proven()};
  timeline_.reset();
  tentative_ = false;
  deps_.on_leave();
}

void Locator::Disown() {
  deps_.logger->Warn(
      "the archive's timeline has entries that this store never had, as after "
      "a rollback or a copy of its data directory; leaving it",
      {{"timeline", TimelineText(last_.id)}});
  finder_.MarkForeign(last_.id);
  Leave();
}

// Only committed entries are archived. So after a read barrier, the store has
// all that its own cluster had archived before.
void Locator::CheckNotAhead() {
  const LogIndex end = timeline_->accounted();
  if (end <= deps_.history->last()) {
    tentative_ = false;
    return;
  }
  if (detached_ || std::exchange(checking_end_, true)) return;
  deps_.source->Require(end);
  deps_.source->CatchUp([this, end, id = last_.id](const Status& status) {
    const bool ok = status.ok();
    const bool reached = ok && deps_.source->applied() >= end;
    deps_.loop->Post([this, id, ok, reached] {
      checking_end_ = false;
      if (!ok || detached_ || timeline_ == nullptr || last_.id != id) return;
      if (reached && !std::exchange(tentative_, false)) return;
      if (!reached) Disown();
      deps_.on_caught_up();
    });
  });
}

Status Locator::Refresh(bool thorough) {
  if (timeline_ != nullptr && finder_.HasBranchedFrom(timeline_->record())) {
    Leave();
  }
  if (timeline_ == nullptr) return Status::Ok();
  ASSIGN_OR_RETURN(const Verdict verdict, timeline_->Refresh(thorough));
  if (verdict == Verdict::kOwn) CheckNotAhead();
  if (verdict == Verdict::kForeign) Disown();
  if (verdict == Verdict::kUnknown) Leave();
  return Status::Ok();
}

Status Locator::Survey() {
  ASSIGN_OR_RETURN(const bool found_new, finder_.List());
  next_listing_ = deps_.loop->Now() + kListingPause;
  // A new timeline cannot be proven until its first segment is uploaded.
  if (found_new) RestartWaiting();
  // A start waits for this, and a proof may take long. An error comes up again
  // below.
  if (timeline_ == nullptr) CheckNotReplaced().IgnoreError();
  RETURN_IF_ERROR(FindOrBegin());
  return timeline_ == nullptr ? Status::Ok() : CheckNotReplaced();
}

// Errors are left to the uploads and to Survey, which report them.
void Locator::WatchForReplacement() {
  const Time now = deps_.loop->Now();
  const LogIndex last = deps_.history->last();
  if (timeline_ == nullptr || detached_ || last == watched_to_ ||
      now < next_watch_) {
    return;
  }
  next_watch_ = now + kWatchPause;
  if (now >= next_listing_ && finder_.List().ok()) {
    next_listing_ = now + kListingPause;
  }
  if (CheckNotReplaced().ok()) watched_to_ = last;
}

// A forcing refuses no client, because the members themselves find out which
// side continues (node/cluster/members/quorum_witness.h).
Status Locator::CheckNotReplaced() {
  Status refusal;
  if (has_archived() && !forced_) {
    // The new cluster's retention may have deleted the record.
    const Timeline own = timeline_ != nullptr    ? timeline_->record()
                         : finder_.Has(last_.id) ? finder_.Get(last_.id)
                                                 : Timeline{.id = last_.id};
    ASSIGN_OR_RETURN(const std::string by, finder_.ReplacementOf(own));
    refusal = ReplacedError(by);
  }
  const Status before = std::exchange(
      replaced_, refusal.ok() && timeline_ != nullptr
                     ? ReplacedError(finder_.ForcingOf(timeline_->record()))
                     : refusal);
  if (deps_.on_checked != nullptr) deps_.on_checked(refusal);
  if (!replaced_.ok() && replaced_ != before) {
    deps_.logger->Error("this cluster has been replaced",
                        {{"error", replaced_}});
  }
  return Status::Ok();
}

Status Locator::FindOrBegin() {
  TimelineFinder::Found found;
  if (!forced_) {
    ASSIGN_OR_RETURN(found, finder_.Find(last_));
  }
  if (found.unchanged) return Refresh(/*thorough=*/true);
  if (found.timeline != nullptr) {
    // A member that returns after a recovery must not add the writes that were
    // given up, or a restore would find two histories.
    if (finder_.WasGivenUp(found.timeline->record().id) &&
        !std::exchange(caught_up_, false)) {
      if (!detached_) CatchUp();
      return Status::Ok();
    }
    finder_.Withdraw();
    Join(std::move(found.timeline), "continuing a timeline of the archive");
    return Status::Ok();
  }
  Leave();
  RETURN_IF_ERROR(finder_.CheckKeys());
  return detached_ ? Status::Ok() : BeginIfDue(found.undecided);
}

void Locator::CatchUp() {
  if (std::exchange(catching_up_, true)) return;
  deps_.source->CatchUp([this](const Status& status) {
    deps_.loop->Post([this, ok = status.ok()] {
      catching_up_ = false;
      caught_up_ = ok;
      if (!ok) return RestartWaiting();
      if (first_caught_up_) return;
      first_caught_up_ = deps_.loop->Now();
      deps_.on_caught_up();
    });
  });
}

// The directories of a shared log are thrown away, and a new one must not take
// the log's restore for its own.
StatusOr<std::optional<Origin>> Locator::FindOrigin() const {
  if (deps_.source->SharesLog() && finder_.HasAnyOfCluster()) {
    return std::optional<Origin>();
  }
  ASSIGN_OR_RETURN(std::optional<Origin> origin, deps_.source->SeedOrigin());
  if (origin) return origin;
  return ReadOrigin(deps_.env, deps_.data_dir);
}

// BeginIfDue reports an error.
bool Locator::HasOrigin() const {
  const StatusOr<std::optional<Origin>> origin = FindOrigin();
  return origin.ok() && origin->has_value();
}

// A member that is behind its cluster overlaps with no timeline, and must not
// conclude that there is none.
Status Locator::BeginIfDue(bool undecided) {
  ASSIGN_OR_RETURN(const std::optional<Origin> origin, FindOrigin());
  // A clone is forced too, but neither replaces nor continues its original.
  const bool cloned = forced_ && deps_.source->identity().copied;
  const bool restored = origin && !has_archived() && !cloned;
  const bool first = restored && !finder_.HasChildOf(*origin);
  Duration patience = {};
  if (!deps_.source->IsLeader()) patience += deps_.takeover_delay;
  if (undecided && !first && !deps_.source->IsOnlyMember()) {
    patience += 3 * deps_.takeover_delay;
  }
  // The only instance of a shared log leads soon after its start.
  about_to_begin_ = patience == Duration::zero() || deps_.source->SharesLog();
  if (!std::exchange(caught_up_, false) || !first_caught_up_ ||
      deps_.loop->Now() < *first_caught_up_ + patience) {
    CatchUp();
    return Status::Ok();
  }
  RETURN_IF_ERROR(deps_.source->CheckIntact());
  return Begin(restored ? origin : std::nullopt, cloned);
}

// A recovery gives up all that its cluster has archived so far. Any other
// forcing leaves it open which of the two histories is right.
StatusOr<Origin> Locator::FindParent() const {
  TimelineFinder::Last from = last_;
  if (recovered_) {
    const TimelineId newest = finder_.NewestAfter(last_.id);
    if (newest != last_.id) from = {.id = newest};
  }
  if (from.id == TimelineId()) return Origin();
  ASSIGN_OR_RETURN(Origin parent, finder_.ForkFrom(from));
  if (!forced_) return parent;
  ASSIGN_OR_RETURN(const TimelineEnd end,
                   ReadEnd(*deps_.archive, from.id, std::nullopt));
  if (recovered_) parent.end = end.position().index;
  if (end.position().index > parent.position.index &&
      end.position().revision > parent.position.revision) {
    deps_.logger->Warn(
        "the archive may have later writes than the member from which the "
        "cluster continues. They stay in the old timeline until it expires; to "
        "get them, restore it with --timeline",
        {{"timeline", TimelineText(from.id)},
         {"archived-revision", end.position().revision.value()}});
  }
  return parent;
}

Status Locator::Begin(const std::optional<Origin>& restored, bool cloned) {
  Origin parent;
  std::string reason = "no timeline has this store's lineage";
  if (restored) {
    parent = *restored;
    reason = "restore or promotion";
  } else if (!cloned) {
    ASSIGN_OR_RETURN(parent, FindParent());
    if (has_archived()) {
      reason = "the store's lineage may differ from its last timeline";
    }
  }
  const bool forced =
      (forced_ && !cloned) ||
      (deps_.source->identity().forced && finder_.Has(last_.id) &&
       finder_.HasBranchedFrom(finder_.Get(last_.id)));
  if (forced) reason = recovered_ ? "recovery" : "forced new cluster";
  ASSIGN_OR_RETURN(
      std::unique_ptr<TimelineWriter> begun,
      finder_.Begin(parent, reason, forced, deps_.loop->WallNow()));
  if (begun == nullptr) {
    deps_.logger->Info("another member is also beginning a timeline; waiting",
                       {{"url", deps_.archive->UrlOf("")}});
    RestartWaiting();
    return Status::Ok();
  }
  ++timelines_begun_;
  WarnIfUnrelated(begun->record(), cloned);
  Join(std::move(begun),
       Format("began a new timeline of the archive: {}", reason));
  return Status::Ok();
}

void Locator::WarnIfUnrelated(const Timeline& begun, bool cloned) const {
  if (!finder_.HasSeveral() || finder_.Has(begun.parent.timeline)) return;
  deps_.logger->Warn(
      cloned
          ? "this cluster was recovered at other addresses, and may be a copy, "
            "so its timeline does not replace the original's. While the "
            "archive has both, a restore needs --timeline, and "
            "--archive-bootstrap=restore fails. Give this cluster a new "
            "--archive-url"
          : "the archive already has a timeline that this store is not known "
            "to continue. If this member has lost its data, stop it, find the "
            "old timeline with `stratautl archive list`, and restore it with "
            "--timeline. If another cluster uses this URL, give each its own. "
            "After a snapshot restore or a rejoin, this is expected",
      {{"url", deps_.archive->UrlOf("")},
       {"new-timeline", TimelineText(begun.id)}});
}

// A power loss may take the entries that the backend does not have.
Bookmark Locator::CurrentBookmark() const {
  const Source& source = *deps_.source;
  const LogIndex proven = timeline_ != nullptr
                              ? timeline_->proven()
                              : last_.proven.value_or(LogIndex());
  return {.cluster = source.cluster(),
          .member = source.member(),
          .timeline = last_.id,
          .proven = std::min(proven, source.flushed()),
          .compacted = edited_ ? saved_.compacted : source.compact_revision(),
          .forced = forced_,
          .recovered = recovered_};
}

void Locator::SaveBookmark(bool now) {
  const Bookmark current = CurrentBookmark();
  if (current == saved_) return;
  Bookmark progressed = saved_;
  progressed.proven = current.proven;
  const bool can_wait = current == progressed && saved_.proven < current.proven;
  if (!now && can_wait && deps_.loop->Now() < next_save_) return;
  next_save_ = deps_.loop->Now() + kBookmarkPeriod;
  const Status written = WriteBookmark(deps_.env, path_, current);
  if (written.ok()) saved_ = current;
  if (!std::exchange(save_failed_, !written.ok()) && !written.ok()) {
    deps_.logger->Warn(
        "cannot save the archive's bookmark; the next start may begin a new "
        "timeline",
        {{"error", written}});
  }
}

}  // namespace strata::archive
