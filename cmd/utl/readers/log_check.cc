#include "cmd/utl/readers/log_check.h"

#include <utility>

#include "cmd/utl/readers/log_walk.h"
#include "server/state/command.h"
#include "wal/kinds.h"
#include "wal/recovery.h"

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
Status LookAtBytes(const Context& context, const std::string& directory,
                   LogReport* report) {
  return WalkLog(context, directory, [&](const LogPiece& piece) {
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
    const auto command = server::DecodeCommand(entry);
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
  return DataLossError(JoinPath(directory, first.ToString()) +
                       " offset 0: no record of a snapshot to start from");
}

}  // namespace

StatusOr<LogReport> CheckLog(const Context& context,
                             const std::string& directory, LogIndex applied) {
  LogReport report;
  const Status walked = LookAtBytes(context, directory, &report);
  if (IsDamage(walked)) {
    report.faults.push_back(walked);
  } else {
    RETURN_IF_ERROR(walked);
  }
  // The damage may hide the record that OldestStart looks for.
  if (!report.whole()) return report;
  ASSIGN_OR_RETURN(const auto names, wal::ListSegments(context.env, directory));
  const auto run = wal::NewestRun(names);
  const auto start = OldestStart(directory, run.front(), report);
  if (!start.ok()) {
    report.faults.push_back(start.status());
    return report;
  }
  ASSIGN_OR_RETURN(auto segments, OpenLog(context.env, directory, run));
  auto image = wal::ReadLog(std::move(segments), *start, applied,
                            WalOptions{}.max_batch_bytes);
  if (!image.ok()) {
    if (!IsDamage(image.status())) return image.status();
    report.faults.push_back(image.status());
    return report;
  }
  report.hard_state = image->content.hard_state;
  report.last_index = image->last_index;
  report.entries = std::move(image->content.entries);
  report.torn = image->content.cut_tail.value_or("");
  if (wal::IsStoreLog(report.metadata)) LookAtRequests(directory, &report);
  return report;
}

}  // namespace strata::utl
