#pragma once

#include <iostream>
#include <nlohmann/json.hpp>

#include "base/status.h"

namespace strata::bench {

// Prints a benchmark's result as a line of JSON for the script that runs it, or
// prints the error. Returns the exit code.
inline int PrintJson(const StatusOr<nlohmann::ordered_json>& result) {
  if (!result.ok()) {
    std::cerr << result.status().ToString() << "\n";
    return 1;
  }
  std::cout << result->dump() << "\n";
  return 0;
}

}  // namespace strata::bench
