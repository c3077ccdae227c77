#include "archive/standby/archive_source.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "archive/format/base.h"
#include "archive/format/catalog.h"
#include "archive/format/keys.h"
#include "archive/restore/plan.h"
#include "base/bytes.h"

namespace strata::archive {
namespace {

constexpr Duration kEndCheckInterval = std::chrono::seconds(5);
constexpr size_t kPrefetchedSegments = 4;

Status ReplacedError(const Timeline& followed, const Timeline& newer) {
  return FailedPreconditionError(
      "the standby follows timeline " + TimelineText(followed.id) +
      ", but the archive has the newer timeline " + TimelineText(newer.id) +
      " (" + newer.reason + ", " + TimeText(newer.created) +
      "); empty the data directory to follow that one, or restart with "
      "--standby-timeline " +
      TimelineText(followed.id) + " to ignore it");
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
    : store_(std::move(store)), options_(std::move(options)) {}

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
  if (!status.message().ends_with("--timeline")) return status;
  return Status(status.code(),
                status.message() + ", which stratad calls --standby-timeline");
}

Status ArchiveSource::Resume(const std::string& history) {
  if (!history.starts_with(options_.timeline)) {
    return FailedPreconditionError(
        "--standby-timeline is " + options_.timeline +
        ", but the data directory follows timeline " + history +
        "; empty the directory to follow another one");
  }
  ASSIGN_OR_RETURN(timeline_, ParseHistory(history));
  return Status::Ok();
}

StatusOr<server::EntrySource::Batch> ArchiveSource::Read(LogIndex after) {
  StatusOr<Batch> batch = ReadSegment(after);
  if (batch.status().code() != Code::kFailedPrecondition) return batch;
  // The key file may have gained the key since it was read.
  if (auto reopened = OpenArchive();
      reopened.ok() && !options_.key_file.empty()) {
    cursor_.reset();
    archive_ = *std::move(reopened);
  }
  return batch;
}

StatusOr<server::EntrySource::Batch> ArchiveSource::ReadSegment(
    LogIndex after) {
  if (!cursor_.has_value() || returned_ != after) {
    const auto warn = [logger = options_.logger](const Status& error) {
      logger->Warn("skipped a bad segment; another one has its entries",
                   {{"error", error}});
    };
    cursor_.emplace(archive_.get(),
                    CursorOptions{.timeline = timeline_,
                                  .after = {.index = after},
                                  .prefetch = kPrefetchedSegments,
                                  .on_skipped = warn});
    returned_ = after;
  }
  ASSIGN_OR_RETURN(Segment segment, cursor_->Next());
  if (segment.entries.empty()) RETURN_IF_ERROR(CheckEnd());
  Batch batch;
  batch.entries.reserve(segment.entries.size());
  for (ArchivedEntry& archived : segment.entries) {
    returned_ = archived.entry.index;
    batch.wall_nanos = archived.time;
    batch.revision = archived.revision;
    batch.entries.push_back(std::move(archived.entry));
  }
  return batch;
}

Status ArchiveSource::CheckEnd() {
  const Time now = options_.clock->Now();
  if (!check_end_.exchange(false) && now - end_checked_ < kEndCheckInterval) {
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
    return FailedPreconditionError(
        archive_->UrlOf(TimelineName(timeline_)) +
        " is missing: the standby's timeline has expired, or this is another "
        "archive; check --standby-of, or empty the data directory");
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
  Status newest_error;
  for (auto base = info.bases.rbegin();
       base != info.bases.rend() && base->position.index > after; ++base) {
    Status fetched = Download(*base, path);
    if (fetched.code() == Code::kNotFound) {
      fetched = DataLossError(fetched.message());
    }
    if (fetched.code() != Code::kDataLoss) return fetched;
    options_.logger->Error("cannot use a base", {{"error", fetched}});
    if (newest_error.ok()) newest_error = fetched;
  }
  RETURN_IF_ERROR(newest_error);
  if (Status replaced = CheckNotReplaced();
      replaced.code() == Code::kFailedPrecondition) {
    return replaced;
  }
  return NotFoundError(archive_->UrlOf(BaseFolder(timeline_)) +
                       " has no base after entry " +
                       std::to_string(after.value()));
}

Status ArchiveSource::Download(const BaseName& base,
                               const std::string& path) const {
  ASSIGN_OR_RETURN(const Manifest manifest, archive_->GetManifest(base));
  options_.logger->Info("downloading a base",
                        {{"url", archive_->UrlOf(base.ToString())},
                         {"revision", base.position.revision.value()},
                         {"bytes", manifest.bytes}});
  RETURN_IF_ERROR(DownloadBase(*archive_, manifest, options_.env, path));
  ASSIGN_OR_RETURN(const auto file,
                   options_.env->Open(path, OpenMode::kReadWrite));
  return file->Sync();
}

StatusOr<Revision> ArchiveSource::HighestRevision() const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*archive));
  return catalog.HighestRevision();
}

Status ArchiveSource::Reserve(Revision revision) const {
  ASSIGN_OR_RETURN(const auto archive, OpenArchive());
  return archive->PutReservation({.revision = revision});
}

}  // namespace strata::archive
