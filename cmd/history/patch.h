#ifndef STRATA_CMD_HISTORY_PATCH_H_
#define STRATA_CMD_HISTORY_PATCH_H_

#include <optional>
#include <ostream>
#include <string_view>

#include "cmd/history/terminal.h"

namespace strata::history {

// Prints how a value changed, as the hunks of a unified diff. Nullopt is a key
// that does not exist. JSON objects and arrays are first indented, with one
// element on each line. If either value is not UTF-8 or has a NUL, prints only
// the sizes. Time and memory are about linear in the sizes.
void PrintPatch(std::optional<std::string_view> before,
                std::optional<std::string_view> after, const Palette& palette,
                std::ostream* out);

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_PATCH_H_
