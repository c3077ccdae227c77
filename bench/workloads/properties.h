#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace strata::bench {

// One setting of a workload file.
struct FileEntry {
  std::string field = {};
  std::string value = {};
  int line = 0;  // from 1
  // In a property file: what follows the name: "=", ": ", ":", " " or nothing.
  std::string separator = {};
};

// Parses the syntax of java.util.Properties, in which any text is valid. Unlike
// Java, it takes a "#" in a value for the start of a comment, and trims values.
std::vector<FileEntry> ParseProperties(std::string_view text);

}  // namespace strata::bench
