#include "wal/log_files.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "wal/synced_file.h"

namespace strata::wal {

StatusOr<std::vector<SegmentName>> ListSegments(Env* env,
                                                const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> files, env->List(directory));
  std::vector<SegmentName> names;
  for (const std::string& file : files) {
    if (!file.ends_with(".wal")) continue;
    const std::optional<SegmentName> name = SegmentName::Parse(file);
    if (!name.has_value()) {
      return DataLossError(
          Format("{}: invalid log segment name", JoinPath(directory, file)));
    }
    names.push_back(*name);
  }
  return names;  // in the order of their file names
}

StatusOr<std::vector<SegmentName>> SelectSegments(
    const std::vector<SegmentName>& names, const std::string& directory,
    LogIndex index) {
  const auto after = std::find_if(
      names.rbegin(), names.rend(),
      [&](const SegmentName& name) { return name.first_index <= index; });
  if (after == names.rend()) {
    return NotFoundError(Format("{}: no log segment starts at or before {}",
                                directory, index))
        .WithReason(Reason::kLogSegmentMissing);
  }
  std::vector<SegmentName> selected(after.base() - 1, names.end());
  for (size_t i = 1; i < selected.size(); ++i) {
    if (selected[i].sequence != selected[i - 1].sequence + 1) {
      return DataLossError(Format(
          "{}: the preceding segment is missing; the previous file is {}",
          JoinPath(directory, selected[i].ToString()),
          selected[i - 1].ToString()));
    }
  }
  return selected;
}

std::vector<SegmentName> NewestRun(const std::vector<SegmentName>& names) {
  size_t first = names.size();
  while (first > 0 && (first == names.size() || names[first - 1].sequence + 1 ==
                                                    names[first].sequence)) {
    --first;
  }
  return {names.begin() + static_cast<ptrdiff_t>(first), names.end()};
}

// A program that does not know of the synced file may have continued the log
// since, and even have released the segment that the file names.
Status LogFiles::CheckLastSegment() const {
  if (!synced.has_value()) return Status::Ok();
  if (!names.empty() && (names.back() == synced->segment ||
                         names.back().sequence > synced->segment.sequence)) {
    return Status::Ok();
  }
  return DataLossError(Format("{} offset 0: the segment is missing, but {}",
                              PathOf(synced->segment), synced->SyncedText()))
      .WithReason(Reason::kLogSegmentMissing);
}

// The synced place is read first, so that the listed segments include it.
StatusOr<LogFiles> ListLog(Env* env, const std::string& directory) {
  LogFiles files = {.env = env, .directory = directory};
  ASSIGN_OR_RETURN(files.synced, ReadSyncedPlace(env, directory));
  ASSIGN_OR_RETURN(files.names, ListSegments(env, directory));
  return files;
}

// A writer locks each new segment before it gives that its name. So the log has
// no writer if the locked segment is still the last one afterwards.
StatusOr<LockedLog> LockLog(Env* env, const std::string& directory,
                            OpenMode mode) {
  constexpr int kAttempts = 8;
  LockedLog log;
  ASSIGN_OR_RETURN(log.files, ListLog(env, directory));
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    if (log.files.names.empty()) return LockedLog{log.files, nullptr};
    const SegmentName last = log.files.names.back();
    auto file = env->Open(log.files.PathOf(last), mode);
    if (file.ok()) RETURN_IF_ERROR((*file)->Lock());
    ASSIGN_OR_RETURN(log.files, ListLog(env, directory));
    if (log.files.names.empty() || log.files.names.back() != last) continue;
    ASSIGN_OR_RETURN(log.last, std::move(file));
    return log;
  }
  return UnavailableError(
             Format("lock {}: another process writes it", directory))
      .WithReason(Reason::kLockHeld);
}

}  // namespace strata::wal
