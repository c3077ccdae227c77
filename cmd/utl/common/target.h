#pragma once

#include <string>

#include "base/env.h"
#include "base/status.h"
#include "cmd/utl/common/command.h"

namespace strata::utl {

// A command's input: a file, or the files of a data directory.
struct Target {
  std::string file;
  std::string data_dir;
};

// Adds `[FILE]`, called `what` in the help, and --data-dir.
void AddTarget(Command* command, Target* target, const std::string& what);

// Where things are in a data directory.
std::string DatabaseIn(const std::string& data_dir);
std::string SnapIn(const std::string& data_dir);
std::string WalIn(const std::string& data_dir);

// Whether `path` ends with a checksum, as the file of `snapshot save` does.
bool IsBackupFile(Env* env, const std::string& path);
// For a command that would change `path`.
Status RefuseBackupFile(Env* env, const std::string& path);

// The data directory that FILE or --data-dir names; empty if FILE is a file.
std::string DataDirOf(Env* env, const Target& target);

// Returns FILE, or the db file of the data directory that FILE or --data-dir
// names. InvalidArgument unless exactly one of the two was given.
StatusOr<std::string> DatabasePath(Env* env, const Target& target);

// Like DatabasePath, but returns the log's directory.
StatusOr<std::string> WalPath(Env* env, const Target& target);

}  // namespace strata::utl
