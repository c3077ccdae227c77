#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "cmd/history/show.h"
#include "cmd/utl/common/context.h"
#include "cmd/utl/readers/live_store.h"
#include "strata/db.h"

namespace strata::utl {

// Opens the target read-only, whether or not Strata has it open. The Db has
// the writes that are only in the log.
StatusOr<std::unique_ptr<Db>> OpenHistory(const Context& context,
                                          const LiveTarget& target);

// Adds the positional arguments `[KEY] [NAME...]` to a command that can also
// select Kubernetes objects. `key` must outlive the command.
void AddKeyOrObjects(Command* command, std::string* key);

// Of the arguments `[KEY] [FILE]`, a single one is FILE unless --data-dir or
// --prefix is given. With Kubernetes' flags, all arguments before FILE name
// objects. Sets the key or the names, and returns the target.
StatusOr<LiveTarget> SplitArguments(const Context& context, LiveTarget target,
                                    history::CommonArguments* keys);

history::Screen ScreenOf(const Context& context);

// Runs one of the commands of cmd/history/ on that Db.
Status ShowOnDirectory(
    const Context& context, const LiveTarget& target,
    const std::function<Status(Db*, const history::Screen&)>& show);

}  // namespace strata::utl
