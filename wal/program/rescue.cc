#include "wal/program/rescue.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/format.h"
#include "base/limits.h"
#include "wal/kinds.h"
#include "wal/program/records.h"
#include "wal/program/space.h"
#include "wal/salvage.h"

namespace strata::wal {
namespace {

constexpr size_t kMaxListedFaults = 1000;

// Reads a damaged log twice: first for its newest drop, which may be anywhere,
// and then for its records.
class Rescue {
 public:
  Rescue(const LogFiles& files,
         const std::function<void(uint64_t, uint64_t)>& progress)
      : files_(files), progress_(progress) {}

  Status Survey();
  Status CopyTo(Wal* wal);
  RescueReport TakeReport() { return std::move(report_); }

 private:
  Status ForEach(const VisitSalvaged& visit);
  Status Note(const StatusOr<Record>& record);
  void NoteFault(const Status& fault);
  Status Append(Wal* wal, std::string_view entry);
  Status FillUpTo(Wal* wal, uint64_t position);

  const LogFiles& files_;
  const std::function<void(uint64_t, uint64_t)>& progress_;
  uint64_t steps_ = 0;
  bool is_program_log_ = false;
  LogIndex last_read_;
  std::string torn_end_;
  RescueReport report_;
};

Status Rescue::ForEach(const VisitSalvaged& visit) {
  for (size_t i = 0; i < files_.names.size(); ++i) {
    RETURN_IF_ERROR(SalvageSegment(files_, i, visit, &torn_end_));
    progress_(++steps_, 2 * files_.names.size());
  }
  return Status::Ok();
}

void Rescue::NoteFault(const Status& fault) {
  if (report_.faults.size() < kMaxListedFaults) {
    report_.faults.push_back(fault.message());
  }
}

Status Rescue::Note(const StatusOr<Record>& record) {
  if (!record.ok()) {
    NoteFault(record.status());
    report_.may_end_early = true;
  } else if (record->type == RecordType::kEntry) {
    const uint64_t position = DecodeProgramRecord(record->data).position;
    if (position == 0) return Status::Ok();
    last_read_ = LogIndex(position);
    report_.may_end_early = false;
  } else if (record->type == RecordType::kState) {
    const StatusOr<uint64_t> first = FirstPositionOf(record->data);
    if (first.ok()) report_.first = std::max(report_.first, *first);
  } else if (record->type == RecordType::kMetadata) {
    is_program_log_ |= record->data == kProgramLog;
  }
  return Status::Ok();
}

Status Rescue::Survey() {
  RETURN_IF_ERROR(ForEach(std::bind_front(&Rescue::Note, this)));
  // Damage may have taken the only metadata record.
  if (!is_program_log_ && !HasDroppedFile(files_.env, files_.directory)) {
    return FailedPreconditionError(
        Format("{} is not a program's own log. Use `stratautl db repair` for a "
               "store, and replace the member of a Raft group",
               files_.directory));
  }
  if (const Status last = files_.CheckLastSegment(); !last.ok()) {
    NoteFault(last);
  }
  if (!torn_end_.empty()) {
    report_.faults.push_back(Format("left out a torn end: {}", torn_end_));
  }
  // The synced place then shows how many records the damage has taken.
  if (files_.synced && last_read_ < files_.synced->last_index) {
    report_.may_end_early = false;
  }
  ASSIGN_OR_RETURN(const uint64_t first,
                   ReadDroppedFile(files_.env, files_.directory));
  report_.first = std::max(report_.first, first);
  const uint64_t begin = files_.names.front().first_index.value();
  if (report_.first < begin) {
    report_.lost.push_back({std::exchange(report_.first, begin), begin - 1});
  }
  report_.next = report_.first;
  return Status::Ok();
}

Status Rescue::Append(Wal* wal, std::string_view entry) {
  wal->AppendEncoded(LogIndex(report_.next++), kOnlyTerm, entry);
  return wal->PendingBytes() < limits::kMaxLogBatchBytes ? Status::Ok()
                                                         : wal->Sync();
}

Status Rescue::FillUpTo(Wal* wal, uint64_t position) {
  if (report_.next < position) {
    report_.lost.push_back({report_.next, position - 1});
  }
  while (report_.next < position) {
    RETURN_IF_ERROR(
        Append(wal, raft::EncodeEntry(
                        {.term = kOnlyTerm, .index = LogIndex(report_.next)})));
  }
  return Status::Ok();
}

Status Rescue::CopyTo(Wal* wal) {
  if (report_.first > 1) AppendDrop(wal, report_.first);
  RETURN_IF_ERROR(ForEach([&](const StatusOr<Record>& record) -> Status {
    if (!record.ok()) return Status::Ok();
    // Whatever its type says, which no checksum covers.
    const uint64_t position = DecodeProgramRecord(record->data).position;
    if (position < report_.next) return Status::Ok();
    RETURN_IF_ERROR(FillUpTo(wal, position));
    ++report_.rescued;
    return Append(wal, record->data);
  }));
  // The positions that are known to have been used are never used again.
  RETURN_IF_ERROR(FillUpTo(wal, files_.names.back().first_index.value()));
  if (files_.synced.has_value()) {
    RETURN_IF_ERROR(FillUpTo(wal, files_.synced->last_index.value() + 1));
  }
  return wal->Sync();
}

}  // namespace

StatusOr<RescueReport> RescueProgramLog(
    Env* env, const std::string& from, const std::string& to,
    const std::function<void(uint64_t done, uint64_t total)>& progress) {
  ASSIGN_OR_RETURN(const LockedLog log,
                   LockLog(env, from, OpenMode::kReadOnly));
  if (log.files.names.empty())
    return NotFoundError(Format("{}: no log segment", from));
  const std::string folder = JoinPath(to, kLogFolder);
  if (env->Exists(folder)) {
    return FailedPreconditionError(
        Format("{} has a log; choose an empty directory", to));
  }
  Rescue rescue(log.files, progress);
  RETURN_IF_ERROR(rescue.Survey());
  RETURN_IF_ERROR(MakeEmptyDirectory(env, to));
  // Under another name, so that an interrupted rescue leaves no log that opens.
  const std::string unfinished = folder + ".unfinished";
  const auto copy = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto wal, Wal::Create(env, unfinished, kProgramLog,
                                                 {}, Logger::Null()));
    return rescue.CopyTo(wal.get());
  };
  if (const Status copied = copy(); !copied.ok()) {
    env->RemoveAll(unfinished).IgnoreError();
    return copied;
  }
  RETURN_IF_ERROR(env->Rename(unfinished, folder));
  RETURN_IF_ERROR(env->SyncDir(to));
  return rescue.TakeReport();
}

}  // namespace strata::wal
