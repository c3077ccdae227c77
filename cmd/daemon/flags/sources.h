#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/cli/flags.h"

// Sets stratad's flags from its arguments, ETCD_ variables and configuration
// file, with etcd's error messages and exit codes. Settings with no effect, or
// a surprising one, are reported in `warnings`.
namespace strata::daemon {

// A value of a configuration file.
struct ConfigValue {
  std::string key;   // as the file has it, with its section: "auth: user"
  std::string flag;  // the flag that the key sets, if any
  std::string value;
  std::string problem = {};  // why the value is unusable; empty if usable
};

// A usage error and its exit code.
struct FlagError {
  int exit_code = 0;  // 0: nothing is wrong
  std::string text;
};

// Converts a YAML value to its command-line form. A duration without a unit is
// in nanoseconds.
std::string FromYaml(const std::string& value, const line::Flag& flag);

FlagError SetFromArguments(const std::vector<std::string>& arguments,
                           line::Flags* flags,
                           std::vector<std::string>* warnings);
// Sets only the flags that were not given.
FlagError SetFromEnvironment(const std::map<std::string, std::string>& env,
                             line::Flags* flags,
                             std::vector<std::string>* warnings);
// Ignores unknown keys as etcd does, but warns about them.
FlagError SetFromConfig(const std::vector<ConfigValue>& values,
                        line::Flags* flags, std::vector<std::string>* warnings);

}  // namespace strata::daemon
