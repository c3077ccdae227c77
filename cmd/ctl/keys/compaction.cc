#include <memory>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/line/numbers.h"

namespace strata::ctl {
namespace {

line::Outcome Compact(Context& context, bool physical) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments("compaction command needs 1 argument");
  }
  ASSIGN_OR_RETURN(const int64_t revision,
                   line::ParseInt(context.arguments[0], 10));
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(physical);
  const auto answer = Call<etcdserverpb::CompactionResponse>(
      context, "/etcdserverpb.KV/Compact", request);
  if (!answer.ok()) return answer.status();
  context.output->Say("compacted revision " + std::to_string(revision));
  return {};
}

}  // namespace

void AddCompaction(Command* root) {
  const auto physical = std::make_shared<bool>(false);
  Command* const compaction =
      root->Add("compaction <revision>",
                "Discards the history before a revision", Group::kKeys);
  compaction->flags.Add("physical", physical.get(),
                        "Wait until the old revisions are removed from disk");
  compaction->run = [physical](Context& context) {
    return Compact(context, *physical);
  };
}

}  // namespace strata::ctl
