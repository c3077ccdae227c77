#include "wal/unsynced_log.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "wal/format.h"
#include "wal/log_files.h"
#include "wal/segment_preparer.h"
#include "wal/tail.h"

namespace strata::wal {
namespace {

constexpr uint64_t kMaxMarkerBytes = 64 << 10;
constexpr uint64_t kMaxReplacementBytes = uint64_t{1} << 30;

// Parses the record at `offset`. It is kBroken unless it continues `*crc`.
Frame NextFrame(std::string_view bytes, uint64_t offset,
                std::optional<uint32_t>* crc) {
  Frame frame = ParseFrame(bytes, offset);
  if (frame.kind != Frame::Kind::kRecord) return frame;
  const Record& record = frame.record;
  if (crc->has_value() && crc32c::Extend(**crc, record.data) != record.crc) {
    frame.kind = Frame::Kind::kBroken;
    frame.fault = "crc mismatch";
  }
  *crc = record.crc;
  return frame;
}

StatusOr<UnsyncedLog> ReadMarker(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadFile(env, path, kMaxMarkerBytes));
  std::optional<uint32_t> crc = 0;
  const Frame metadata = NextFrame(bytes, 0, &crc);
  const Frame state = metadata.kind == Frame::Kind::kRecord
                          ? NextFrame(bytes, metadata.bytes, &crc)
                          : metadata;
  if (state.kind != Frame::Kind::kRecord) {
    return DataLossError(
        Format("{}: invalid contents; remove the file, and try again", path));
  }
  UnsyncedLog log = {.metadata = std::string(metadata.record.data)};
  ASSIGN_OR_RETURN(log.state, raft::DecodeHardState(state.record.data));
  return log;
}

// Whether a crash explains that reading stops at `frame`.
bool MayBeUnwritten(std::string_view segment, uint64_t sequence,
                    uint64_t offset, const Frame& frame) {
  constexpr uint64_t kPageBytes = 4096;
  if (offset == 0) return AllZero(segment.substr(0, kSectorBytes));
  if (HasWrongLength(segment, offset)) return false;
  if (ExamineTail(segment, sequence, offset, kMaxReplacementBytes).kind !=
      Tail::Kind::kDamaged) {
    return true;
  }
  if (frame.record.data.empty()) return false;  // its head is invalid
  // The kernel may have written a later page of the record in the middle of
  // StoreRecords, which leaves zeros at one end of that page.
  for (uint64_t page = (offset / kPageBytes + 1) * kPageBytes;
       page < std::min<uint64_t>(offset + frame.bytes, segment.size());
       page += kPageBytes) {
    const std::string_view bytes = segment.substr(page, kPageBytes);
    if (bytes.size() < kPageBytes || AllZero(bytes.substr(0, kLengthBytes)) ||
        AllZero(bytes.substr(kPageBytes - kLengthBytes))) {
      return true;
    }
  }
  return false;
}

// Collects the entries after one index, from consecutive segments.
class Salvage {
 public:
  Salvage(UnsyncedLog marker, LogIndex applied)
      : log_(std::move(marker)), applied_(applied) {}

  // Returns whether the next segment may continue this one.
  StatusOr<bool> AddSegment(const std::string& path, uint64_t sequence,
                            std::string_view bytes) {
    // Not continued from the segment before, which may have lost its last
    // state.
    std::optional<uint32_t> crc;
    for (uint64_t at = 0; !superseded_;) {
      const Frame frame = NextFrame(bytes, at, &crc);
      const auto place = [&] { return Format("{} offset {}", path, at); };
      if (frame.kind == Frame::Kind::kRecord) {
        const Status added = Add(frame.record);
        if (!added.ok()) return added.WithContext(place());
        at += frame.bytes;
      } else if (MayBeUnwritten(bytes, sequence, at, frame)) {
        stopped_at_ = place();
        return at > 0 && frame.kind == Frame::Kind::kNone;
      } else {
        return DataLossError(Format(
            "{}: invalid record (all its sectors were written)", place()));
      }
    }
    return false;
  }

  LogIndex end() const { return applied_ + log_.entries.size(); }

  StatusOr<std::optional<UnsyncedLog>> Finish() {
    if (superseded_) return std::optional<UnsyncedLog>();
    if (end() >= log_.state.commit) return std::optional(std::move(log_));
    return DataLossError(
        Format("{}: the log ends at entry {}, but entry {} was synced",
               stopped_at_, end(), log_.state.commit));
  }

 private:
  Status Add(const Record& record) {
    if (record.type == RecordType::kState) {
      ASSIGN_OR_RETURN(const raft::HardState state,
                       raft::DecodeHardState(record.data));
      superseded_ = state.term > log_.state.term;
    }
    if (record.type < RecordType::kMetadata ||
        record.type > RecordType::kSnapshot) {
      return DataLossError("unknown record type");
    }
    if (record.type != RecordType::kEntry) return Status::Ok();
    ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(record.data));
    superseded_ = entry.term > log_.state.term;
    if (superseded_ || entry.index <= applied_) return Status::Ok();
    if (entry.index != end() + 1) {
      return DataLossError(
          Format("entry {} follows entry {}", entry.index, end()));
    }
    log_.entries.push_back(std::move(entry));
    return Status::Ok();
  }

  UnsyncedLog log_;
  const LogIndex applied_;
  bool superseded_ = false;
  std::string stopped_at_;  // the file and the offset after the last record
};

std::string EncodeReplacement(const UnsyncedLog& log, LogIndex applied,
                              const raft::ConfState& conf_state) {
  std::string bytes;
  uint32_t crc = 0;
  AppendCrcRecord(&bytes, crc);
  AppendRecord(&bytes, RecordType::kMetadata, log.metadata, &crc);
  AppendRecord(&bytes, RecordType::kSnapshot,
               EncodeSnapshot({applied, log.state.term, conf_state}), &crc);
  for (const raft::Entry& entry : log.entries) {
    AppendRecord(&bytes, RecordType::kEntry, raft::EncodeEntry(entry), &crc);
  }
  raft::HardState state = log.state;
  state.commit = applied + log.entries.size();
  AppendRecord(&bytes, RecordType::kState, raft::EncodeHardState(state), &crc);
  return bytes;
}

}  // namespace

std::string EncodeUnsyncedMarker(std::string_view metadata,
                                 const raft::HardState& state) {
  std::string bytes;
  uint32_t crc = 0;
  AppendRecord(&bytes, RecordType::kMetadata, metadata, &crc);
  AppendRecord(&bytes, RecordType::kState, raft::EncodeHardState(state), &crc);
  return bytes;
}

StatusOr<std::optional<UnsyncedLog>> ReadUnsyncedLog(
    Env* env, const std::string& directory, LogIndex applied) {
  const std::string marker_path = JoinPath(directory, kUnsyncedMarker);
  if (!env->Exists(marker_path)) return std::optional<UnsyncedLog>();
  ASSIGN_OR_RETURN(UnsyncedLog marker, ReadMarker(env, marker_path));
  // No crash takes the synced segment before a later one has a durable name.
  ASSIGN_OR_RETURN(const LogFiles files, ListLog(env, directory));
  RETURN_IF_ERROR(files.CheckLastSegment());
  const std::vector<SegmentName>& names = files.names;
  // The last segment that begins in time. Releases keep one.
  size_t next = names.size();
  while (next > 0 && names[next - 1].first_index > applied + 1) --next;
  if (next == 0) {
    return NotFoundError(Format("{}: no log segment continues entry {}",
                                directory, applied))
        .WithReason(Reason::kLogSegmentMissing);
  }
  Salvage salvage(std::move(marker), applied);
  for (--next;; ++next) {
    const std::string path = JoinPath(directory, names[next].ToString());
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadFile(env, path, kMaxReplacementBytes));
    ASSIGN_OR_RETURN(const bool whole,
                     salvage.AddSegment(path, names[next].sequence, bytes));
    if (!whole || next + 1 == names.size() ||
        names[next + 1].first_index != salvage.end() + 1) {
      return salvage.Finish();
    }
  }
}

Status ReplaceUnsyncedLog(Env* env, const std::string& directory,
                          const UnsyncedLog& log, LogIndex applied,
                          const raft::ConfState& conf_state) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> old,
                   ListSegments(env, directory));
  if (old.empty()) return NotFoundError(Format("{}: no log found", directory));
  // Readers start at the last segment that begins in time, so this one hides
  // the others as soon as it has its name. etcd needs it to begin at `applied`.
  const SegmentName name = {old.back().sequence + 1, applied};
  const std::string bytes = EncodeReplacement(log, applied, conf_state);
  if (bytes.size() > kMaxReplacementBytes) {
    return ResourceExhaustedError(
        Format("{}: too long for one segment", directory));
  }
  // On a full disk, a spare segment makes the room.
  RETURN_IF_ERROR(SegmentPreparer::RemoveLeftovers(env, directory));
  RETURN_IF_ERROR(
      WriteFileAtomically(env, JoinPath(directory, name.ToString()), bytes));
  for (const SegmentName& each : old) {
    RETURN_IF_ERROR(env->Remove(JoinPath(directory, each.ToString())));
  }
  return env->SyncDir(directory);
}

Status SyncSegments(Env* env, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> names,
                   ListSegments(env, directory));
  for (const SegmentName& name : names) {
    ASSIGN_OR_RETURN(
        const std::unique_ptr<File> file,
        env->Open(JoinPath(directory, name.ToString()), OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Sync());
  }
  return env->SyncDir(directory);
}

Status RemoveUnsyncedMarker(Env* env, const std::string& directory) {
  const std::string path = JoinPath(directory, kUnsyncedMarker);
  if (!env->Exists(path)) return Status::Ok();
  RETURN_IF_ERROR(env->Remove(path));
  return env->SyncDir(directory);
}

}  // namespace strata::wal
