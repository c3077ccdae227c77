#pragma once

#include <string>
#include <string_view>

// Text as editors and Windows save it.
namespace strata::text {

inline constexpr std::string_view kUtf8ByteOrderMark = "\xef\xbb\xbf";

// Whether `bytes` is UTF-16 or UTF-32: it begins with such a byte order mark,
// or has a zero among its first two bytes.
bool IsWideText(std::string_view bytes);
// The byte order mark of that encoding. REQUIRES: IsWideText(bytes)
std::string ByteOrderMarkOf(std::string_view bytes);

// Converts UTF-16 and UTF-32 to UTF-8, and drops a byte order mark. Invalid
// code units become U+FFFD. Any other text is returned as it is.
std::string DecodeText(std::string_view bytes);

// Names a hard-to-see mistake in a line that could not be parsed, as the rest
// of a sentence: "has a no-break space ...". Empty if there is none.
std::string_view HiddenMistake(std::string_view line);

}  // namespace strata::text
