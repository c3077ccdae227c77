#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "strata/archive_options.h"

// The past as an archive has it, for history, diff, get and undo.
namespace strata::archived {

// Both functions are required.
struct Options {
  ArchiveOptions archive = {};
  std::string temp_dir = {};  // for the scratch stores
  Env* env = nullptr;
  std::map<std::string, std::string> variables = {};
  // Called often during long work, and with an empty text before a result is
  // returned. An error cancels the read.
  std::function<Status(const std::string& text)> progress = nullptr;
  std::function<void(const std::string& text)> warn = nullptr;
};

}  // namespace strata::archived
