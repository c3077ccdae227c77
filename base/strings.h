#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace strata {

// "a,b" -> {"a", "b"}; empty parts are kept, "" is {""}.
std::vector<std::string> SplitCommas(std::string_view text);
// {"a", "b"} -> "a,b"
std::string JoinCommas(const std::vector<std::string>& parts);

// Strips leading and trailing whitespace.
std::string Trimmed(std::string_view text);
std::string Lower(std::string_view text);  // ASCII only

// The end of the range of keys that begin with `prefix`: "a/" has "a0". Where
// there is none ("", "\xff"), it is "\0", which stands for no end.
std::string PrefixEnd(std::string_view prefix);
// The same for a path, which ends with '/'.
std::string PathPrefixEnd(std::string prefix);

}  // namespace strata
