// db put and db del: writes through the library, and so through the log.
#include "cmd/utl/keys/db_write.h"

#include <sys/stat.h>

#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>

#include "base/format.h"
#include "base/strings.h"
#include "cmd/history/suggest.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/keys/commands.h"
#include "cmd/utl/readers/live_store.h"
#include "engine/backends/backend_dir.h"
#include "node/common/layout.h"
#include "strata/db.h"

namespace strata::utl {
namespace {

struct WriteArguments {
  WriteTarget target;
  std::string key;
  std::string value;
  std::string by;
  Duration ttl{};
  bool prefix = false;
};

// The options for a store that no program has open. Its program's quota is
// unknown, and a lower one would refuse the write.
StatusOr<DbOptions> ExclusiveOptions(Env* env, const std::string& directory,
                                     bool create) {
  ASSIGN_OR_RETURN(const auto backend,
                   engine::FindBackend(env, SnapIn(directory)));
  if (!backend && !create && !env->Exists(WalIn(directory))) {
    return NotFoundError(
        Format("{} holds no store; check the path, or create one with db put "
               "--create or db import --create",
               directory));
  }
  DbOptions options = {.backend = backend.value_or(BackendKind::kBtree),
                       .env = env,
                       .quota_bytes = -1,
                       .create_if_missing = create};
  // New files must stay accessible to the store's other users.
  struct stat database = {};
  if (stat(DatabaseIn(directory).c_str(), &database) == 0) {
    options.file_mode |= database.st_mode & 0066;
  }
  return options;
}

// Adopts the options of the running store. The others may have left by now, so
// `file_mode` is given, unless they are running with another one.
StatusOr<std::unique_ptr<Db>> JoinSharedStore(Env* env,
                                              const std::string& directory,
                                              uint32_t file_mode) {
  const DbOptions adopting = {.env = env,
                              .create_if_missing = false,
                              .archive = {.s3 = {.driver = GetS3Driver()}},
                              .shared = true};
  DbOptions with_mode = adopting;
  with_mode.file_mode = file_mode;
  auto db = Db::Open(directory, with_mode);
  if (db.status().code() != Code::kFailedPrecondition) return db;
  return Db::Open(directory, adopting);
}

Status PutKey(const Context& context, const WriteArguments& arguments,
              std::optional<Duration> ttl) {
  ASSIGN_OR_RETURN(const auto db, OpenToWrite(context.env, arguments.target));
  ASSIGN_OR_RETURN(
      const PutResult put,
      db->By(arguments.by)
          ->Put({.key = arguments.key, .value = arguments.value, .ttl = ttl}));
  if (context.format == OutputFormat::kSimple) {
    *context.out << "OK\n";
  } else {
    PrintFields(context, {{"revision", put.revision.value()}});
  }
  return db->Close();
}

Status DeleteKeys(const Context& context, const WriteArguments& arguments) {
  // It may come from an unset shell variable.
  if (arguments.key.empty()) return InvalidArgumentError("the key is empty");
  const std::string end = arguments.prefix ? PrefixEnd(arguments.key) : "";
  ASSIGN_OR_RETURN(const auto db, OpenToWrite(context.env, arguments.target));
  ASSIGN_OR_RETURN(
      const DeleteRangeResult result,
      db->By(arguments.by)->DeleteRange({.range = {arguments.key, end}}));
  if (context.format == OutputFormat::kSimple) {
    *context.out << result.deleted << "\n";
  } else {
    PrintFields(context, {{"revision", result.revision.value()},
                          {"deleted", result.deleted}});
  }
  if (result.deleted == 0) {
    context.out->flush();
    history::NoteNoKey(db.get(), KeyBounds::Of(KeyRange{arguments.key, end}),
                       "", context.err);
  }
  return db->Close();
}

void AddDbPut(Command* db) {
  auto options = std::make_shared<WriteArguments>();
  Command* command = db->Add("put", "CHANGES THE STORE: write a key");
  command->positionals.Add("KEY", &options->key, "The key")->required = true;
  command->positionals.Add("VALUE", &options->value,
                           "The value; without it, standard input");
  AddWriteTarget(command, &options->target);
  command->flags.Add("ttl", &options->ttl,
                     "Delete the key after this time, such as 90s or 14d");
  command->flags.Add("by", &options->by, "Record this name as the author");
  command->flags.Add("create", &options->target.create,
                     "Create the store if the directory holds none");
  command->notes =
      "The store must be closed, or open as shared. Example:\n\n"
      "  stratautl db put session/17 alice --ttl 30m --data-dir data";
  command->run = [options, command](const Context& context) -> Status {
    // A run is repeated while the store is locked.
    if (context.arguments.size() == 1 && options->value.empty()) {
      if (context.in != nullptr && !options->target.data_dir.empty()) {
        options->value.assign(std::istreambuf_iterator<char>(*context.in), {});
      }
      if (options->value.empty()) {
        return InvalidArgumentError(
            "specify a VALUE, or --data-dir and a value on standard input");
      }
    }
    const bool expires = command->flags.Given("ttl");
    if (expires && options->ttl <= Duration::zero()) {
      return InvalidArgumentError("--ttl must be positive");
    }
    return PutKey(context, *options,
                  expires ? std::optional(options->ttl) : std::nullopt);
  };
}

void AddDbDel(Command* db) {
  auto options = std::make_shared<WriteArguments>();
  Command* command = db->Add("del", "CHANGES THE STORE: delete keys");
  command->positionals.Add("KEY", &options->key, "The key")->required = true;
  AddWriteTarget(command, &options->target);
  command->flags.Add("prefix", &options->prefix,
                     "Delete all keys that begin with KEY");
  command->flags.Add("by", &options->by, "Record this name as the author");
  command->notes =
      "Prints the number of deleted keys. The store must be closed, or open "
      "as\n"
      "shared. Example:\n\n"
      "  stratautl db del --prefix session/ --data-dir data";
  SetRun(command, options, DeleteKeys);
}

}  // namespace

StatusOr<std::unique_ptr<Db>> OpenToWrite(Env* env, const WriteTarget& target) {
  const auto& [file, data_dir] = static_cast<const Target&>(target);
  if (file.empty() == data_dir.empty()) {
    return InvalidArgumentError(
        "specify one data directory, as the last argument or with --data-dir");
  }
  const std::string& directory = file.empty() ? data_dir : file;
  RETURN_IF_ERROR(RefuseBackupFile(env, directory));
  ASSIGN_OR_RETURN(DbOptions options,
                   ExclusiveOptions(env, directory, target.create));
  options.max_request_bytes = target.max_request_bytes;
  auto db = Db::Open(directory, options);
  if (db.status().reason() == Reason::kClusterDirectory) {
    return db.status().WithMessage(
        Format("{} belongs to a cluster with several members, and a write to "
               "one member's files would not reach the others; write to the "
               "running cluster with stratactl",
               directory));
  }
  const std::string meeting_place =
      node::layout::InMember(directory, node::layout::kProcesses);
  if (!IsLockHeld(db.status()) || !env->Exists(meeting_place)) return db;
  return JoinSharedStore(env, directory, options.file_mode);
}

void AddWriteTarget(Command* command, Target* target) {
  command->positionals.Add("DIR", &target->file, "The data directory");
  command->flags.Add("data-dir", &target->data_dir,
                     "The data directory, instead of DIR");
}

void AddDbWrite(Command* db) {
  AddDbPut(db);
  AddDbDel(db);
}

}  // namespace strata::utl
