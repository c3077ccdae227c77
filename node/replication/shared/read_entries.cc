#include "node/replication/shared/read_entries.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/limits.h"
#include "node/replication/shared/log_state.h"
#include "node/state/command.h"

namespace strata::node {
namespace {

// Each entry is appended once. So if the log has this one, at the same index,
// it also has the same entries before it.
Status VerifyLastApplied(Replication* log, const ReadPlan& plan) {
  const auto read = log->Read(plan.index.value() - 1, 1, Duration::zero());
  if (plan.vouched_for && read.status().code() == Code::kOutOfRange) {
    return Status::Ok();
  }
  RETURN_IF_ERROR(read.status());
  const std::string index = std::to_string(plan.index.value());
  if (read->empty()) {
    return WrongLogError(
        Format("the log ends before the directory's entry {}", index));
  }
  std::string_view payload;
  ASSIGN_OR_RETURN(const Envelope header,
                   DecodeEnvelope(read->front(), plan.index, &payload));
  if (header.writer == plan.writer && header.sequence == plan.sequence) {
    return Status::Ok();
  }
  return WrongLogError(Format("they differ at entry {}", index));
}

Status DecodeEntries(const std::vector<Replication::Entry>& read,
                     const ReadPlan& plan, std::vector<ReadEntry>* entries) {
  LogIndex index = plan.index;
  Outline outline;
  entries->reserve(read.size());
  for (const Replication::Entry& stored : read) {
    ++index;
    std::string_view payload;
    ASSIGN_OR_RETURN(const Envelope header,
                     DecodeEnvelope(stored, index, &payload));
    raft::Entry entry = {.term = kSharedTerm, .index = index};
    if (header.has_request()) entry.data = payload;
    // The state machine would stop the process at an entry it cannot apply.
    if (header.writer != plan.own_writer) {
      RETURN_IF_ERROR(DecodeOutline(entry, &outline));
      RETURN_IF_ERROR(CheckCommand(outline.command, index));
    }
    entries->push_back({header, stored.bytes.size(), std::move(entry)});
  }
  return Status::Ok();
}

}  // namespace

ReadOutcome ReadEntries(Replication* log, const ReadPlan& plan) {
  const auto read =
      log->Read(plan.index.value(), limits::kMaxLogBatchBytes, plan.wait);
  if (!read.ok()) return {.status = read.status()};
  ReadOutcome outcome;
  outcome.status = DecodeEntries(*read, plan, &outcome.entries);
  const bool continues =
      !outcome.entries.empty() &&
      outcome.entries[0].header.writer == plan.writer &&
      outcome.entries[0].header.sequence == plan.sequence + 1;
  // Afterwards, so that a log that was replaced before the read is noticed.
  if (plan.verify || (!read->empty() && !continues)) {
    Status verified = VerifyLastApplied(log, plan);
    if (!verified.ok()) return {.status = std::move(verified)};
  }
  return outcome;
}

}  // namespace strata::node
