#pragma once

#include <map>
#include <string>

#include "base/env.h"
#include "base/format.h"
#include "base/status.h"

namespace strata::line {

// `directory`, from --temp-dir; if that is empty, $TMPDIR or /tmp.
inline StatusOr<std::string> ChooseTempDir(
    Env* env, const std::map<std::string, std::string>& variables,
    std::string directory) {
  if (directory.empty() && variables.contains("TMPDIR"))
    directory = variables.at("TMPDIR");
  if (directory.empty()) directory = "/tmp";
  if (env->Exists(directory)) return directory;
  return NotFoundError(
      Format("the directory {} does not exist; pass --temp-dir", directory));
}

}  // namespace strata::line
