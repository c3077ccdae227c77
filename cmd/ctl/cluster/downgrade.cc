#include "base/format.h"
#include "base/strings.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"

namespace strata::ctl {
namespace {

using etcdserverpb::DowngradeRequest;
using etcdserverpb::DowngradeResponse;

Status CallDowngrade(Context& context, DowngradeRequest::DowngradeAction action,
                     const std::string& version) {
  DowngradeRequest request;
  request.set_action(action);
  request.set_version(version);
  ASSIGN_OR_RETURN(
      const auto answer,
      Call<DowngradeResponse>(context, "/etcdserverpb.Maintenance/Downgrade",
                              request));
  const std::string name =
      Lower(DowngradeRequest::DowngradeAction_Name(action));
  return context.output->Confirm(
      Format("Downgrade {} success, cluster version {}", name,
             answer.version()),
      answer);
}

// Validates the arguments of a command that takes a version.
line::Outcome CheckVersion(const Context& context) {
  if (context.arguments.empty()) {
    return line::Outcome::BadArguments("TARGET_VERSION not provided");
  }
  if (context.arguments.size() > 1) {
    return line::Outcome::BadArguments("too many arguments");
  }
  if (context.arguments[0].empty()) {
    return line::Outcome::BadArguments("target version not provided");
  }
  return {};
}

line::Outcome Validate(Context& context) {
  line::Outcome wrong = CheckVersion(context);
  if (wrong.exit_code() != 0) return wrong;
  return CallDowngrade(context, DowngradeRequest::VALIDATE,
                       context.arguments[0]);
}

line::Outcome Enable(Context& context) {
  line::Outcome wrong = CheckVersion(context);
  if (wrong.exit_code() != 0) return wrong;
  return CallDowngrade(context, DowngradeRequest::ENABLE, context.arguments[0]);
}

line::Outcome Cancel(Context& context) {
  return CallDowngrade(context, DowngradeRequest::CANCEL, "");
}

}  // namespace

void AddDowngrade(Command* root) {
  Command* const downgrade =
      root->Add("downgrade <command>",
                "Prepares a cluster for a downgrade to the previous release",
                Group::kCluster);
  Command* const validate =
      downgrade->Add("validate <target_version>",
                     "Checks whether the cluster can be downgraded");
  validate->notes = "Example\n  downgrade validate 3.5";
  validate->run = Validate;
  Command* const enable =
      downgrade->Add("enable <target_version>",
                     "Starts a downgrade; then replace each member's binary");
  enable->notes = "Example\n  downgrade enable 3.5";
  enable->run = Enable;
  downgrade->Add("cancel", "Cancels the downgrade")->run = Cancel;
}

}  // namespace strata::ctl
