#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/format.h"
#include "base/strings.h"

namespace strata::text {

// "a, b," is {"a", "b"}.
std::vector<std::string> ParseList(std::string_view text);

// "25 kB"
std::string HumanBytes(uint64_t bytes);
// "1 key", "2 keys"
inline std::string Counted(size_t count, const std::string& noun) {
  return Format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string Upper(std::string text);  // ASCII only
// `word` as one argument in a shell, with only printable characters.
std::string ShellWord(std::string_view word);

// Levenshtein's distance.
size_t Edits(std::string_view a, std::string_view b);
// The one of `names` with the fewest edits from `name`; empty if none is near.
std::string Nearest(std::string_view name,
                    const std::vector<std::string>& names);
// "; did you mean NEAREST?", or empty.
std::string DidYouMean(std::string_view name,
                       const std::vector<std::string>& names);

// YAML 1.1's booleans, in any case: true, yes, y, on and their opposites.
std::optional<bool> YamlBoolean(std::string_view scalar);

}  // namespace strata::text
