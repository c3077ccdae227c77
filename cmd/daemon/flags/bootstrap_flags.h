#pragma once

#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "server/options.h"

namespace strata::daemon {

using BootstrapFlags = server::BootstrapOptions;

void AddBootstrapFlags(BootstrapFlags* target, line::Flags* flags);

// Rejects the combinations of bootstrap flags that etcd rejects.
Status CheckBootstrap(const BootstrapFlags& given, bool initial_cluster_given);

}  // namespace strata::daemon
