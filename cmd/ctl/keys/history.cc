// The commands that cmd/history/ implements, on a cluster or an archive.
#include <functional>
#include <memory>
#include <string>

#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/past_source.h"
#include "cmd/history/show.h"

namespace strata::ctl {
namespace {

using ShowFunction = std::function<Status(Db*, const history::Screen&)>;

line::Outcome ShowFrom(Context& context, const PastSource& source,
                       const ShowFunction& show) {
  history::Screen screen = {.out = context.out,
                            .err = context.err,
                            .is_terminal = context.out_is_terminal,
                            .variables = &context.variables,
                            .in = context.in,
                            .reads_archive = PastSource::IsArchive(context)};
  const OutputFormat format = context.output->options().format;
  if (format == OutputFormat::kJson) {
    screen.format = history::OutputFormat::kJson;
  } else if (format == OutputFormat::kPlain) {
    screen.format = history::OutputFormat::kPlainJson;
  } else if (format != OutputFormat::kSimple) {
    return {
        InvalidArgumentError(Format("{} prints only -w simple, json or plain",
                                    context.command->name())),
        line::Exit::kBadFeature};
  }
  return source.Read(context, [&](Db* db, const auto& interrupted) {
    screen.interrupted = &interrupted;
    return show(db, screen);
  });
}

line::Outcome ShowForKeys(Context& context, const PastSource& source,
                          history::CommonArguments* keys,
                          const ShowFunction& show) {
  if (keys->objects.given()) {
    const auto names = history::ObjectNames(context.arguments);
    if (!names.ok())
      return line::Outcome::BadArguments(names.status().message());
    keys->names = *names;
  } else if (keys->prefix && !context.arguments.empty()) {
    return line::Outcome::BadArguments(history::kKeyWithPrefixError);
  } else if (context.arguments.size() > 1) {
    return line::Outcome::BadArguments(
        Format("{} takes at most one key{}", context.command->name(),
               context.command->flags.Find("namespace") != nullptr
                   ? "; KIND NAME needs --namespace or --kubernetes"
                   : ""));
  } else if (!context.arguments.empty()) {
    keys->key = context.arguments[0];
  }
  return SuggestUser(ShowFrom(context, source, show));
}

void AddHistoryCommand(Command* root) {
  const auto arguments = std::make_shared<history::LogArguments>();
  Command* const command =
      root->Add("history [key]", "Lists changes, with their times and users",
                Group::kHistory);
  command->yields_abbreviations = true;
  history::AddLogFlags(arguments.get(), &command->flags);
  const auto source = std::make_shared<PastSource>();
  source->AddFlags(&command->flags);
  command->notes =
      "The newest change comes first. Without a key, all keys are shown. "
      "Examples\n"
      "  history /app/config -p\n"
      "  history --prefix /app/ --since 2h --made-by bob\n"
      "  history /app/config --since 3d --archive s3://backups/prod\n"
      "  history -n shop deployment web -p\n"
      "  history --kubernetes --since 1h --manager helm\n"
      "  history --contains-file leaked.txt\n"
      "  history --since '2026-03-01 14:00' --until 1200 -w json";
  command->run = [arguments, source](Context& context) {
    return ShowForKeys(context, *source, arguments.get(),
                       [&](Db* db, const auto& screen) {
                         return history::ShowLog(db, *arguments, screen);
                       });
  };
}

void AddDiffCommand(Command* root) {
  const auto arguments = std::make_shared<history::DiffArguments>();
  Command* const command = root->Add(
      "diff [key]", "Shows what differs between two times or revisions",
      Group::kHistory);
  command->yields_abbreviations = true;
  history::AddDiffFlags(arguments.get(), &command->flags);
  const auto source = std::make_shared<PastSource>();
  source->AddFlags(&command->flags);
  command->notes =
      "Without a key, all keys are compared. Examples\n"
      "  diff --prefix /app/ --since 1h\n"
      "  diff -n shop --since 1d\n"
      "  diff /app/config --since 1200 --until '2026-03-01 14:00'";
  command->run = [arguments, source](Context& context) {
    return ShowForKeys(context, *source, arguments.get(),
                       [&arguments](Db* db, const auto& screen) {
                         return history::ShowDiff(db, *arguments, screen);
                       });
  };
}

void AddTtlCommand(Command* root) {
  const auto arguments = std::make_shared<history::CommonArguments>();
  Command* const command = root->Add(
      "ttl [key]", "Shows when a key expires, or lists the keys that do",
      Group::kKeys);
  command->yields_abbreviations = true;
  history::AddDeadlineFlags(arguments.get(), &command->flags);
  command->run = [arguments](Context& context) {
    return ShowForKeys(context, PastSource(), arguments.get(),
                       [&](Db* db, const auto& screen) {
                         return history::ShowDeadlines(db, *arguments, screen);
                       });
  };
}

}  // namespace

void AddHistory(Command* root) {
  AddHistoryCommand(root);
  AddDiffCommand(root);
  AddTtlCommand(root);
}

}  // namespace strata::ctl
