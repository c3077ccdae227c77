#include <memory>

#include "base/cli/numbers.h"
#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "engine/stamp.h"
#include "strata/db.h"

namespace strata::ctl {
namespace {

line::Outcome CompactTo(Context& context, int64_t revision, bool physical) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(physical);
  const auto answer = Call<etcdserverpb::CompactionResponse>(
      context, "/etcdserverpb.KV/Compact", request);
  if (!answer.ok()) return answer.status();
  context.output->Say(Format("compacted revision {}", revision));
  return {};
}

// Succeeds if nothing is that old, as a periodic job expects.
line::Outcome CompactBefore(Context& context, Timestamp time, bool physical) {
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  const StatusOr<Revision> revision = db->RevisionAt(time);
  line::Outcome outcome = revision.ok()
                              ? CompactTo(context, revision->value(), physical)
                              : AsEtcdctl(revision.status());
  if (outcome.status().reason() != Reason::kCompacted) return outcome;
  context.output->Say(
      Format("no history is older than {}", text::LocalTimeText(time)));
  return {};
}

line::Outcome Compact(Context& context, bool physical) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments("compaction command needs 1 argument");
  }
  const std::string& word = context.arguments[0];
  if (word.find_first_not_of("0123456789", 1) != std::string::npos ||
      word.starts_with('@')) {
    RETURN_IF_ERROR(RefuseCapitalM(word));
    const StatusOr<PointInTime> time = text::ParseTimeFlag(word, Tense::kPast);
    if (time.ok()) {
      return CompactBefore(context, engine::TimestampOf(time->nanos), physical);
    }
    // A word without a digit gets etcdctl's error.
    if (word.find_first_of("0123456789") != std::string::npos) {
      return time.status();
    }
  }
  ASSIGN_OR_RETURN(const int64_t revision, line::ParseInt(word, 10));
  return CompactTo(context, revision, physical);
}

}  // namespace

void AddCompaction(Command* root) {
  const auto physical = std::make_shared<bool>(false);
  Command* const compaction =
      root->Add("compaction <revision|time>",
                "Discards the history before a revision, or a time such as 30d",
                Group::kHistory);
  compaction->flags.Add("physical", physical.get(),
                        "Wait until the old revisions are removed from disk");
  compaction->run = [physical](Context& context) {
    return Compact(context, *physical);
  };
}

}  // namespace strata::ctl
