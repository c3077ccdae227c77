#include "cmd/utl/live_store.h"

#include "base/logger.h"
#include "base/loop/lazy_loop.h"
#include "engine/meta.h"

namespace strata::utl {

void AddLiveTarget(Command* command, LiveTarget* target) {
  command->positionals.Add("FILE", &target->file, "Path to inspect");
  command->flags.Add(
      "data-dir", &target->data_dir,
      "A data directory instead of FILE; Strata may be using it");
  command->flags.Add("wal-dir", &target->wal_dir,
                     "The member's --wal-dir, if it has one");
}

bool IsLockHeld(const Status& status) {
  return status.reason() == Reason::kLockHeld;
}

StatusOr<std::string> LiveDataDir(const Context& context,
                                  const LiveTarget& target) {
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(context.env, target));
  std::string data_dir = DataDirOf(context.env, target);
  if (data_dir.empty()) {
    data_dir = DirName(DirName(DirName(path)));
    if (!("/" + path).ends_with(DatabaseIn("/"))) {
      return InvalidArgumentError(
          "cannot find the log of " + path +
          "; specify its data directory with --data-dir");
    }
  }
  return data_dir;
}

StatusOr<std::shared_ptr<const server::ReadOnlyStore>> OpenLiveStore(
    const Context& context, const LiveTarget& target,
    std::optional<Level> level) {
  ASSIGN_OR_RETURN(const std::string data_dir, LiveDataDir(context, target));
  return server::ReadOnlyStore::Open({.data_dir = data_dir,
                                      .wal_dir = target.wal_dir,
                                      .level = level,
                                      .env = context.env,
                                      .logger = Logger::Null(),
                                      .clock = NewLazyLoop("clock")});
}

std::shared_ptr<const server::ReadOnlyStore> OpenIfLogIsAhead(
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
