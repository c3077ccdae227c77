#include "wal/writer.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/shortage.h"

namespace strata::wal {
namespace {

// While disk space is low, a segment is a sixteenth of its usual size, and is
// allocated a quarter of that at a time.
constexpr uint64_t kShortSegmentShare = 16;
constexpr uint64_t kLeastShortSegmentBytes = 64 << 10;
constexpr uint64_t kAllocationsPerShortSegment = 4;
constexpr uint64_t kBesidesData = 64;  // in a record
constexpr uint64_t kKeptBufferBytes = 4 * limits::kMaxLogBatchBytes;
// Enough to delete and compact the keys of a small store on a full disk.
constexpr uint64_t kLeastNextSegmentBytes = 256 << 10;
// A log that is synced more often than this gains nothing from a mapping.
constexpr uint64_t kWritesBeforeMapping = 32;

}  // namespace

Writer::Writer(LockedLog log, std::string metadata, const WalOptions& options,
               Logger* logger, const LogPlace& end,
               const raft::HardState& state)
    : env_(log.files.env),
      directory_(std::move(log.files.directory)),
      metadata_(std::move(metadata)),
      options_(options),
      logger_(logger),
      watch_(std::make_shared<FileWatch>(env_, options.background)),
      end_(end.offset),
      written_{end.crc, end.last_index, state},
      gathered_(written_),
      preparer_(env_, directory_, options, logger),
      synced_(env_, directory_, options.map_anywhere),
      reclaimer_(options.background) {
  for (const SegmentName& name : log.files.names) segments_.push_back({name});
  segments_.back().file = std::move(log.last);
}

Writer::~Writer() {
  watch_->StopPolling();
  if (space_ != nullptr) space_->SetSpareRemover(nullptr);
  if (fill_ != nullptr) fill_->Stop();
  // If this fails, the file lags as it may after any power loss.
  if (stats_.syncs > 0 && dead_.ok()) {
    Contain([this] { return synced_.Sync(); }).IgnoreError();
  }
}

Status Writer::Init(const std::optional<LogPlace>& synced) {
  ASSIGN_OR_RETURN(allocated_, tail()->Size());
  if (options_.fsync) RETURN_IF_ERROR(synced_.Open(end(), synced));
  watch_->Add(PathOf(segments_.back().name));
  window_ = AppendWindow::Of(tail(), options_.map_anywhere);
  PrepareNext();
  return Status::Ok();
}

std::vector<SegmentName> Writer::SegmentsFrom(LogIndex index) const {
  auto segment = std::ranges::upper_bound(
      segments_, index, {},
      [](const Segment& each) { return each.name.first_index; });
  if (segment != segments_.begin()) --segment;
  std::vector<SegmentName> names;
  for (; segment != segments_.end(); ++segment) names.push_back(segment->name);
  return names;
}

void Writer::ShareDisk(LogSpace* space) {
  space_ = space;
  space_->SetSpareRemover([this] { preparer_.Drop(); });
  PrepareNext();
  if (IsLow()) Shorten();
  ReportState();
}

// The next segment is allocated in proportion to the log and the data. Its
// zeros are written once this process has written as much as the last segment
// has left, so a start writes none.
SegmentPreparer::Goal Writer::NextSegmentGoal() const {
  if (IsLow()) return {};
  const uint64_t full = options_.segment_bytes;
  if (end_ + stats_.bytes_written >= full && stats_.bytes_written > 0) {
    return {.bytes = full, .filled = true};
  }
  const uint64_t data = space_ != nullptr ? space_->data_bytes() : 0;
  const uint64_t bytes = std::max({kLeastNextSegmentBytes, allocated_, data});
  return {.bytes = std::min(full, std::bit_ceil(bytes))};
}

void Writer::PrepareNext() {
  if (options_.background == nullptr) return;
  const SegmentPreparer::Goal goal = NextSegmentGoal();
  if (std::exchange(next_goal_, goal) == goal) return;
  if (goal.bytes == 0) return preparer_.Drop();
  const uint64_t more = goal.bytes - std::min(goal.bytes, preparer_.bytes());
  if (space_ != nullptr && more > 0 && !space_->MayPreallocate(more)) return;
  const Status prepared =
      preparer_.Prepare(segments_.back().name.sequence + 1, goal);
  if (space_ == nullptr || IsShortage(prepared)) return;
  if (preparer_.bytes() == 0) space_->FreeForLog(goal.bytes);
  if (IsLow()) preparer_.Drop();
}

uint64_t Writer::ShortSegmentBytes() const {
  return std::min(options_.segment_bytes,
                  std::max(options_.segment_bytes / kShortSegmentShare,
                           kLeastShortSegmentBytes));
}

// Releases most of the space that is allocated after the last record.
void Writer::Shorten() {
  short_ = true;
  window_.reset();
  if (fill_ != nullptr) std::exchange(fill_, nullptr)->Stop();
  const uint64_t keep =
      end_ + ShortSegmentBytes() / kAllocationsPerShortSegment;
  if (allocated_ > keep && tail()->Resize(keep).ok()) allocated_ = keep;
}

void Writer::ReportState() {
  if (space_ == nullptr) return;
  const uint64_t full = options_.segment_bytes;
  const uint64_t spare = preparer_.bytes();
  space_->SetLogState(
      {.has_spare = spare > 0,
       .releasable = segments_.size() > 1 &&
                     segments_[1].name.first_index <= written_.last_index,
       .growth_bytes = 2 * full - std::min(full, allocated_) - spare});
}

// The sync mark for a record at end_, or 0 if the log is not synced up to
// there.
uint32_t Writer::MarkAtEnd() const {
  if (unsynced_ > 0 || !Syncs()) return 0;
  return SyncMark(segments_.back().name.sequence, end_);
}

void Writer::Gather(RecordType type, std::string_view data) {
  CHECK_LT(data.size() + kBesidesData, kMaxBodyBytes);
  AppendRecord(&pending_, type, data, &gathered_.crc, NextMark());
}

void Writer::CountEntry(LogIndex index, Term term, uint64_t bytes) {
  CHECK(index <= gathered_.last_index + 1 && index > LogIndex(0))
      << "entry " << index << " after " << gathered_.last_index;
  CHECK(term > Term(0)) << "entry " << index;
  CHECK_LT(bytes + raft::kMaxEntryHeadBytes + kBesidesData, kMaxBodyBytes);
  gathered_.last_index = index;
  zeros_.CountEntry();
}

void Writer::Append(std::span<const raft::Entry> entries,
                    const raft::HardState& hard_state) {
  for (const raft::Entry& entry : entries) {
    CountEntry(entry.index, entry.term, entry.data.size());
    AppendEntryRecord(&pending_, entry, &gathered_.crc, NextMark());
  }
  AppendHardState(hard_state);
}

void Writer::AppendEncoded(LogIndex index, Term term, std::string_view entry) {
  CountEntry(index, term, entry.size());
  Gather(RecordType::kEntry, entry);
}

void Writer::AppendBorrowed(const raft::Entry& entry) {
  if (entry.data.size() < BorrowedRecord::kLeastBytes || PendingBytes() > 0) {
    return Append({&entry, 1}, gathered_.hard_state);
  }
  CountEntry(entry.index, entry.term, entry.data.size());
  gathered_.crc = borrowed_.emplace(&entry, gathered_.crc, MarkAtEnd()).crc();
}

void Writer::AppendHardState(const raft::HardState& hard_state) {
  if (hard_state == gathered_.hard_state) return;
  CHECK(hard_state.commit <= gathered_.last_index)
      << "commit " << hard_state.commit << " after " << gathered_.last_index;
  CHECK(hard_state.term >= gathered_.hard_state.term)
      << "term " << hard_state.term << " after " << gathered_.hard_state.term;
  gathered_.hard_state = hard_state;
  Gather(RecordType::kState, raft::EncodeHardState(hard_state));
}

void Writer::AppendSnapshot(const WalSnapshot& snapshot) {
  gathered_.last_index = std::max(gathered_.last_index, snapshot.index);
  snapshot_index_ = snapshot.index;
  Gather(RecordType::kSnapshot, EncodeSnapshot(snapshot));
}

Status Writer::CheckUsable() {
  RETURN_IF_ERROR(dead_);
  // An exception may have ended the call that lent the entry.
  if (borrowed_ && FaultDomain::CurrentIsBroken()) return Die(AbandonedError());
  const Status files = watch_->CheckIfDue();
  return files.ok() ? files : Die(files);
}

Status Writer::Sync() {
  RETURN_IF_ERROR(CheckUsable());
  RETURN_IF_ERROR(EndDeferral());
  if (PendingBytes() > 0) {
    RETURN_IF_ERROR(Put(/*sync=*/true));
  } else if (unsynced_ > 0) {
    RETURN_IF_ERROR(SyncTail());
  }
  return NoteSynced();
}

// Only whole batches are recorded. The first parts of a large one are synced
// too, but are retracted if the disk refuses the rest.
Status Writer::NoteSynced() {
  if (!Syncs()) return Status::Ok();
  const Status status = synced_.Set(end());
  return status.ok() ? status : Die(status);
}

Status Writer::Write() {
  RETURN_IF_ERROR(CheckUsable());
  return PendingBytes() == 0 ? Status::Ok() : Put(/*sync=*/false);
}

// Growing the segment, preparing the next one and reacting to a low disk wait
// for the next Put, which is at most one step of the window away.
uint64_t Writer::TryWrite(const raft::Entry& entry) {
  const std::string_view data = entry.data;
  if (!deferred_ || end_ + data.size() >= room_end_ || window_ == nullptr ||
      !dead_.ok() || PendingBytes() > 0 || forget_requests_ != cut_request_ ||
      FaultDomain::CurrentIsBroken()) [[unlikely]] {
    return 0;
  }
  CHECK(entry.index == written_.last_index + 1 && entry.term > Term(0))
      << "entry " << entry.index << " after " << written_.last_index;
  const EntryRecordHead head(entry, written_.crc);
  const uint64_t bytes = head.record_bytes();
  if (end_ + bytes > std::min(room_end_, window_->ready()) ||
      bytes > AppendWindow::kMaxBytes ||
      !CanStoreUnsyncedRecords(end_, bytes, allocated_)) [[unlikely]] {
    return 0;
  }
  char* const out = window_->Prepare(end_, bytes, allocated_);
  const auto store = [&] { StoreRecords(head.bytes(), out, data); };
  if (!TryAccess(std::cref(store))) [[unlikely]] {
    torn_ = true;
    room_end_ = 0;
    return 0;
  }
  written_.crc = gathered_.crc = head.crc();
  written_.last_index = gathered_.last_index = entry.index;
  zeros_.CountEntry();
  unsynced_ += bytes;
  end_ += bytes;
  return stats_.bytes_written += bytes;
}

void Writer::DeferSyncs() {
  if (!Syncs() || forgotten_ < forget_requests_ || !Sync().ok()) return;
  raft::HardState state = written_.hard_state;
  state.commit = written_.last_index;
  const std::string path = JoinPath(directory_, kUnsyncedMarker);
  const Status status =
      WriteFileAtomically(env_, path, EncodeUnsyncedMarker(metadata_, state));
  marked_ = status.ok() || env_->Exists(path);
  deferred_ = status.ok();
  if (status.ok() || status.code() == Code::kResourceExhausted) return;
  Die(status).IgnoreError();  // the next write returns it
}

Status Writer::EndDeferral() {
  if (!marked_) return Status::Ok();
  deferred_ = false;
  for (Segment& segment : segments_) {
    if (segment.file == nullptr || segment.file.get() == tail()) continue;
    if (Status status = segment.file->Sync(); !status.ok()) return Die(status);
    segment.file.reset();
  }
  RETURN_IF_ERROR(SyncTail());
  Status status = SyncDirectory();
  if (status.ok()) status = RemoveUnsyncedMarker(env_, directory_);
  marked_ = false;
  return status.ok() ? status : Die(status);
}

// The buffered records become part of the log, whether or not they are synced.
Status Writer::Put(bool sync) {
  const uint64_t bytes = PendingBytes();
  room_end_ = 0;
  if (Status status = Flush(sync); !status.ok()) {
    DropPending();
    return status;
  }
  stats_.bytes_written += bytes;
  written_ = gathered_;
  ClearBuffers();
  if (zeros_.Update(stats_.bytes_written, stats_.syncs)) {
    if (fill_ != nullptr) fill_->SetPaused(!zeros_.wanted());
    preparer_.PauseZeros(!zeros_.wanted());
  }
  PrepareNext();
  // The database may need the space, and puts may be refused from now on.
  if (!short_ && IsLow()) Shorten();
  ReportState();
  if (deferred_ && window_ != nullptr) {
    room_end_ = std::min(window_->ready(), options_.segment_bytes);
    if (fill_ != nullptr) fill_->Claim(room_end_);
  }
  return Status::Ok();
}

void Writer::DropPending() {
  ClearBuffers();
  gathered_ = written_;
}

// The buffers keep their memory for the next batch, unless a very large record
// has made them grow.
void Writer::ClearBuffers() {
  borrowed_.reset();
  for (std::string* const buffer : {&pending_, &scratch_}) {
    buffer->clear();
    if (buffer->capacity() > kKeptBufferBytes) buffer->shrink_to_fit();
  }
}

// Reserves space for the whole batch before writing. A full disk or a resource
// shortage leaves the log's records unchanged; any other error is fatal to this
// Writer.
Status Writer::Flush(bool sync) {
  Status status = CutTornBytes();
  if (status.ok()) status = MakeRoom();
  if (status.ok()) {
    const uint64_t begin = end_;
    status = WriteBatch(pending_, sync);
    if (status.code() == Code::kResourceExhausted) {
      return Retract(begin, status);
    }
  }
  if (status.ok() || status.code() == Code::kResourceExhausted) return status;
  return Die(status);
}

// Removes what a failed write of pending_ has left from `begin` on, so that no
// open finds a refused record. That may itself need space. It can wait only if
// no record is complete: an open then sees a torn tail.
Status Writer::Retract(uint64_t begin, const Status& refusal) {
  // Of a borrowed record, only the end is compared.
  const std::string_view first =
      borrowed_
          ? borrowed_->last_data()
          : std::string_view(pending_).substr(0, ParseFrame(pending_, 0).bytes);
  const uint64_t at = begin + (borrowed_ ? borrowed_->last_data_offset() : 0);
  std::string found(first.size(), '\0');
  if (!tail()->ReadAt(at, found.size(), found.data()).ok()) return Die(refusal);
  end_ = begin;
  torn_ = borrowed_ || found.find_first_not_of('\0') != std::string::npos;
  const Status cut = CutTornBytes();
  const bool can_wait =
      cut.code() == Code::kResourceExhausted && found != first;
  return cut.ok() || can_wait ? refusal : Die(cut);
}

// The cut must be durable before the next write. Otherwise a power loss could
// mix the sectors of both batches, which would look like damage.
Status Writer::CutTornBytes() {
  if (!torn_) return Status::Ok();
  window_.reset();
  if (fill_ != nullptr) std::exchange(fill_, nullptr)->Stop();
  RETURN_IF_ERROR(tail()->Resize(end_));
  allocated_ = end_;
  torn_ = false;
  return marked_ ? EndDeferral() : SyncTail();
}

Status Writer::MakeRoom() {
  for (;;) {
    if (!short_ && IsLow()) Shorten();
    Status status = TryMakeRoom();
    if (status.code() != Code::kResourceExhausted || space_ == nullptr ||
        IsShortage(status)) {
      return status;
    }
    // A short segment may grow longer if there is no space for the next one.
    if (!space_->FreeForLog(short_ ? PendingBytes() : options_.segment_bytes)) {
      return AllocateTail(end_ + PendingBytes());
    }
  }
}

Status Writer::CutIfRequested() {
  const uint64_t request = forget_requests_;
  if (request == cut_request_) return Status::Ok();
  // A power loss must not bring the forgotten segments back.
  RETURN_IF_ERROR(EndDeferral());
  if (!fresh_) {
    if (unsynced_ > 0) RETURN_IF_ERROR(SyncTail());
    Status status = Rotate(IsLow() ? SegmentKind::kShort : SegmentKind::kSmall);
    // The batch may still fit into this segment, and the next one tries again.
    if (status.code() == Code::kResourceExhausted) return Status::Ok();
    RETURN_IF_ERROR(status);
  }
  cut_request_ = request;
  cut_sequence_ = segments_.back().name.sequence;
  return Status::Ok();
}

bool Writer::MustForgetOldest() const {
  return segments_.front().name.sequence < cut_sequence_ &&
         segments_[1].name.first_index <= snapshot_index_;
}

Status Writer::TryMakeRoom() {
  RETURN_IF_ERROR(CutIfRequested());
  const uint64_t limit = short_ ? ShortSegmentBytes() : options_.segment_bytes;
  if (end_ + PendingBytes() > limit && !fresh_) {
    // Only the last segment may have a torn tail.
    if (unsynced_ > 0) RETURN_IF_ERROR(SyncTail());
    RETURN_IF_ERROR(Rotate(IsLow() ? SegmentKind::kShort : SegmentKind::kFull));
  }
  const uint64_t end = end_ + PendingBytes();
  if (!short_) RETURN_IF_ERROR(GrowTail(end));
  if (end <= allocated_) return Status::Ok();
  return AllocateTail(
      short_ ? end + ShortSegmentBytes() / kAllocationsPerShortSegment : end);
}

// Keeps at least half as much allocated behind `end` as there is before it,
// which gives the zeros time to be written. A full disk is not an error here:
// the batch itself may still fit.
Status Writer::GrowTail(uint64_t end) {
  const uint64_t before = allocated_;
  const uint64_t bytes =
      std::min(options_.segment_bytes, std::bit_ceil(end + end / 2));
  if (end + end / 2 <= before || bytes <= before) return Status::Ok();
  if (space_ != nullptr && !space_->MayPreallocate(bytes - before)) {
    return Status::Ok();
  }
  if (Status status = AllocateTail(bytes); !status.ok()) {
    if (status.code() != Code::kResourceExhausted) return status;
    if (space_ != nullptr) space_->FreeForLog(bytes - before);
    return Status::Ok();
  }
  if (fill_ != nullptr) {
    fill_->Claim(end);
    fill_->Extend(bytes);
    return Status::Ok();
  }
  // Without the zeros a sync is only slower.
  auto fill =
      StartZeroFill(env_, PathOf(segments_.back().name), std::max(before, end),
                    bytes, options_, !zeros_.wanted());
  if (fill.ok()) fill_ = *std::move(fill);
  return Status::Ok();
}

Status Writer::AllocateTail(uint64_t bytes) {
  if (bytes <= allocated_) return Status::Ok();
  Status status = tail()->Allocate(bytes);
  if (status.ok()) allocated_ = bytes;
  if (status.code() == Code::kResourceExhausted) {
    // A failed allocation may keep all the blocks that were free.
    tail()->Resize(allocated_).IgnoreError();
  }
  return status;
}

Status Writer::Die(const Status& status) {
  dead_ = AsFinalWriteError(status);
  return dead_;
}

// In parts of at most max_batch_bytes, each of whole records, or one record.
Status Writer::WriteBatch(std::string_view batch, bool sync) {
  if (fill_ != nullptr) fill_->Claim(end_ + PendingBytes());
  if (borrowed_) {
    const bool one_part = PendingBytes() <= options_.max_batch_bytes;
    RETURN_IF_ERROR(WritePart(&*borrowed_, one_part ? batch : "", sync));
    if (one_part) return Status::Ok();
  }
  while (!batch.empty()) {
    uint64_t part = batch.size();
    if (part > options_.max_batch_bytes) {
      part = ParseFrame(batch, 0).bytes;
      for (;;) {
        const uint64_t next = part + ParseFrame(batch, part).bytes;
        if (next == part || next > options_.max_batch_bytes) break;
        part = next;
      }
    }
    RETURN_IF_ERROR(WritePart(nullptr, batch.substr(0, part), sync));
    batch.remove_prefix(part);
  }
  return Status::Ok();
}

Status Writer::WritePart(const BorrowedRecord* first, std::string_view part,
                         bool sync) {
  const uint64_t bytes = (first != nullptr ? first->bytes() : 0) + part.size();
  if (unsynced_ + bytes > options_.max_batch_bytes) {
    RETURN_IF_ERROR(SyncTail());
  }
  // An open needs the length of a record that is larger than a batch, to
  // distinguish its data from later records. Whole sectors, so that none is
  // written twice.
  uint64_t head = 2 * kSectorBytes - end_ % kSectorBytes;
  if (bytes > std::max(head, options_.max_batch_bytes)) {
    RETURN_IF_ERROR(first != nullptr ? WriteTail(end_, first->Prefix(head))
                                     : WriteTail(end_, part.substr(0, head)));
    RETURN_IF_ERROR(SyncTail());
  } else {
    head = 0;
  }
  if (first != nullptr) {
    const auto write = std::bind_front(&Writer::WriteTail, this);
    RETURN_IF_ERROR(first->WriteTo(write, end_, head, part));
  } else if (sync || !TryStore(part)) {
    RETURN_IF_ERROR(WriteTail(end_ + head, part.substr(head)));
  }
  ++unsynced_writes_;
  unsynced_ += bytes;
  end_ += bytes;
  fresh_ = false;
  if (!sync && Syncs() && window_ != nullptr) window_->Written(end_);
  return sync ? SyncTail() : Status::Ok();
}

// Writes `part` at end_ without a system call. After a failure, WriteAt
// overwrites what was stored, or returns the reason.
bool Writer::TryStore(std::string_view part) {
  if (window_ == nullptr || unsynced_writes_ < kWritesBeforeMapping ||
      part.size() > AppendWindow::kMaxBytes || FaultDomain::CurrentIsBroken()) {
    return false;
  }
  const bool deferred = deferred_;
  if (deferred ? !CanStoreUnsyncedRecords(end_, part.size(), allocated_)
               : !CanStoreRecords(end_, part.size(), allocated_)) {
    return false;
  }
  window_->set_long_steps(deferred);
  char* const out = window_->Prepare(end_, part.size(), allocated_);
  return out != nullptr && TryAccess([&part, out] { StoreRecords(part, out); });
}

// A copy-on-write file system may need space for bytes that are allocated.
Status Writer::WriteTail(uint64_t offset, std::string_view bytes) {
  for (;;) {
    Status status = tail()->WriteAt(offset, bytes);
    if (status.code() != Code::kResourceExhausted || IsShortage(status) ||
        space_ == nullptr || !space_->FreeForLog(bytes.size())) {
      return status;
    }
  }
}

// A failed sync is fatal, even if the cause is a full disk.
Status Writer::SyncTail() {
  if (deferred_) return Status::Ok();
  if (options_.fsync) {
    if (Status status = tail()->Sync(); !status.ok()) return Die(status);
  }
  unsynced_ = 0;
  unsynced_writes_ = 0;
  if (window_ != nullptr) window_->Synced(end_);
  ++stats_.syncs;
  return Status::Ok();
}

Status Writer::SyncDirectory() {
  if (!Syncs()) return Status::Ok();
  return env_->SyncDir(directory_);
}

Status Writer::StartSegment() {
  RETURN_IF_ERROR(deferred_ ? Write() : Sync());
  Status status = CutTornBytes();
  if (status.ok()) {
    status = Rotate(IsLow() ? SegmentKind::kShort : SegmentKind::kSmall);
  }
  if (status.ok() || status.code() == Code::kResourceExhausted) return status;
  return Die(status);
}

// The new segment is complete and durable before it is renamed, and the rename
// is durable before a batch is written to it.
Status Writer::Rotate(SegmentKind kind) {
  const SegmentName name{.sequence = segments_.back().name.sequence + 1,
                         .first_index = written_.last_index + 1};
  ASSIGN_OR_RETURN(PreparedSegment next,
                   kind == SegmentKind::kFull
                       ? preparer_.Take(name.sequence)
                       : preparer_.TakeEmpty(name.sequence));
  uint32_t crc = written_.crc;
  std::string header;
  AppendCrcRecord(&header, crc);
  AppendRecord(&header, RecordType::kMetadata, metadata_, &crc);
  if (written_.hard_state != raft::HardState{}) {
    AppendRecord(&header, RecordType::kState,
                 raft::EncodeHardState(written_.hard_state), &crc);
  }
  Status status = WriteHeader(kind, header, &next);
  if (status.ok()) {
    status = env_->Rename(next.path, PathOf(name));
  }
  if (!status.ok()) {
    preparer_.Discard(std::move(next));
    return status;
  }
  short_ = kind == SegmentKind::kShort;
  Adopt(std::move(next), name, header.size(), crc);
  // The rename has happened, durably or not, and cannot be undone.
  status = SyncDirectory();
  // The loss of this segment must show even after a power loss.
  if (status.ok()) status = NoteSynced();
  if (status.ok() && Syncs()) status = synced_.Sync();
  return status.ok() ? status : Die(status);
}

Status Writer::WriteHeader(SegmentKind kind, const std::string& header,
                           PreparedSegment* next) {
  File* const file = next->file.get();
  if (next->fill != nullptr) next->fill->Claim(header.size());
  if (kind == SegmentKind::kSmall) {
    RETURN_IF_ERROR(WriteSmallSegment(file, header, options_));
    next->bytes = FirstSegmentBytes(options_);
  } else {
    RETURN_IF_ERROR(file->WriteAt(0, header));
  }
  return Syncs() ? file->Sync() : Status::Ok();
}

void Writer::Adopt(PreparedSegment next, const SegmentName& name,
                   uint64_t header_bytes, uint32_t crc) {
  window_ = short_ ? nullptr
                   : AppendWindow::Of(next.file.get(), options_.map_anywhere);
  TrimLastSegment();
  watch_->Add(PathOf(name));
  watch_->Remove(PathOf(segments_.back().name));
  if (!marked_) segments_.back().file.reset();
  segments_.push_back({name, std::move(next.file)});
  fill_ = std::move(next.fill);
  end_ = header_bytes;
  allocated_ = std::max(header_bytes, next.bytes);
  fresh_ = true;
  written_.crc = crc;
  Reframe();
  next_goal_ = {};
}

// Releases the space after the last record. This is optional, so a failure is
// only logged.
void Writer::TrimLastSegment() {
  if (fill_ != nullptr) fill_->Stop();
  if (Status status = tail()->Resize(end_); !status.ok()) {
    logger_->Warn("cannot release the unused space of a full log segment",
                  {{"path", PathOf(segments_.back().name)}, {"error", status}});
  }
}

// Recomputes the checksums of the buffered records, because the new segment's
// header has changed the rolling checksum.
void Writer::Reframe() {
  scratch_.clear();
  uint32_t crc = written_.crc;
  if (borrowed_) {
    borrowed_ = BorrowedRecord(borrowed_->entry(), crc, MarkAtEnd());
    crc = borrowed_->crc();
  }
  for (uint64_t at = 0; at < pending_.size();) {
    const Frame frame = ParseFrame(pending_, at);
    CHECK(frame.kind == Frame::Kind::kRecord) << frame.fault;
    AppendRecord(&scratch_, frame.record.type, frame.record.data, &crc,
                 at == 0 && !borrowed_ ? MarkAtEnd() : 0);
    at += frame.bytes;
  }
  gathered_.crc = crc;
  std::swap(pending_, scratch_);
}

Status Writer::ReleaseTo(LogIndex index, uint64_t keep) {
  if (keep == 0) return Release(index, UINT64_MAX);
  if (IsLow()) return Release(std::max(index, snapshot_index_), /*keep=*/1);
  return Release(index, keep);
}

// Oldest first and one by one, so that a crash leaves no gap in the sequence.
Status Writer::Release(LogIndex index, uint64_t keep) {
  RETURN_IF_ERROR(dead_);
  // The newer segments' names must be durable, so that some segment is left.
  if (deferred_ && segments_.size() > keep) {
    RETURN_IF_ERROR(env_->SyncDir(directory_));
  }
  while ((segments_.size() > keep && segments_[1].name.first_index <= index) ||
         MustForgetOldest()) {
    RETURN_IF_ERROR(RemoveOldest());
  }
  if (segments_.front().name.sequence >= cut_sequence_)
    forgotten_ = cut_request_;
  ReportState();
  return Status::Ok();
}

Status Writer::RemoveOldest() {
  const bool frees_slowly = !IsLow();
  Segment& oldest = segments_.front();
  const std::string path = PathOf(oldest.name);
  if (frees_slowly && oldest.file == nullptr) {
    oldest.file = OpenToReclaim(env_, path);
  }
  // An earlier call may have removed it, and lacked a descriptor for the sync.
  if (env_->Exists(path)) RETURN_IF_ERROR(env_->Remove(path));
  if (Syncs()) RETURN_IF_ERROR(env_->SyncDir(directory_));
  if (frees_slowly && oldest.file != nullptr) {
    reclaimer_.Add(std::move(oldest.file));
  }
  segments_.pop_front();
  return Status::Ok();
}

Wal::Stats Writer::GetStats() const {
  Stats stats = stats_;
  stats.segments = segments_.size();
  stats.last_segment_bytes = allocated_;
  return stats;
}

uint64_t Writer::TotalBytes() const {
  uint64_t total = allocated_;
  for (size_t i = 0; i + 1 < segments_.size(); ++i) {
    const auto file =
        env_->Open(PathOf(segments_[i].name), OpenMode::kReadOnly);
    if (!file.ok()) continue;
    if (const auto bytes = (*file)->Size(); bytes.ok()) total += *bytes;
  }
  return total;
}

}  // namespace strata::wal
