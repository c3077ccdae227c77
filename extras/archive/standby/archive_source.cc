#include "extras/archive/standby/archive_source.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "extras/archive/format/base.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/format/keys.h"
#include "extras/archive/restore/plan.h"
#include "strata/level.h"

namespace strata::archive {
namespace {

constexpr Duration kEndCheckInterval = std::chrono::seconds(5);
constexpr size_t kPrefetchedSegments = 4;
// A check of the end costs a dozen requests, and a poll one.
constexpr int kPollsPerEndCheck = 20;

Status ReplacedError(const Timeline& followed, const Timeline& newer) {
  return FailedPreconditionError(
      Format("the standby follows timeline {}, but the archive has the newer "
             "timeline {} ({}, {}); empty the data directory to follow that "
             "one, or restart with --standby-timeline {} to ignore it",
             TimelineText(followed.id), TimelineText(newer.id), newer.reason,
             TimeText(newer.created), TimelineText(followed.id)));
}

// Whether the error is about the access to the archive, not about one object.
bool IsOutage(const Status& status) {
  return status.code() == Code::kUnavailable ||
         status.code() == Code::kPermissionDenied ||
         status.code() == Code::kCanceled;
}

bool StoresLeaseCheckpoints(const ApplySettings& settings) {
  const StatusOr<Level> level = Level::Parse(settings.level);
  return settings.persist_lease_checkpoints ||
         (level.ok() && level->StoresLeaseCheckpoints());
}

}  // namespace

StatusOr<TimelineId> ParseHistory(const std::string& history) {
  std::string bytes;
  if (!FromHex(history, &bytes) || bytes.size() != sizeof(uint64_t)) {
    return DataLossError("the standby's state file names an invalid timeline");
  }
  return TimelineId(LoadBig64(bytes.data()));
}

ArchiveSource::ArchiveSource(std::unique_ptr<ObjectStore> store,
                             Options options)
    : store_(std::move(store)),
      options_(std::move(options)),
      active_(options_.clock->Now()) {}

// The pause is a quarter of the time for which nothing has arrived.
bool ArchiveSource::IsReadDue() const {
  const Time last = last_read_;
  const Duration pause =
      std::min((last - active_.load()) / 4, options_.max_poll_interval);
  return options_.clock->Now() >= last + pause;
}

void ArchiveSource::Hurry() {
  check_end_ = true;
  active_ = options_.clock->Now();
}

StatusOr<std::unique_ptr<ArchiveSource>> ArchiveSource::New(
    std::unique_ptr<ObjectStore> store, Options options) {
  std::unique_ptr<ArchiveSource> source(
      new ArchiveSource(std::move(store), std::move(options)));
  ASSIGN_OR_RETURN(source->archive_, source->OpenArchive());
  return source;
}

StatusOr<std::unique_ptr<Archive>> ArchiveSource::OpenArchive() const {
  ASSIGN_OR_RETURN(Keys keys, Keys::Load(options_.env, options_.key_file));
  return std::make_unique<Archive>(store_.get(), std::move(keys));
}

Status ArchiveSource::Choose() {
  ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*archive_));
  const StatusOr<const TimelineInfo*> chosen =
      ChooseTimeline(*archive_, catalog, {.timeline = options_.timeline});
  if (chosen.ok()) timeline_ = (*chosen)->id();
  const Status& status = chosen.status();
  if (status.code() == Code::kOutOfRange) {
    return NotFoundError(status.message());
  }
  if (status.reason() != Reason::kTimelineRequired) return status;
  return status.WithMessage(
      Format("{}, which stratad calls --standby-timeline", status.message()));
}

Status ArchiveSource::Resume(const std::string& history) {
  if (!history.starts_with(options_.timeline)) {
    return FailedPreconditionError(
        Format("--standby-timeline is {}, but the data directory follows "
               "timeline {}; empty the directory to follow another one",
               options_.timeline, history));
  }
  ASSIGN_OR_RETURN(timeline_, ParseHistory(history));
  return Status::Ok();
}

StatusOr<node::EntrySource::Batch> ArchiveSource::Read(LogIndex after) {
  last_read_ = options_.clock->Now();
  StatusOr<Batch> batch = ReadSegment(after);
  if (batch.ok() && !batch->entries.empty()) active_ = options_.clock->Now();
  if (batch.status().code() != Code::kFailedPrecondition) return batch;
  // The key file may have gained the key since it was read.
  if (auto reopened = OpenArchive();
      reopened.ok() && !options_.key_file.empty()) {
    cursor_.reset();
    archive_ = *std::move(reopened);
  }
  return batch;
}

StatusOr<node::EntrySource::Batch> ArchiveSource::ReadSegment(LogIndex after) {
  if (returned_.index != after) cursor_.reset();
  if (!cursor_.has_value()) RETURN_IF_ERROR(RefreshSettings(after));
  Segment segment;
  if (!cursor_.has_value()) {
    StatusOr<Segment> rest = OpenCursor(after);
    if (!rest.ok()) cursor_.reset();
    ASSIGN_OR_RETURN(segment, std::move(rest));
  }
  if (segment.entries.empty()) {
    ASSIGN_OR_RETURN(segment, cursor_->Next());
  }
  if (segment.entries.empty()) {
    RETURN_IF_ERROR(CheckEnd());
  } else if (Status read = RefreshSettings(after); !read.ok()) {
    cursor_.reset();  // it is beyond the entries that were returned
    return read;
  }
  Batch batch = {.revision_before = returned_.revision,
                 .min_lease_ttl_seconds = settings_.min_lease_ttl_seconds,
                 .stores_lease_checkpoints = StoresLeaseCheckpoints(settings_)};
  batch.entries.reserve(segment.entries.size());
  for (ArchivedEntry& archived : segment.entries) {
    returned_ = archived.position();
    batch.wall_nanos = archived.time;
    batch.revision = archived.revision;
    batch.entries.push_back(std::move(archived.entry));
  }
  return batch;
}

// Reads entry `after` again, and returns the rest of its segment. That gives
// the revision that the standby must have, and lets the cursor notice segments
// of another history, also after a restart.
StatusOr<Segment> ArchiveSource::OpenCursor(LogIndex after) {
  const auto start_after = [this](LogIndex index) {
    const auto warn = [logger = options_.logger](const Status& error) {
      logger->Warn("skipped a bad segment; another one has its entries",
                   {{"error", error}});
    };
    cursor_.emplace(archive_.get(),
                    CursorOptions{.timeline = timeline_,
                                  .after = {.index = index},
                                  .prefetch = kPrefetchedSegments,
                                  .on_skipped = warn});
  };
  if (after > LogIndex()) {
    start_after(after - 1);
    StatusOr<Segment> segment = cursor_->Next();
    if (segment.ok() && !segment->entries.empty()) {
      returned_ = segment->entries.front().position();
      segment->entries.erase(segment->entries.begin());
      return segment;
    }
    if (IsOutage(segment.status())) return segment;
  }
  // The entry is only in a base, has expired, or is unreadable.
  start_after(after);
  returned_ = {.index = after};
  return Segment();
}

// Like a restore, uses the settings of the last base before the entries.
Status ArchiveSource::RefreshSettings(LogIndex after) {
  const Time now = options_.clock->Now();
  if (cursor_.has_value() && now - settings_read_ < kEndCheckInterval) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto bases, archive_->ListBases(timeline_));
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (base->position.index > after && base + 1 != bases.rend()) continue;
    if (base->ToString() == settings_base_) break;
    const StatusOr<Manifest> manifest = archive_->GetManifest(*base);
    if (IsOutage(manifest.status())) return manifest.status();
    if (!manifest.ok()) continue;
    settings_ = manifest->settings;
    settings_base_ = base->ToString();
    break;
  }
  settings_read_ = now;
  return Status::Ok();
}

Status ArchiveSource::CheckEnd() {
  const Time now = options_.clock->Now();
  const Duration pause =
      kPollsPerEndCheck *
      std::min((now - active_.load()) / (2 * kPollsPerEndCheck),
               options_.max_poll_interval);
  if (!check_end_.exchange(false) &&
      now - end_checked_ < std::max(pause, kEndCheckInterval)) {
    return Status::Ok();
  }
  end_checked_ = now;
  Status status = cursor_->CheckEnd();
  if (status.ok()) status = CheckNotReplaced();
  if (!status.ok()) check_end_ = true;
  return status;
}

// A timeline counts once it has a base.
Status ArchiveSource::CheckNotReplaced() {
  const StatusOr<Timeline> followed = archive_->GetTimeline(timeline_);
  if (followed.status().code() == Code::kNotFound) {
    return FailedPreconditionError(Format(
        "{} is missing: the standby's timeline has expired, or this is another "
        "archive; check --standby-of, or empty the data directory",
        archive_->UrlOf(TimelineName(timeline_))));
  }
  RETURN_IF_ERROR(followed.status());
  if (!options_.timeline.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto ids, archive_->ListTimelines());
  for (const TimelineId id : ids) {
    if (id == timeline_ || older_timelines_.contains(id)) continue;
    const StatusOr<Timeline> other = archive_->GetTimeline(id);
    if (other.status().code() == Code::kNotFound) continue;
    RETURN_IF_ERROR(other.status());
    if (other->number < followed->number) {
      older_timelines_.insert(id);
      continue;
    }
    ASSIGN_OR_RETURN(const auto bases, archive_->ListBases(id));
    if (!bases.empty()) return ReplacedError(*followed, *other);
  }
  return Status::Ok();
}

Status ArchiveSource::FetchDatabase(LogIndex after, const std::string& path) {
  ASSIGN_OR_RETURN(const TimelineInfo info, ReadTimeline(*archive_, timeline_));
  last_read_ = options_.clock->Now();
  Status newest_error;
  for (auto base = info.bases.rbegin();
       base != info.bases.rend() && base->position.index > after; ++base) {
    Status fetched = Download(*base, path);
    if (fetched.ok()) Hurry();
    if (fetched.code() == Code::kNotFound) {
      fetched = DataLossError(fetched.message());
    }
    if (!IsDamage(fetched)) return fetched;
    options_.logger->Error("cannot use a base", {{"error", fetched}});
    if (newest_error.ok()) newest_error = fetched;
  }
  RETURN_IF_ERROR(newest_error);
  if (Status replaced = CheckNotReplaced();
      replaced.code() == Code::kFailedPrecondition) {
    return replaced;
  }
  return NotFoundError(Format("{} has no base after entry {}",
                              archive_->UrlOf(BaseFolder(timeline_)), after));
}

Status ArchiveSource::Download(const BaseName& base,
                               const std::string& path) const {
  ASSIGN_OR_RETURN(const Manifest manifest, archive_->GetManifest(base));
  options_.logger->Info("downloading a base",
                        {{"url", archive_->UrlOf(base.ToString())},
                         {"revision", base.position.revision.value()},
                         {"bytes", manifest.bytes}});
  RETURN_IF_ERROR(DownloadBase(*archive_, manifest, options_.env, path, nullptr,
                               options_.compression));
  ASSIGN_OR_RETURN(const auto file,
                   options_.env->Open(path, OpenMode::kReadWrite));
  return file->Sync();
}

StatusOr<Revision> ArchiveSource::HighestRevision() const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*archive));
  return catalog.HighestRevision();
}

StatusOr<Duration> ArchiveSource::PrimaryInterval() const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  ASSIGN_OR_RETURN(const auto bases, archive->ListBases(timeline_));
  if (!bases.empty()) {
    ASSIGN_OR_RETURN(const auto manifest, archive->GetManifest(bases.back()));
    if (manifest.interval > 0) return Duration(manifest.interval);
  }
  return NotFoundError("no base records the primary's --archive-interval");
}

Status ArchiveSource::RecordPromotion() const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  return archive->PutPromotion(timeline_);
}

Status ArchiveSource::Reserve(Revision revision) const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  return archive->PutReservation({.revision = revision});
}

}  // namespace strata::archive
