#include "cmd/utl/readers/live_store.h"

#include "base/format.h"
#include "base/logger.h"
#include "base/loop/lazy_loop.h"
#include "engine/meta.h"
#include "snapshot/db_snapshot.h"

namespace strata::utl {

void AddLiveTarget(Command* command, LiveTarget* target) {
  command->positionals.Add("FILE", &target->file,
                           "A data directory, its db file, or a backup file");
  command->flags.Add(
      "data-dir", &target->data_dir,
      "A data directory instead of FILE; Strata may be using it");
  command->flags.Add("wal-dir", &target->wal_dir,
                     "The member's --wal-dir, if it has one");
}

bool IsLockHeld(const Status& status) {
  return status.reason() == Reason::kLockHeld;
}

StatusOr<node::ReadOnlyOptions> LocateStore(const Context& context,
                                            const LiveTarget& target) {
  Env* const env = context.env;
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(env, target));
  node::ReadOnlyOptions options = {.data_dir = DataDirOf(env, target),
                                   .wal_dir = target.wal_dir,
                                   .env = env,
                                   .logger = Logger::Null(),
                                   .clock = NewLazyLoop("clock")};
  if (!options.data_dir.empty()) return options;
  options.is_file = !("/" + path).ends_with(DatabaseIn("/"));
  options.data_dir = options.is_file ? path : DirName(DirName(DirName(path)));
  if (!options.is_file) return options;
  if (IsBackupFile(env, path)) {
    RETURN_IF_ERROR(snapshot::VerifyDbSnapshotFile(env, path).status());
    return options;
  }
  const Status readable = engine::btree::Inspection::Open(env, path).status();
  if (IsLockHeld(readable) || !target.wal_dir.empty()) {
    return InvalidArgumentError(Format(
        "cannot find the log of {}; specify its data directory with --data-dir",
        path));
  }
  RETURN_IF_ERROR(readable);
  *context.err
      << "warning: " << path
      << " lacks a backup's checksum. If it is a member's db file, the last "
         "writes may be only in the log, which --data-dir reads too\n";
  return options;
}

StatusOr<std::shared_ptr<const node::ReadOnlyStore>> OpenLiveStore(
    const Context& context, const LiveTarget& target,
    std::optional<Level> level) {
  ASSIGN_OR_RETURN(auto options, LocateStore(context, target));
  options.level = level;
  return node::ReadOnlyStore::Open(options);
}

std::shared_ptr<const node::ReadOnlyStore> OpenIfLogIsAhead(
    const Context& context, const LiveTarget& target, DbReader* file) {
  const std::string data_dir = DataDirOf(context.env, target);
  if (data_dir.empty()) return nullptr;
  const auto log = wal::ReadLiveLog(
      context.env, target.wal_dir.empty() ? WalIn(data_dir) : target.wal_dir,
      LogIndex(file->MetaNumber(engine::meta::kConsistentIndex).value_or(0)));
  if (log.ok() && log->entries.empty()) return nullptr;
  auto live = OpenLiveStore(context, target);
  if (live.ok()) return *std::move(live);
  const Status error =
      live.status().WithContext("the last writes may be missing");
  if (IsDamage(error)) {
    file->faults()->Add(error);
  } else {
    *context.err << "warning: " << error.message() << "\n";
  }
  return nullptr;
}

}  // namespace strata::utl
