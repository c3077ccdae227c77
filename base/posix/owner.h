#pragma once

#include <string>

#include "base/env.h"

namespace strata {

// If the process runs as root, gives `path` the owner and group of `model`, so
// that this user can open it. Returns whether the owner changed. Follows no
// symbolic link at the end of `path`. Only a POSIX Env has owners.
bool CopyOwner(const Env* env, const std::string& model,
               const std::string& path);

// Gives a file or directory that root has just created the owner and group of
// its parent. `directory` and `name` are as for openat(2). Does nothing if that
// is denied, or if this process could then no longer open it.
void InheritOwner(int directory, const char* name);

// If root has just restored a backup to `path` and perhaps `other_path`, a line
// that says who can open it. Otherwise empty.
std::string RootOwnerNote(const Env* env, const std::string& path,
                          const std::string& other_path = "");

}  // namespace strata
