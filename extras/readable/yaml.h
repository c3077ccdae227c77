#pragma once

#include <string>

#include "extras/readable/tree.h"

namespace strata::readable {

// YAML in the style of kubectl, except that long lines are not wrapped, which
// would spread a small edit over many lines. Invisible characters are escaped.
// REQUIRES: `object` is an object with members, within kMaxTreeDepth
std::string YamlText(const Tree& object);

}  // namespace strata::readable
