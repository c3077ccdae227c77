#pragma once

#include <string>

#include "extras/readable/value.h"

namespace strata::readable {

// How a value changed: the hunks of a unified diff of the rendered values, or
// one line, with a capital letter first, that says why there are none. Each
// line ends in a newline, and invisible characters are escaped. Time and memory
// are about linear in the sizes.
std::string Patch(OptionalValue before, OptionalValue after,
                  Reveal reveal = {});

}  // namespace strata::readable
