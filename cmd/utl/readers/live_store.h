#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "cmd/utl/common/command.h"
#include "cmd/utl/common/context.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/db_reader.h"
#include "node/directory/read_only_store.h"
#include "strata/level.h"

namespace strata::utl {

// A data directory that Strata may have open, the db file in one, or a backup
// file.
struct LiveTarget : Target {
  std::string wal_dir;
};

// Adds `[FILE]`, --data-dir and --wal-dir.
void AddLiveTarget(Command* command, LiveTarget* target);

// Whether another process holds a lock that the command needs.
bool IsLockHeld(const Status& status);

// How to open the target. Verifies the checksum of a backup file.
StatusOr<node::ReadOnlyOptions> LocateStore(const Context& context,
                                            const LiveTarget& target);

// Opens the current state of the directory, including the writes that are only
// in its log. Call CheckIntact before printing what was read.
StatusOr<std::shared_ptr<const node::ReadOnlyStore>> OpenLiveStore(
    const Context& context, const LiveTarget& target,
    std::optional<Level> level = std::nullopt);

// Opens that state if the target is a directory whose log has writes that
// `file`, its database, lacks; otherwise returns null. If they cannot be read,
// reports that as a fault of `file` or as a warning.
std::shared_ptr<const node::ReadOnlyStore> OpenIfLogIsAhead(
    const Context& context, const LiveTarget& target, DbReader* file);

}  // namespace strata::utl
