#include "wal/live_log.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "wal/reader.h"

namespace strata::wal {
namespace {

// Collects the records that matter after one entry.
class LiveCollector {
 public:
  LiveCollector(LogIndex applied, LogIndex first_index)
      : applied_(applied),
        last_(first_index == LogIndex(0) ? first_index : first_index - 1) {}

  Status Add(const Record& record) {
    if (record.type == RecordType::kEntry) return AddEntry(record.data);
    if (record.type == RecordType::kSnapshot) return AddSnapshot(record.data);
    if (record.type == RecordType::kMetadata) log_.metadata = record.data;
    if (record.type == RecordType::kState) {
      ASSIGN_OR_RETURN(const raft::HardState state,
                       raft::DecodeHardState(record.data));
      log_.commit = state.commit;
    }
    return Status::Ok();
  }

  StatusOr<LiveLog> Finish() {
    if (received_ && log_.commit >= *received_) return BehindSnapshot();
    const LogIndex needed = std::max(log_.commit, applied_);
    if (last_ < applied_ || end() < needed) {
      return DataLossError(
          Format("the log ends before entry {}, which is committed", needed));
    }
    return std::move(log_);
  }

  LogIndex end() const { return applied_ + log_.entries.size(); }

 private:
  Status AddEntry(std::string_view data) {
    ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(data));
    last_ = entry.index;
    if (entry.index <= applied_) {
      log_.entries.clear();  // replaced from here on
      return Status::Ok();
    }
    if (entry.index > end() + 1) {
      if (received_) return BehindSnapshot();
      return DataLossError(
          Format("entry {} follows entry {}", entry.index, end()));
    }
    log_.entries.resize(entry.index - applied_ - 1);
    log_.entries.push_back(std::move(entry));
    return Status::Ok();
  }

  // A snapshot of the member's own state matches an entry of its log. Any other
  // came from the leader, and replaces the entries before it.
  Status AddSnapshot(std::string_view data) {
    ASSIGN_OR_RETURN(const WalSnapshot snapshot, DecodeSnapshot(data));
    last_ = std::max(last_, snapshot.index);
    if (snapshot.index <= applied_) return Status::Ok();
    if (snapshot.index > end() ||
        log_.entries[snapshot.index - applied_ - 1].term != snapshot.term) {
      received_ = std::min(snapshot.index, received_.value_or(snapshot.index));
    }
    return Status::Ok();
  }

  Status BehindSnapshot() const {
    return UnavailableError(
        Format("the member has received a snapshot at entry {} and has not "
               "installed it yet; try again while the member runs",
               received_->value()));
  }

  const LogIndex applied_;
  LogIndex last_;
  std::optional<LogIndex> received_;
  LiveLog log_;
};

}  // namespace

StatusOr<LiveLog> ReadLiveLog(Env* env, const std::string& directory,
                              LogIndex applied, std::optional<LogIndex> last) {
  if (last && *last <= applied) return LiveLog();
  ASSIGN_OR_RETURN(LogFiles files, ListLog(env, directory));
  RETURN_IF_ERROR(files.CheckLastSegment());
  ASSIGN_OR_RETURN(files.names,
                   SelectSegments(files.names, directory, applied + 1));
  LogEnd end = {.segment = files.names.back()};
  ASSIGN_OR_RETURN(const auto file,
                   env->Open(files.PathOf(end.segment), OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(end.has_writer, file->HasWriter());
  LiveCollector collector(applied, files.names.front().first_index);
  WalReader reader(std::move(files));
  RETURN_IF_ERROR(reader.OpenAll());
  while (reader.Next()) {
    end.last_record = reader.offset();
    if (Status added = collector.Add(reader.record()); !added.ok()) {
      return added.WithContext(reader.where());
    }
    if (collector.end() == last) return collector.Finish();
  }
  if (last) {
    RETURN_IF_ERROR(reader.status());
    return DataLossError(
        Format("{}: the log ends before entry {}, which is committed",
               directory, last->value()));
  }
  // A writer keeps changing the bytes after the last record.
  RETURN_IF_ERROR(end.has_writer ? reader.CheckSyncedPart()
                                 : reader.JudgeEnd().status());
  StatusOr<LiveLog> log = collector.Finish();
  if (!log.ok()) return log.status().WithContext(directory);
  end.last_crc = reader.crc();
  end.offset = reader.offset();
  log->end = end;
  return log;
}

StatusOr<bool> StillEndsAt(Env* env, const std::string& directory,
                           const LogEnd& end) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> names,
                   ListSegments(env, directory));
  if (names.empty() || names.back() != end.segment) return false;
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env->Open(JoinPath(directory, end.segment.ToString()),
                             OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const bool has_writer, file->HasWriter());
  if (has_writer != end.has_writer) return false;
  std::string head(std::min(kRecordHeadBytes, end.offset - end.last_record),
                   '\0');
  RETURN_IF_ERROR(file->ReadAt(end.last_record, head.size(), head.data()));
  if (StoredCrc(head) != end.last_crc) return false;
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size == end.offset) return true;
  std::string next(kLengthBytes, '\0');
  RETURN_IF_ERROR(file->ReadAt(end.offset, next.size(), next.data()));
  return AllZero(next);
}

}  // namespace strata::wal
