#include "cmd/utl/keys/db_history.h"

#include <string>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "cmd/utl/keys/commands.h"
#include "library/embedded/open.h"
#include "library/embedded/read_only_db.h"

namespace strata::utl {
namespace {

struct DbDiffArguments {
  LiveTarget target;
  std::string key;
  history::DiffArguments diff;
};

struct DbTtlArguments {
  LiveTarget target;
  std::string key;
  history::CommonArguments keys;
};

void AddDbDiff(Command* db) {
  auto options = std::make_shared<DbDiffArguments>();
  Command* command =
      db->Add("diff", "Show what differs between two times or revisions");
  AddKeyOrObjects(command, &options->key);
  AddLiveTarget(command, &options->target);
  history::AddDiffFlags(&options->diff, &command->flags);
  command->notes =
      "Prints as `stratactl diff` does. Example:\n\n"
      "  stratautl db diff --prefix /app/ --since 1h --data-dir data";
  command->run = [options](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const LiveTarget target,
                     SplitArguments(context, options->target, &options->diff));
    return ShowOnDirectory(context, target, [&](Db* store, const auto& screen) {
      return history::ShowDiff(store, options->diff, screen);
    });
  };
}

void AddDbTtl(Command* db) {
  auto options = std::make_shared<DbTtlArguments>();
  Command* command =
      db->Add("ttl", "Show when a key expires, or list the keys that do");
  command->positionals.Add("KEY", &options->key, "The key; without it, all");
  history::AddDeadlineFlags(&options->keys, &command->flags);
  AddLiveTarget(command, &options->target);
  command->notes =
      "An overdue key is deleted when a writer next opens the store. "
      "Example:\n\n"
      "  stratautl db ttl session/17 --data-dir data";
  command->run = [options](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const LiveTarget target,
                     SplitArguments(context, options->target, &options->keys));
    return ShowOnDirectory(context, target, [&](Db* store, const auto& screen) {
      return history::ShowDeadlines(store, options->keys, screen);
    });
  };
}

}  // namespace

StatusOr<std::unique_ptr<Db>> OpenHistory(const Context& context,
                                          const LiveTarget& target) {
  if (!target.file.empty() && !context.env->Exists(target.file)) {
    return NotFoundError(
        Format("{} does not exist; specify a data directory or a backup file",
               target.file));
  }
  ASSIGN_OR_RETURN(const auto store, LocateStore(context, target));
  if (store.is_file) {
    const auto current = std::make_shared<embed::CurrentStore>();
    ASSIGN_OR_RETURN(const auto opened, node::ReadOnlyStore::Open(store));
    current->Set(opened);
    return embed::NewReadOnlyDb(store, DbOptions().max_txn_ops, current);
  }
  return embed::OpenGuarded(
      store.data_dir, {.env = context.env, .read_only = true},
      [wal_dir = target.wal_dir](const std::string& directory,
                                 const DbOptions& options) {
        return embed::OpenReadOnlyWithLog(directory, wal_dir, options);
      });
}

void AddKeyOrObjects(Command* command, std::string* key) {
  command->positionals.Add("KEY", key, "The key; without it, all");
  command->positionals.AddCustom(
      "NAME...", "",
      "With --namespace or --kubernetes, KEY is a KIND, and these are its "
      "objects",
      [](const std::string& /*name*/) { return Status::Ok(); });
}

StatusOr<LiveTarget> SplitArguments(const Context& context, LiveTarget target,
                                    history::CommonArguments* keys) {
  if (keys->objects.given()) {
    std::vector<std::string> words = context.arguments;
    target.file.clear();
    if (target.data_dir.empty() && !words.empty()) {
      target.file = words.back();
      words.pop_back();
    }
    ASSIGN_OR_RETURN(keys->names, history::ObjectNames(words));
    return target;
  }
  if (context.arguments.size() > 2) {
    return InvalidArgumentError(Format(
        "unexpected argument {}; KIND NAME needs --namespace or --kubernetes",
        Quoted(context.arguments[2])));
  }
  if (context.arguments.size() == 1 && target.data_dir.empty()) {
    target.file = context.arguments[0];
  } else if (!context.arguments.empty()) {
    if (keys->prefix) return InvalidArgumentError(history::kKeyWithPrefixError);
    keys->key = context.arguments[0];
  }
  return target;
}

Status ShowOnDirectory(
    const Context& context, const LiveTarget& target,
    const std::function<Status(Db*, const history::Screen&)>& show) {
  const bool is_json = context.format == OutputFormat::kJson;
  if (!is_json && context.format != OutputFormat::kSimple) {
    return InvalidArgumentError("this command prints only -w simple or json");
  }
  ASSIGN_OR_RETURN(const auto db, OpenHistory(context, target));
  return show(db.get(), ScreenOf(context));
}

history::Screen ScreenOf(const Context& context) {
  return {.out = context.out,
          .err = context.err,
          .format = context.format == OutputFormat::kJson
                        ? history::OutputFormat::kJson
                        : history::OutputFormat::kText,
          .is_terminal = context.out_is_terminal,
          .variables = &context.variables,
          .in = context.in};
}

void AddDbHistory(Command* db) {
  AddDbDiff(db);
  AddDbTtl(db);
}

}  // namespace strata::utl
