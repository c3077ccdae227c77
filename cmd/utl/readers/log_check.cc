#include "cmd/utl/readers/log_check.h"

#include <utility>

#include "base/format.h"
#include "cmd/utl/readers/log_walk.h"
#include "node/state/command.h"
#include "wal/kinds.h"
#include "wal/program/records.h"
#include "wal/recovery.h"
#include "wal/unsynced_log.h"

namespace strata::utl {
namespace {

using Kind = LogPiece::Kind;

void NoteEntry(raft::Entry entry, LogReport* report) {
  // After a snapshot from the leader, the log resumes after that snapshot.
  const bool resumes = entry.index > report->last_index + 1 &&
                       !report->snapshots.empty() &&
                       entry.index == report->snapshots.back().index + 1;
  if (resumes) report->received_snapshot = entry.index - 1;
  if (resumes || report->first_index == LogIndex()) {
    report->first_index = entry.index;
  }
  report->last_index = entry.index;
  // An entry replaces those from its index on.
  std::vector<raft::Entry>& changes = report->membership_changes;
  while (!changes.empty() && changes.back().index >= entry.index) {
    changes.pop_back();
  }
  if (entry.type != raft::EntryType::kNormal) {
    changes.push_back(std::move(entry));
  }
}

// One pass over the bytes: counts, snapshots, and damage wherever it is.
Status LookAtBytes(const Context& context, const wal::LogFiles& files,
                   LogReport* report) {
  return WalkLog(context, files, [&](const LogPiece& piece) {
    if (piece.offset == 0) ++report->segments;
    if (piece.kind == Kind::kDamaged) report->faults.push_back(piece.fault);
    if (piece.kind != Kind::kRecord) return true;
    ++report->records;
    // The second pass reports a record that cannot be decoded.
    const std::string_view data = piece.record->data;
    if (piece.record->type == wal::RecordType::kMetadata) {
      report->metadata = data;
    } else if (piece.record->type == wal::RecordType::kSnapshot) {
      auto snapshot = wal::DecodeSnapshot(data);
      if (snapshot.ok()) report->snapshots.push_back(std::move(*snapshot));
    } else if (piece.record->type == wal::RecordType::kEntry) {
      auto entry = raft::DecodeEntry(data);
      if (entry.ok()) NoteEntry(std::move(*entry), report);
    } else if (piece.record->type == wal::RecordType::kState) {
      // A received snapshot may be committed before any entry follows it.
      const auto state = raft::DecodeHardState(data);
      if (state.ok() && state->commit > report->last_index &&
          !report->snapshots.empty() &&
          state->commit == report->snapshots.back().index) {
        report->received_snapshot = state->commit;
        report->first_index = LogIndex();
      }
    }
    return true;
  });
}

// Checks that each entry is a request or a membership change.
void LookAtRequests(const std::string& directory, LogReport* report) {
  for (const raft::Entry& entry : report->entries) {
    const auto command = node::DecodeCommand(entry);
    if (IsDamage(command.status())) {
      report->faults.push_back(command.status().WithContext(directory));
    }
  }
}

// The oldest snapshot from which the remaining log can be read.
StatusOr<WalSnapshot> OldestStart(const std::string& directory,
                                  const wal::SegmentName& first,
                                  const LogReport& report) {
  for (const WalSnapshot& snapshot : report.snapshots) {
    if (snapshot.index + 1 >= first.first_index &&
        snapshot.index >= report.received_snapshot) {
      return snapshot;
    }
  }
  return DataLossError(
      Format("{} offset 0: no record of a snapshot to start from",
             JoinPath(directory, first.ToString())));
}

// Reads the log as the open of a store, a group or a program does.
StatusOr<wal::LogImage> ReadAsOpenDoes(const wal::LogFiles& files,
                                       LogIndex applied,
                                       const LogReport& report) {
  if (report.metadata == wal::kProgramLog) {
    ASSIGN_OR_RETURN(wal::ProgramImage image, wal::ReadProgramLog(files));
    return std::move(image.log);
  }
  auto run = wal::NewestRun(files.names);
  ASSIGN_OR_RETURN(const WalSnapshot start,
                   OldestStart(files.directory, run.front(), report));
  return wal::ReadLog(files.With(std::move(run)), start, applied,
                      WalOptions{}.max_batch_bytes);
}

Status LookAtLog(const Context& context, const wal::LogFiles& files,
                 LogIndex applied, LogReport* report) {
  RETURN_IF_ERROR(LookAtBytes(context, files, report));
  // The damage may hide the record that OldestStart looks for.
  if (!report->whole()) return Status::Ok();
  ASSIGN_OR_RETURN(wal::LogImage image,
                   ReadAsOpenDoes(files, applied, *report));
  report->hard_state = image.content.hard_state;
  report->last_index = image.end.last_index;
  report->entries = std::move(image.content.entries);
  report->torn = image.content.cut_tail.value_or("");
  if (wal::IsStoreLog(report->metadata)) {
    LookAtRequests(files.directory, report);
  }
  return Status::Ok();
}

}  // namespace

StatusOr<LogReport> CheckLog(const Context& context,
                             const std::string& directory, LogIndex applied) {
  ASSIGN_OR_RETURN(const wal::LockedLog log, LockToRead(context, directory));
  LogReport report;
  const Status looked = LookAtLog(context, log.files, applied, &report);
  if (IsDamage(looked)) {
    report.faults.push_back(looked);
  } else {
    RETURN_IF_ERROR(looked);
  }
  if (report.whole() || applied == LogIndex()) return report;
  // An open needs only the entries after the database's from a log that was
  // deferring its syncs, and a power loss may have taken any others.
  const auto unsynced = wal::ReadUnsyncedLog(context.env, directory, applied);
  if (unsynced.ok() && unsynced->has_value()) {
    report.torn =
        Format("{}; it was never synced", report.faults.front().message());
    report.faults.clear();
  }
  return report;
}

}  // namespace strata::utl
