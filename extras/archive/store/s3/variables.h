#pragma once

#include <initializer_list>
#include <map>
#include <string>

#include "base/strings.h"

namespace strata::archive::s3 {

// A process's environment variables.
using Variables = std::map<std::string, std::string>;

// The first value that is not empty, of `option` and these variables. Values of
// variables are trimmed: one made from a file often ends with a newline.
inline std::string FirstSet(const std::string& option,
                            const Variables& variables,
                            std::initializer_list<const char*> names) {
  std::string value = option;
  for (const char* const name : names) {
    const auto found = variables.find(name);
    if (value.empty() && found != variables.end()) {
      value = Trimmed(found->second);
    }
  }
  return value;
}

}  // namespace strata::archive::s3
