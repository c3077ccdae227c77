// The command line of `revert`.
#include "cmd/history/revert.h"

#include <memory>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"

namespace strata::ctl {
namespace {

line::Outcome RevertOnCluster(Context& context,
                              history::RevertArguments* arguments) {
  const OutputFormat format = context.output->options().format;
  if (format != OutputFormat::kSimple && format != OutputFormat::kJson) {
    return {InvalidArgumentError("revert prints only -w simple or json"),
            line::Exit::kBadFeature};
  }
  const history::Screen screen = {.out = context.out,
                                  .err = context.err,
                                  .format = format == OutputFormat::kJson
                                                ? history::OutputFormat::kJson
                                                : history::OutputFormat::kText,
                                  .is_terminal = context.out_is_terminal,
                                  .variables = &context.variables};
  if (!context.arguments.empty()) arguments->revision = context.arguments[0];
  const std::string problem =
      context.arguments.size() > 1
          ? "revert takes one revision; for several, pass --since and --until"
          : history::RevertProblem(*arguments, screen.format);
  if (!problem.empty()) return line::Outcome::BadArguments(problem);
  // A user who takes --user for a selection would revert everybody's work.
  if (arguments->selects_everybody() &&
      context.connection_arguments.contains(" --user ")) {
    return line::Outcome::BadArguments(
        "--user is your login; pass --made-by-user to select whose changes to "
        "revert, or add --until now for everybody's");
  }
  arguments->connection = context.connection_arguments;
  ASSIGN_OR_RETURN(Db* const db, context.db());
  return history::RunRevert(db, *arguments, screen, context.in);
}

}  // namespace

void AddRevert(Command* root) {
  const auto arguments = std::make_shared<history::RevertArguments>();
  Command* const command = root->Add(
      "revert [revision]", "Takes back one revision, or those of one author",
      Group::kHistory);
  command->yields_abbreviations = true;
  history::AddRevertFlags(arguments.get(), &command->flags);
  command->notes = Format(
      "{} Examples\n"
      "  revert 218\n"
      "  revert --made-by bob --since 1h --skip-conflicts --by ann",
      history::kRevertNotes);
  command->run = [arguments](Context& context) {
    return SuggestUser(RevertOnCluster(context, arguments.get()));
  };
}

}  // namespace strata::ctl
