#include <chrono>
#include <cstdlib>
#include <memory>
#include <ostream>
#include <string>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/live/patience.h"
#include "node/common/promote_call.h"

namespace strata::ctl {
namespace {

struct StandbyPromoteOptions {
  node::PromoteRequest request = {};
  Duration wait = std::chrono::minutes(10);
};

StatusOr<node::PromoteResponse> CallPromote(
    Context& context, const StandbyPromoteOptions& options) {
  ASSIGN_OR_RETURN(
      const std::string bytes,
      context.CallBytes(node::kPromoteMethod, options.request.Encode(),
                        {.timeout = options.wait}));
  return node::PromoteResponse::Decode(bytes);
}

line::Outcome PromoteStandby(Context& context,
                             const StandbyPromoteOptions& options) {
  if (!context.arguments.empty() || context.client.endpoints.size() != 1) {
    return line::Outcome::BadArguments(
        "standby promote takes no arguments, and the standby as the only one "
        "of --endpoints");
  }
  const std::string endpoint = context.client.endpoints.front();
  // Fails within --command-timeout if the standby is unreachable.
  RETURN_IF_ERROR(
      context.CallBytes("/etcdserverpb.Maintenance/Status", "", {}).status());
  // Exiting closes the connection, which cancels the call.
  const Interrupts interrupts([&context] {
    *context.err << "\nError: interrupted; the promotion is canceled unless it "
                    "has already begun. To check, run: "
                 << context.program << " endpoint status"
                 << context.connection_arguments
                 << "\nIt shows \"read-only standby\" if the member was not "
                    "promoted."
                 << std::endl;
    std::_Exit(static_cast<int>(line::Exit::kInterrupted));
  });
  const Patience patience(options.wait);
  StatusOr<node::PromoteResponse> response = CallPromote(context, options);
  if (response.status().code() == Code::kUnimplemented) {
    return FailedPreconditionError(
        Format("{} is not a standby: it runs without --standby-of", endpoint));
  }
  RETURN_IF_ERROR(response.status());
  const std::string first_remarks = response->remarks;
  while (!response.ok() || !response->promoted) {
    if (!patience.Pause()) {
      return UnavailableError(
          Format("the promotion of {} has begun, but has not finished within "
                 "--wait; see its log. It continues, also after a restart",
                 endpoint));
    }
    response = CallPromote(context, options);
    if (IsRefusal(response.status())) return response.status();
  }
  *context.out << endpoint
               << " is promoted. It has the primary's changes up to "
               << "revision " << response->last_revision
               << ", and continued at revision " << response->first_revision
               << ".\n";
  context.out->flush();
  // A restart of the member loses them.
  *context.err << (response->remarks.empty() ? first_remarks
                                             : response->remarks);
  return {};
}

}  // namespace

void AddStandby(Command* root) {
  Command* const standby =
      root->Add("standby <command>", "Manages a member that follows an archive",
                Group::kCluster);
  const auto options = std::make_shared<StandbyPromoteOptions>();
  Command* const promote =
      standby->Add("promote", "Turns a standby into a writable cluster");
  promote->flags.Add("force", &options->request.force,
                     "Promote even if the archive cannot be read to its end, "
                     "or the primary is still archiving");
  promote->flags.Add("keep-revision", &options->request.keep_revision,
                     "Do not move the revision ahead; only safe if no client "
                     "has seen a later one");
  promote->flags.Add("wait", &options->wait,
                     "How long to wait for the promotion to finish");
  promote->notes =
      "Stop the primary first. The standby applies the rest of the archive,\n"
      "moves its revision beyond any that the primary gave out, and restarts\n"
      "as a cluster of one member. Repeating the command is safe. Ctrl-C\n"
      "cancels a promotion that has not begun yet. Example\n"
      "  standby promote --endpoints standby:2379";
  promote->run = [options](Context& context) {
    return SuggestUser(PromoteStandby(context, *options));
  };
}

}  // namespace strata::ctl
