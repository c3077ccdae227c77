#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/daemon/flags/sources.h"

namespace strata::daemon {

// Parses etcd's configuration file: YAML or JSON, in UTF-8, -16 or -32. Keys
// are flag names, in any case. Keys in a section such as
// client-transport-security map to the matching flags, and lists are joined by
// commas. Returns InvalidArgument, with the line, for malformed input.
// As in etcd only the first document counts; others add to `warnings`, or
// are an error if they have a protected key (protected_flags.h).
StatusOr<std::vector<ConfigValue>> ParseConfig(
    const std::string& bytes, std::vector<std::string>* warnings);

// Like ParseConfig, but reads the file at `path`.
StatusOr<std::vector<ConfigValue>> ReadConfigFile(
    const std::string& path, std::vector<std::string>* warnings);

}  // namespace strata::daemon
