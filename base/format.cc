#include "base/format.h"

namespace strata::format_internal {

std::string VFormat(std::string_view format, std::format_args arguments) {
  return std::vformat(format, arguments);
}

}  // namespace strata::format_internal
