#include <chrono>
#include <memory>
#include <string>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"
#include "node/common/base_call.h"

namespace strata::ctl {
namespace {

line::Outcome TakeArchiveBase(Context& context, Duration wait) {
  if (!context.arguments.empty() || context.client.endpoints.size() != 1) {
    return line::Outcome::BadArguments(
        "archive base takes no arguments, and one member as --endpoints");
  }
  const std::string endpoint = context.client.endpoints.front();
  const Patience patience(wait);
  node::BaseCall call;
  do {
    const StatusOr<std::string> bytes =
        context.CallBytes(node::kTakeBaseMethod, call.Encode(), {});
    if (bytes.status().code() == Code::kUnimplemented) {
      return FailedPreconditionError(
          Format("{} cannot take a base: it runs without --archive-url, or is "
                 "a standby, etcd or an older Strata",
                 endpoint));
    }
    RETURN_IF_ERROR(bytes.status());
    ASSIGN_OR_RETURN(call, node::BaseCall::Decode(*bytes));
  } while (call.timeline.empty() && patience.Pause());
  if (call.timeline.empty()) {
    return UnavailableError(
        Format("{} has not uploaded the base within --wait; it continues, and "
               "logs the result",
               endpoint));
  }
  *context.out << "Uploaded a base at revision " << call.revision
               << " to timeline " << call.timeline << ".\n";
  return {};
}

}  // namespace

void AddArchive(Command* root) {
  Command* const group =
      root->Add("archive <command>", "Manages a member's continuous backup",
                Group::kCluster);
  const auto wait = std::make_shared<Duration>(std::chrono::hours(1));
  Command* const base =
      group->Add("base", "Uploads a full snapshot to the archive now");
  base->flags.Add("wait", wait.get(), "How long to wait for the upload");
  base->notes =
      "Later points can then be restored without any older object. To list,\n"
      "verify or restore an archive, use stratautl. Example\n"
      "  archive base --endpoints m1:2379";
  base->run = [wait](Context& context) {
    return SuggestUser(TakeArchiveBase(context, *wait));
  };
}

}  // namespace strata::ctl
