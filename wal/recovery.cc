#include "wal/recovery.h"

#include <algorithm>
#include <utility>

#include "base/format.h"

namespace strata::wal {
namespace {

// More elections than a cluster can hold. A state record whose type was damaged
// into an entry's has a member id where the term is.
constexpr Term kMaxTerm{uint64_t{1} << 40};

std::string Number(LogIndex index) { return std::to_string(index.value()); }

}  // namespace

Replay::Replay(const WalSnapshot& start, LogIndex first_index,
               LogIndex durable_index, EntryFilter filter)
    : start_(start),
      durable_index_(durable_index),
      filter_(std::move(filter)),
      last_index_(first_index == LogIndex(0) ? first_index : first_index - 1) {}

Status Replay::Add(const Record& record) {
  if (record.type == RecordType::kCrc) return Status::Ok();
  if (!has_metadata_ && record.type != RecordType::kMetadata) {
    return DataLossError("the log does not start with metadata");
  }
  switch (record.type) {
    case RecordType::kMetadata:
      return AddMetadata(record.data);
    case RecordType::kEntry:
      return AddEntry(record.data);
    case RecordType::kState:
      return AddState(record.data);
    case RecordType::kSnapshot:
      return AddSnapshot(record.data);
    case RecordType::kCrc:
      break;
  }
  return DataLossError(
      Format("unknown record type {}", static_cast<uint64_t>(record.type)));
}

Status Replay::AddMetadata(std::string_view data) {
  if (has_metadata_ && content_.metadata != data) {
    return DataLossError("the metadata differs from that of the first segment");
  }
  has_metadata_ = true;
  content_.metadata.assign(data);
  return Status::Ok();
}

Status Replay::CheckEntry(const raft::Entry& entry) const {
  if (entry.index == LogIndex(0) || entry.index > last_index_ + 1) {
    return DataLossError(Format("entry {} follows entry {}",
                                Number(entry.index), Number(last_index_)));
  }
  if (entry.index <= last_index_ && entry.index <= content_.hard_state.commit) {
    return DataLossError(Format("entry {} is overwritten, but {} is committed",
                                Number(entry.index),
                                Number(content_.hard_state.commit)));
  }
  if (entry.term == Term(0) || entry.term > kMaxTerm) {
    return DataLossError(
        Format("entry {} has term {}", Number(entry.index), entry.term));
  }
  if (entry.type == raft::EntryType::kConfChange && entry.data.empty()) {
    return DataLossError(Format("entry {} is an invalid membership change",
                                Number(entry.index)));
  }
  return Status::Ok();
}

Status Replay::AddEntry(std::string_view data) {
  ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(data));
  RETURN_IF_ERROR(CheckEntry(entry));
  last_index_ = entry.index;
  std::vector<raft::Entry>& entries = content_.entries;
  if (entry.index <= start_.index) {
    entries.clear();  // replaced from here on
    term_at_start_.reset();
    if (entry.index == start_.index) term_at_start_ = entry.term;
    return Status::Ok();
  }
  if (entry.index > CollectedTo() + 1) {
    return DataLossError(Format(
        "entry {} follows a snapshot newer than the starting snapshot, {}",
        Number(entry.index), Number(start_.index)));
  }
  while (CollectedTo() >= entry.index) entries.pop_back();
  if (!entries.empty() && entries.back().term > entry.term) {
    return DataLossError(
        Format("entry {} has a lower term than the one before it",
               Number(entry.index)));
  }
  if (filter_.needed != nullptr) FilterBefore(entry);
  entries.push_back(std::move(entry));
  return Status::Ok();
}

LogIndex Replay::CollectedTo() const {
  return content_.entries.empty() ? start_.index
                                  : content_.entries.back().index;
}

// Filters in batches, so that each entry is moved at most twice.
void Replay::FilterBefore(const raft::Entry& entry) {
  if (entry.index > durable_index_ && !filter_.at_any_index) return;
  // The entry may replace earlier ones.
  unfiltered_ = std::min(unfiltered_, entry.index);
  recent_ = std::min(recent_, entry.index);
  if (recent_bytes_ >= filter_.recent_bytes) {
    std::vector<raft::Entry>& entries = content_.entries;
    const auto first =
        std::ranges::lower_bound(entries, unfiltered_, {}, &raft::Entry::index);
    const auto omitted = [this](const raft::Entry& old) {
      return old.index < recent_ && !filter_.needed(old);
    };
    entries.erase(std::remove_if(first, entries.end(), omitted), entries.end());
    unfiltered_ = std::exchange(recent_, entry.index);
    recent_bytes_ = 0;
  }
  recent_bytes_ += sizeof entry + entry.data.size();
}

Status Replay::AddState(std::string_view data) {
  ASSIGN_OR_RETURN(const raft::HardState state, raft::DecodeHardState(data));
  if (state.term < content_.hard_state.term) {
    return DataLossError(Format("the term decreases from {} to {}",
                                content_.hard_state.term, state.term));
  }
  content_.hard_state = state;
  return Status::Ok();
}

Status Replay::AddSnapshot(std::string_view data) {
  ASSIGN_OR_RETURN(WalSnapshot snapshot, DecodeSnapshot(data));
  if (snapshot.index == start_.index) {
    if (snapshot.term != start_.term) {
      return DataLossError(Format("the snapshot at {} has term {}, not {}",
                                  Number(start_.index), snapshot.term,
                                  start_.term));
    }
    start_found_ = true;
    // The snapshot came from the leader and conflicts with the local log, so
    // the entries after it can never be committed.
    if (term_at_start_ && *term_at_start_ != start_.term) {
      content_.entries.clear();
    }
  }
  last_index_ = std::max(last_index_, snapshot.index);
  content_.snapshots.push_back(std::move(snapshot));
  return Status::Ok();
}

Status Replay::CheckEnd() const {
  if (!has_metadata_) return DataLossError("the log has no metadata");
  // last_index_ may be higher: the log can have a later snapshot from the
  // leader, without the entries between the two snapshots.
  const LogIndex last = CollectedTo();
  if (content_.hard_state.commit > last) {
    return DataLossError(
        Format("the log ends at entry {}, but entry {} is committed",
               Number(last), Number(content_.hard_state.commit)));
  }
  if (durable_index_ > last) {
    return DataLossError(
        Format("the log ends at entry {}, but entry {} is in the backend",
               Number(last), Number(durable_index_)));
  }
  if (!start_found_) {
    return NotFoundError(
        Format("no record of the snapshot at {}", Number(start_.index)));
  }
  return Status::Ok();
}

Status LogImage::SetEnd(WalReader* reader, uint64_t max_batch_bytes) {
  ASSIGN_OR_RETURN(torn_end, reader->JudgeEnd(max_batch_bytes));
  end.segment = reader->segment();
  end.offset = reader->offset();
  end.crc = reader->crc();
  if (torn_end != 0) {
    content.cut_tail = Format("{}: {} bytes of a torn write", reader->where(),
                              torn_end - end.offset);
  }
  return Status::Ok();
}

StatusOr<LogImage> ReadLog(LogFiles files, const WalSnapshot& start,
                           LogIndex durable_index, uint64_t max_batch_bytes,
                           const EntryFilter& filter) {
  Replay replay(start, files.names.front().first_index, durable_index, filter);
  WalReader reader(std::move(files));
  LogImage image;
  while (reader.Next()) {
    image.last = reader.offset();
    if (Status status = replay.Add(reader.record()); !status.ok()) {
      return status.WithContext(reader.where());
    }
  }
  const Status complete = replay.CheckEnd();
  image.content = std::move(replay.content());
  image.end.last_index = std::max(replay.last_index(), start.index);
  RETURN_IF_ERROR(image.SetEnd(&reader, max_batch_bytes));
  RETURN_IF_ERROR(complete.WithContext(reader.where()));
  return image;
}

}  // namespace strata::wal
