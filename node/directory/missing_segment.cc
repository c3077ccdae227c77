#include "node/directory/missing_segment.h"

#include "base/format.h"
#include "wal/reader.h"

namespace strata::node {
namespace {

bool BeginsTooLate(const Status& status) {
  return status.code() == Code::kNotFound &&
         status.reason() == Reason::kLogSegmentMissing;
}

}  // namespace

Status ExplainMissingStart(const Status& status, Env* env,
                           const std::string& directory) {
  if (!BeginsTooLate(status)) return status;
  ASSIGN_OR_RETURN(const wal::LogFiles files, wal::ListLog(env, directory));
  if (!files.names.empty()) {
    wal::WalReader reader(files.With(wal::NewestRun(files.names)));
    while (reader.Next()) continue;
    RETURN_IF_ERROR(reader.JudgeEnd().status());
  }
  return DataLossError(status.message()).WithReason(status.reason());
}

Status ExplainLateLog(const Status& status, const std::string& database,
                      LogIndex applied) {
  if (!BeginsTooLate(status)) return status;
  return DataLossError(Format("{}; {} is at log entry {}, so it is outdated, "
                              "or a segment was lost",
                              status.message(), database, applied))
      .WithReason(status.reason());
}

}  // namespace strata::node
