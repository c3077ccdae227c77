#pragma once

#include <functional>
#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "strata/db.h"

namespace strata::history {

// What `keep` and `purge` get from their program. The pointers are borrowed.
struct Session {
  Db* db = nullptr;
  std::vector<std::string> words = {};  // the keys or prefixes
  std::string program = {};             // what precedes the command's name
  std::istream* in = nullptr;
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  // Prints a line of the result, in the program's format.
  std::function<void(const std::string&)> say = nullptr;
};

}  // namespace strata::history
