#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop/reclaimer.h"
#include "base/posix/append_window.h"
#include "base/posix/file_watch.h"
#include "base/status.h"
#include "raft/types.h"
#include "wal/borrowed_record.h"
#include "wal/log_files.h"
#include "wal/log_space.h"
#include "wal/segment_preparer.h"
#include "wal/synced_file.h"
#include "wal/unsynced_log.h"
#include "wal/wal.h"
#include "wal/zero_fill.h"

namespace strata::wal {

// The log's state after some record.
struct LogPoint {
  uint32_t crc = 0;  // the checksum
  LogIndex last_index = {};
  raft::HardState hard_state = {};
};

// A log that is open for appending. Buffers records and writes them at the end
// of the last segment.
class Writer final : public Wal, public DeferrableLog {
 public:
  // The log is durable up to `end`, and only zeros follow.
  Writer(LockedLog log, std::string metadata, const WalOptions& options,
         Logger* logger, const LogPlace& end, const raft::HardState& state);
  ~Writer() override;

  // Call once, before any other method. `synced` is what the log's synced file
  // has now.
  Status Init(const std::optional<LogPlace>& synced);

  // The place after the records that were written.
  LogPlace end() const {
    return {segments_.back().name, end_, written_.crc, written_.last_index};
  }
  // The segments that have the entries from `index` on.
  std::vector<SegmentName> SegmentsFrom(LogIndex index) const;

  // ReleaseTo without its special cases: `keep` is at least 1, and low disk
  // space does not raise `index`.
  Status Release(LogIndex index, uint64_t keep);

  void Append(std::span<const raft::Entry> entries,
              const raft::HardState& hard_state) override;
  void AppendEncoded(LogIndex index, Term term,
                     std::string_view entry) override;
  void AppendBorrowed(const raft::Entry& entry) override;
  void AppendHardState(const raft::HardState& hard_state) override;
  void AppendSnapshot(const WalSnapshot& snapshot) override;
  uint64_t PendingBytes() const override {
    return BorrowedBytes() + pending_.size();
  }
  Status Sync() override;
  Status Write() override;
  Status StartSegment() override;
  Status ReleaseTo(LogIndex index, uint64_t keep) override;
  uint64_t Forget() override { return ++forget_requests_; }
  bool HasForgotten(uint64_t request) const override {
    return forgotten_ >= request;
  }
  void ShareDisk(LogSpace* space) override;
  std::shared_ptr<FileWatch> files() const override { return watch_; }
  Stats GetStats() const override;
  uint64_t TotalBytes() const override;
  void DeferSyncs() override;
  bool defers_syncs() const override { return deferred_; }
  uint64_t TryWrite(const raft::Entry& entry) override;

 private:
  struct Segment {
    SegmentName name = {};
    // Open and locked for the last segment, and for those that were closed
    // while syncs were deferred.
    std::unique_ptr<File> file = {};
  };

  File* tail() { return segments_.back().file.get(); }
  std::string PathOf(const SegmentName& name) const {
    return JoinPath(directory_, name.ToString());
  }
  uint32_t MarkAtEnd() const;
  Status CheckUsable();
  Status NoteSynced();
  Status RemoveOldest();
  uint64_t BorrowedBytes() const { return borrowed_ ? borrowed_->bytes() : 0; }
  uint32_t NextMark() const { return PendingBytes() == 0 ? MarkAtEnd() : 0; }
  void CountEntry(LogIndex index, Term term, uint64_t bytes);
  void Gather(RecordType type, std::string_view data);

  Status Put(bool sync);
  Status Flush(bool sync);
  Status Retract(uint64_t begin, const Status& refusal);
  Status CutTornBytes();
  Status MakeRoom();
  Status TryMakeRoom();
  Status CutIfRequested();
  bool MustForgetOldest() const;
  Status GrowTail(uint64_t end);
  Status AllocateTail(uint64_t bytes);
  Status Die(const Status& status);
  Status WriteBatch(std::string_view batch, bool sync);
  // Writes `first`, unless it is null, and then `part`.
  Status WritePart(const BorrowedRecord* first, std::string_view part,
                   bool sync);
  bool TryStore(std::string_view part);
  Status WriteTail(uint64_t offset, std::string_view bytes);
  Status SyncTail();
  Status SyncDirectory();
  Status EndDeferral();
  bool Syncs() const { return options_.fsync && !deferred_; }
  void DropPending();
  void ClearBuffers();

  // How a new segment starts out.
  enum class SegmentKind {
    kFull,   // preallocated at its full size
    kSmall,  // grows as the first one does
    kShort,  // disk space is low
  };
  Status Rotate(SegmentKind kind);
  Status WriteHeader(SegmentKind kind, const std::string& header,
                     PreparedSegment* next);
  void Adopt(PreparedSegment next, const SegmentName& name,
             uint64_t header_bytes, uint32_t crc);
  void TrimLastSegment();
  void Reframe();

  bool IsLow() const { return space_ != nullptr && space_->low(); }
  uint64_t ShortSegmentBytes() const;
  void Shorten();
  SegmentPreparer::Goal NextSegmentGoal() const;
  void PrepareNext();
  void ReportState();

  // Constant after construction.
  Env* const env_;
  const std::string directory_;
  const std::string metadata_;
  const WalOptions options_;
  Logger* const logger_;
  const std::shared_ptr<FileWatch> watch_;

  // Any thread. The numbers of the last Forget, and of the last one done.
  std::atomic<uint64_t> forget_requests_ = 0;
  std::atomic<uint64_t> forgotten_ = 0;
  std::atomic<bool> deferred_ = false;  // written by the log's thread

  // Owned by the log's thread.
  std::deque<Segment> segments_;    // the last one is written
  std::shared_ptr<ZeroFill> fill_;  // of the last one; null if none
  uint64_t end_;                    // of the records in the last one
  uint64_t allocated_ = 0;          // of the last one
  bool fresh_ = false;              // the last one has only its header
  bool short_ = false;              // the last one is not preallocated
  bool torn_ = false;               // a failed write left bytes after end_
  bool marked_ = false;             // kUnsyncedMarker may exist
  LogSpace* space_ = nullptr;       // see ShareDisk
  LogIndex snapshot_index_;         // of the last AppendSnapshot
  uint64_t unsynced_ = 0;           // bytes before end_
  LogPoint written_;                // at end_
  LogPoint gathered_;               // at the end of pending_
  std::string pending_;             // records buffered since the last Sync
  std::string scratch_;             // for Reframe
  std::optional<BorrowedRecord> borrowed_;  // comes before pending_
  // On the last segment. Null if that is short, or the Env is not Posix().
  std::unique_ptr<AppendWindow> window_;
  uint64_t unsynced_writes_ = 0;
  // TryWrite may fill the last segment up to here: the last Put has succeeded,
  // and left these bytes allocated, mapped and claimed from fill_.
  uint64_t room_end_ = 0;
  // The last Forget that has begun a segment, and that segment's sequence.
  uint64_t cut_request_ = 0;
  uint64_t cut_sequence_ = 0;
  Status dead_;
  Stats stats_;
  ZeroDemand zeros_;
  SegmentPreparer::Goal next_goal_;  // last given to preparer_
  SegmentPreparer preparer_;
  SyncedFile synced_;
  Reclaimer reclaimer_;
};

}  // namespace strata::wal
