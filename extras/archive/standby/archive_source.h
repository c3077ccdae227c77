#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/format/records.h"
#include "extras/archive/store/object_store.h"
#include "node/replication/entry_source.h"
#include "strata/storage_options.h"

namespace strata::archive {

// One timeline of an archive, as the source of a standby. Only a promotion
// writes to the archive. At the timeline's end, Read fails with
// FailedPrecondition if a newer timeline has replaced it.
class ArchiveSource final : public node::EntrySource {
 public:
  // The pointees outlive the source.
  struct Options {
    Env* env = nullptr;
    const Loop* clock = nullptr;
    Logger* logger = Logger::Null();
    std::string key_file = {};  // reread when a key is missing
    // A timeline's id, or its first digits. If set, others are ignored.
    std::string timeline = {};
    // The longest pause between two reads that find nothing new.
    Duration max_poll_interval = std::chrono::seconds(15);
    Compression compression = Compression::kNone;  // of a fetched database
  };

  // Does not contact the archive.
  static StatusOr<std::unique_ptr<ArchiveSource>> New(
      std::unique_ptr<ObjectStore> store, Options options);
  ~ArchiveSource() override { store_->Cancel(); }

  // One of these two must succeed before the source is used. The first selects
  // the archive's current timeline, or returns NotFound if it has no base yet.
  Status Choose();
  Status Resume(const std::string& history);

  // EntrySource.
  std::string history() const override { return TimelineText(timeline_); }
  bool IsReadDue() const override;
  StatusOr<Batch> Read(LogIndex after) override;
  Status FetchDatabase(LogIndex after, const std::string& path) override;
  void Cancel() override { store_->Cancel(); }

  // Ends the back-off. The next Read that reaches the end also looks for lost
  // objects and newer timelines, which it otherwise does seldom. Any thread.
  void Hurry();
  // How often the primary uploads, as its newest base says. Blocks. Any thread.
  StatusOr<Duration> PrimaryInterval() const;
  // The highest revision of any timeline. Blocks. Any thread.
  StatusOr<Revision> HighestRevision() const;
  // Keeps later restores from moving to `revision` too. Needs write access.
  Status Reserve(Revision revision) const;
  // Lets the primary know that it has been replaced. Needs write access.
  Status RecordPromotion() const;

 private:
  ArchiveSource(std::unique_ptr<ObjectStore> store, Options options);

  StatusOr<std::unique_ptr<Archive>> OpenArchive() const;
  StatusOr<Batch> ReadSegment(LogIndex after);
  StatusOr<Segment> OpenCursor(LogIndex after);
  Status RefreshSettings(LogIndex after);
  Status CheckEnd();
  Status CheckNotReplaced();
  Status Download(const BaseName& base, const std::string& path) const;

  const std::unique_ptr<ObjectStore> store_;
  const Options options_;
  TimelineId timeline_ = {};
  std::atomic<bool> check_end_ = true;
  std::atomic<Time> active_;  // the last progress, or Hurry
  std::atomic<Time> last_read_ = Time();

  // Used by the thread that reads.
  std::unique_ptr<Archive> archive_;
  std::optional<Cursor> cursor_;
  Position returned_ = {};  // the last entry that came from the cursor
  ApplySettings settings_;
  std::string settings_base_;  // the name of the base that they came from
  Time settings_read_ = {};
  Time end_checked_ = {};
  std::set<TimelineId> older_timelines_;
};

// The id that ArchiveSource::history() stands for.
StatusOr<TimelineId> ParseHistory(const std::string& history);

}  // namespace strata::archive
