#include "base/format.h"
#include "cmd/ctl/cluster/member_names.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

using etcdserverpb::StatusResponse;

line::Outcome MoveLeader(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments("move-leader command needs 1 argument");
  }
  uint64_t target = 0;
  line::Outcome found = ResolveMember(context, context.arguments[0], &target);
  if (found.exit_code() != 0) return found;
  const std::vector<std::string> endpoints = context.client.endpoints;
  for (const std::string& endpoint : endpoints) {
    ASSIGN_OR_RETURN(
        const auto status,
        Call<StatusResponse>(context, "/etcdserverpb.Maintenance/Status",
                             etcdserverpb::StatusRequest(),
                             {.endpoint = endpoint}));
    const uint64_t leader = status.leader();
    if (status.header().member_id() != leader) continue;
    // Only the leader can transfer leadership.
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(target);
    ASSIGN_OR_RETURN(const auto answer,
                     Call<etcdserverpb::MoveLeaderResponse>(
                         context, "/etcdserverpb.Maintenance/MoveLeader",
                         request, {.endpoint = endpoint}));
    return context.output->MoveLeader(leader, target, answer);
  }
  return line::Outcome::BadArguments(
      Format("no leader endpoint given at {}", ListText(endpoints)));
}

}  // namespace

void AddMoveLeader(Command* root) {
  Command* const move =
      root->Add("move-leader <name|id>",
                "Transfers leadership to another member", Group::kCluster);
  move->notes =
      "--endpoints must include the current leader. Example\n"
      "  move-leader b --endpoints a:2379,b:2379,c:2379";
  move->run = MoveLeader;
}

}  // namespace strata::ctl
