#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "strata/env.h"

namespace strata {

// Joins with one '/': JoinPath("data", "member/wal").
std::string JoinPath(std::string_view directory, std::string_view name);
// Returns "a/b" for "a/b/c", and "." for "c".
std::string DirName(std::string_view path);

// Reads a whole file of at most `limit` bytes.
StatusOr<std::string> ReadFile(Env* env, const std::string& path,
                               uint64_t limit);
// Writes `path` so that after a crash it has either the old content or all of
// the new. Writes and syncs a temporary file next to it, renames that, and
// syncs the directory.
Status WriteFileAtomically(Env* env, const std::string& path,
                           std::string_view content);

// `path` in a form that a later change of the working directory does not
// affect. Only Env::Posix() is known to have a working directory.
StatusOr<std::string> AbsolutePath(const Env* env, const std::string& path);

}  // namespace strata
