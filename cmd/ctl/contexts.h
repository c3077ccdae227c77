#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"

// Clusters by name, in a file of the user's:
//
//   current: production
//   contexts:
//     production:
//       endpoints: [https://10.0.0.1:2379, https://10.0.0.2:2379]
//       cacert: /etc/etcd/ca.crt
//       user: root
//     laptop:
//       endpoints: [http://127.0.0.1:2379]
//
// A context may set any global flag. The paths in cacert, cert and key may
// begin with ~/ or be relative to the file.
namespace strata::ctl {

struct NamedContext {
  std::string name;
  // Flags without dashes, and values in the notation of the command line.
  std::vector<std::pair<std::string, std::string>> flags;
};

struct ContextsFile {
  std::string path;
  std::string current;  // empty: none is in use
  std::vector<NamedContext> contexts;
  std::vector<std::string> warnings;  // about ignored parts of the file

  const NamedContext* Find(const std::string& name) const;
};

// $STRATACTL_CONFIG, or stratactl.yaml in $XDG_CONFIG_HOME or ~/.config.
// Empty if there is no home.
std::string ContextsPath(const std::map<std::string, std::string>& variables);

// Reads the file at ContextsPath. No contexts if there is no such file.
StatusOr<ContextsFile> ReadContexts(
    Env* env, const std::map<std::string, std::string>& variables);

// Makes `name` the current one: only that value changes in the file, which is
// replaced atomically. Empty: none. On failure the file is unchanged.
Status UseContext(Env* env, const ContextsFile& file, const std::string& name);

}  // namespace strata::ctl
