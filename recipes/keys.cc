#include "strata/keys.h"

#include <utility>

#include "base/strings.h"

namespace strata {

Keys KeysWithPrefix(std::string_view prefix) {
  // No key is empty, so "\0" is the first.
  std::string begin =
      prefix.empty() ? std::string(1, '\0') : std::string(prefix);
  return {std::move(begin), PrefixEnd(prefix)};
}

}  // namespace strata
