#include "wal/newest_snapshot.h"

#include <algorithm>
#include <utility>

#include "wal/reader.h"

namespace strata::wal {
namespace {

Status CheckTail(Env* env, const std::string& directory,
                 const WalOptions& options) {
  ASSIGN_OR_RETURN(const LogFiles files, ListLog(env, directory));
  WalReader reader(files.With(NewestRun(files.names)));
  while (reader.Next()) {
  }
  return reader.JudgeEnd(options.max_batch_bytes).status();
}

}  // namespace

StatusOr<std::unique_ptr<Wal>> OpenAtNewestSnapshot(
    Env* env, const std::string& directory, const WalOptions& options,
    Logger* logger, WalSnapshot* start, WalContent* content) {
  ASSIGN_OR_RETURN(const auto records, Wal::ReadSnapshots(env, directory));
  const auto newest =
      std::ranges::max_element(records, {}, &WalSnapshot::index);
  *start = newest == records.end() ? WalSnapshot() : *newest;
  auto opened =
      Wal::Open(env, directory, *start, LogIndex(), options, logger, content);
  if (opened.status().code() != Code::kNotFound) return opened;
  // A segment seems to be missing, but the cause may be damage in the last
  // segment, which hides the records after it. An earlier snapshot, whose
  // segment was rightly removed, then seems to be the newest. So such damage is
  // reported first.
  RETURN_IF_ERROR(CheckTail(env, directory, options));
  return DataLossError(opened.status().message())
      .WithReason(Reason::kLogSegmentMissing);
}

}  // namespace strata::wal
