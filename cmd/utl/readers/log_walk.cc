#include "cmd/utl/readers/log_walk.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/format.h"
#include "cmd/utl/common/progress.h"
#include "wal/reader.h"

namespace strata::utl {
namespace {

using wal::SegmentName;

// Walks a run of consecutive segments.
class RunWalk {
 public:
  RunWalk(wal::LogFiles run, bool last_run,
          std::function<bool(const LogPiece&)> visit)
      : names_(run.names),
        last_run_(last_run),
        visit_(std::move(visit)),
        reader_(std::move(run)) {}

  // Returns at the first damage, with the number of segments that are done.
  StatusOr<size_t> Walk(Progress* progress);

 private:
  bool Show(LogPiece::Kind kind, uint64_t end, const Status& fault = {});
  bool ShowZeros() {
    return end_ >= size_ || Show(LogPiece::Kind::kZeros, size_);
  }
  bool Enter(Progress* progress);
  Status ShowEnd();

  const std::vector<SegmentName> names_;
  const bool last_run_;
  const std::function<bool(const LogPiece&)> visit_;
  wal::WalReader reader_;
  size_t current_ = 0;
  uint64_t size_ = 0;  // of the current segment
  uint64_t end_ = 0;   // its bytes visited so far
};

// Visits the bytes from end_ to `end`.
bool RunWalk::Show(LogPiece::Kind kind, uint64_t end, const Status& fault) {
  const uint64_t begin = std::exchange(end_, end);
  return visit_(
      {.kind = kind,
       .segment = names_[current_],
       .offset = begin,
       .bytes = end - begin,
       .record = kind == LogPiece::Kind::kRecord ? &reader_.record() : nullptr,
       .fault = fault});
}

// Advances to the reader's segment.
bool RunWalk::Enter(Progress* progress) {
  if (reader_.segment() != names_[current_]) {
    if (!ShowZeros()) return false;
    progress->Add(1);
    ++current_;
    end_ = 0;
  }
  size_ = reader_.segment_bytes();
  return true;
}

// Visits the bytes where reading stopped: zeros, a torn write or damage.
Status RunWalk::ShowEnd() {
  StatusOr<uint64_t> torn_end = 0;
  if (last_run_) {
    torn_end = reader_.JudgeEnd();
  } else if (!reader_.status().ok()) {
    torn_end = reader_.status();
  }
  if (IsDamage(torn_end.status())) {
    Show(LogPiece::Kind::kDamaged, size_, torn_end.status());
  } else if (!torn_end.ok()) {
    return torn_end.status();
  } else if (*torn_end == 0 || Show(LogPiece::Kind::kTorn, *torn_end)) {
    ShowZeros();
  }
  return Status::Ok();
}

StatusOr<size_t> RunWalk::Walk(Progress* progress) {
  while (reader_.Next()) {
    if (!Enter(progress) ||
        !Show(LogPiece::Kind::kRecord, end_ + reader_.record_bytes())) {
      return names_.size();
    }
  }
  if (!Enter(progress)) return names_.size();
  RETURN_IF_ERROR(ShowEnd());
  progress->Add(1);
  return current_ + 1;
}

// The end of the run of segments that begins at `first`.
size_t RunEnd(const std::vector<SegmentName>& names, size_t first) {
  size_t end = first + 1;
  while (end < names.size() &&
         names[end].sequence == names[end - 1].sequence + 1) {
    ++end;
  }
  return end;
}

}  // namespace

StatusOr<wal::LockedLog> LockToRead(const Context& context,
                                    const std::string& directory) {
  ASSIGN_OR_RETURN(wal::LockedLog log,
                   wal::LockLog(context.env, directory, OpenMode::kReadOnly));
  if (!log.files.names.empty()) return log;
  RETURN_IF_ERROR(log.files.CheckLastSegment());
  return NotFoundError(Format("{}: no log segment", directory));
}

Status WalkLog(const Context& context, const wal::LogFiles& files,
               const std::function<bool(const LogPiece&)>& visit) {
  const std::vector<SegmentName>& names = files.names;
  Progress progress(context, "reading", "segments", names.size());
  Status missing;
  bool go_on = true;
  const auto show = [&](const LogPiece& piece) {
    go_on = go_on && visit(piece);
    return go_on;
  };
  for (size_t first = 0; first < names.size() && go_on;) {
    const size_t end = RunEnd(names, first);
    RunWalk walk(files.With({names.begin() + first, names.begin() + end}),
                 end == names.size(), show);
    ASSIGN_OR_RETURN(const size_t done, walk.Walk(&progress));
    first += done;
    if (first == end && end < names.size() && missing.ok()) {
      missing = DataLossError(Format("{}: the preceding segment is missing",
                                     files.PathOf(names[end])));
    }
  }
  return missing;
}

}  // namespace strata::utl
