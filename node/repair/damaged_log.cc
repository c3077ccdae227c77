#include "node/repair/damaged_log.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "node/repair/findings.h"
#include "wal/salvage.h"
#include "wal/synced_file.h"
#include "wal/unsynced_log.h"

namespace strata::node::repair {

StatusOr<DamagedLog> DamagedLog::Open(const std::string& directory,
                                      const RepairOptions* options) {
  DamagedLog log(options);
  wal::LogFiles& log_files = log.log_.files;
  log_files = {.env = options->env, .directory = directory};
  std::vector<wal::SegmentName>& names = log_files.names;
  if (options->env->Exists(directory)) {
    ASSIGN_OR_RETURN(const auto files, options->env->List(directory));
    for (const std::string& file : files) {
      if (const auto name = wal::SegmentName::Parse(file))
        names.push_back(*name);
      log.unsynced_ |= file == wal::kUnsyncedMarker;
    }
  }
  if (names.empty()) {
    log.faults_.push_back(Format("{}: there is no log", directory));
    return log;
  }
  ASSIGN_OR_RETURN(
      log.log_.last,
      options->env->Open(log_files.PathOf(names.back()), OpenMode::kReadOnly));
  RETURN_IF_ERROR(log.log_.last->Lock());
  const auto synced = wal::ReadSyncedPlace(options->env, directory);
  if (!IsDamage(synced.status())) {
    ASSIGN_OR_RETURN(log_files.synced, synced);
  }
  for (size_t i = 0; i < names.size(); ++i) {
    RETURN_IF_ERROR(ShowProgress(*options, {"checking", i, names.size()}));
    // Until the segment's first entry is read, only its name shows which index
    // the log has reached.
    log.last_ = std::max(names[i].first_index, LogIndex(1)) - 1;
    log.ends_in_damage_ = false;
    const auto note = [&log](const StatusOr<wal::Record>& record) {
      if (const Status noted = log.Note(record); !noted.ok()) {
        NoteFault(noted, &log.faults_);
        log.ends_in_damage_ = true;
      }
      return Status::Ok();
    };
    RETURN_IF_ERROR(wal::SalvageSegment(log_files, i, note, &log.torn_end_));
  }
  if (const Status last = log_files.CheckLastSegment(); !last.ok()) {
    NoteFault(last, &log.faults_);
    log.ends_in_damage_ = true;
  }
  return log;
}

void DamagedLog::EndAt(LogIndex applied) {
  last_ = applied;
  restored_ = true;
  ends_in_damage_ = false;
  faults_.clear();
}

// Updates the summary of the log with one record. No checksum covers a record's
// type, so a record that makes no sense for its type counts as damage.
Status DamagedLog::Note(const StatusOr<wal::Record>& record) {
  RETURN_IF_ERROR(record.status());
  if (record->type == wal::RecordType::kEntry) {
    ASSIGN_OR_RETURN(const raft::Entry entry, raft::DecodeEntry(record->data));
    if (entry.index <= committed_)
      return DataLossError("the log repeats a committed entry");
    NoteEntry(entry);
  } else if (record->type == wal::RecordType::kState) {
    ASSIGN_OR_RETURN(const auto state, raft::DecodeHardState(record->data));
    committed_ = state.commit;
    if (received_.index != LogIndex() && committed_ >= received_.index &&
        !Has(received_.index, received_.term)) {
      // The leader's snapshot has replaced the entries up to it.
      std::erase_if(spans_, [&](const Span& span) {
        return span.term < received_.term && span.last >= received_.index;
      });
      last_ = std::max(last_, std::exchange(received_, {}).index);
    }
  } else if (record->type == wal::RecordType::kSnapshot) {
    ASSIGN_OR_RETURN(received_, wal::DecodeSnapshot(record->data));
    // A restore writes one entry for each member, and then a snapshot.
    restored_ |= received_.index != LogIndex() && !has_requests_;
  } else if (record->type == wal::RecordType::kMetadata) {
    if (metadata_.empty()) metadata_ = record->data;
  } else if (!record->data.empty()) {
    return DataLossError("the log has a record of an unknown type");
  }
  return Status::Ok();
}

void DamagedLog::NoteEntry(const raft::Entry& entry) {
  // In Raft, an entry replaces all earlier-written entries from its index on.
  DropFrom(entry.index);
  if (spans_.empty() || spans_.back().last + 1 != entry.index ||
      spans_.back().term != entry.term) {
    spans_.push_back({entry.index, entry.index, entry.term});
  }
  last_ = spans_.back().last = entry.index;
  has_requests_ |= entry.type == raft::EntryType::kNormal;
  ends_in_damage_ = false;
}

void DamagedLog::DropFrom(LogIndex index) {
  while (!spans_.empty() && spans_.back().first >= index) spans_.pop_back();
  if (spans_.empty()) return;
  spans_.back().last = std::min(spans_.back().last, index - 1);
}

bool DamagedLog::Has(LogIndex index, Term term) const {
  const auto span = std::ranges::lower_bound(spans_, index, {}, &Span::last);
  return span != spans_.end() && span->first <= index && span->term == term;
}

bool DamagedLog::ResumesAfter(LogIndex index) const {
  const auto span = std::ranges::upper_bound(spans_, index, {}, &Span::last);
  return span == spans_.end() || span->first <= index + 1;
}

bool DamagedLog::MayEndEarly(LogIndex applied) const {
  // Any of three things shows that the log's end is lost: damage after the last
  // entry, a database that is ahead of a synced log, or a commit index or
  // segment name beyond both the last intact entry and the database.
  const LogIndex read = spans_.empty() ? LogIndex() : spans_.back().last;
  return ends_in_damage_ || (last_ < applied && !unsynced_) ||
         std::max(last_, committed_) > std::max(read, applied);
}

bool DamagedLog::Continues(LogIndex applied) const {
  // Damage may hide the snapshot record of a restore.
  if (applied == LogIndex() && (restored_ || !faults_.empty())) return false;
  for (const Span& span : spans_) {
    if (span.first <= applied + 1) applied = std::max(applied, span.last);
  }
  return applied == last_ && !MayEndEarly(applied);
}

Status DamagedLog::ForEach(
    LogIndex after, const char* step,
    const std::function<Status(const raft::Entry&)>& visit) const {
  constexpr uint64_t kEntriesPerProgress = 1024;
  const LogIndex begin = after;
  for (size_t i = 0; i < names().size() && after < last_; ++i) {
    if (i + 1 < names().size() && names()[i + 1].first_index <= after + 1)
      continue;
    const auto take = [&](const StatusOr<wal::Record>& record) -> Status {
      if (!record.ok() || record->type != wal::RecordType::kEntry)
        return Status::Ok();
      const StatusOr<raft::Entry> entry = raft::DecodeEntry(record->data);
      if (!entry.ok() || entry->index <= after ||
          !Has(entry->index, entry->term))
        return Status::Ok();
      if ((after - begin) % kEntriesPerProgress == 0) {
        RETURN_IF_ERROR(
            ShowProgress(*options_, {step, after - begin, last_ - begin}));
      }
      after = entry->index;
      return visit(*entry);
    };
    RETURN_IF_ERROR(wal::SalvageSegment(log_.files, i, take));
  }
  return Status::Ok();
}

}  // namespace strata::node::repair
