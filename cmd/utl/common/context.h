#pragma once

#include <istream>
#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"

namespace strata::utl {

// etcdutl's --write-out.
enum class OutputFormat {
  kSimple,       // for people
  kJson,         // lists are one object per line
  kTable,        // in boxes, as etcdctl draws them
  kFields,       // "name" : value
  kUnsupported,  // an error only if an etcdutl command needs the format
};

// A command's environment. The pointers are not owned.
struct Context {
  Env* env = nullptr;
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  OutputFormat format = OutputFormat::kSimple;
  bool err_is_terminal = false;             // progress is shown there
  std::vector<std::string> arguments = {};  // without commands and flags
  std::map<std::string, std::string> variables = {};  // of the environment
  std::istream* in = nullptr;
  bool out_is_terminal = false;
};

}  // namespace strata::utl
