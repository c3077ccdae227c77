#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "strata/types.h"

// Formats values for messages, logs and terminals. Where etcd prints the same
// value, the result is that of Go's standard library.
namespace strata {

// Go's %q: in quotes, with invisible characters escaped, as in "a\tb\x00".
// Unassigned code points stay as they are.
std::string Quoted(std::string_view bytes);
// Printable(bytes, limit) in quotes, for keys and values of any length.
std::string QuotedShort(std::string_view bytes, size_t limit = 64);
// Every byte as "\x66".
std::string HexEscaped(std::string_view bytes);

// Writes each byte that is not plain as "%2F".
std::string PercentEncoded(std::string_view bytes, bool (*is_plain)(char));
// Decodes "%2F" to "/". Leaves invalid escapes unchanged.
std::string PercentDecoded(std::string_view text);

// Replaces each byte that is not part of a UTF-8 character with U+FFFD.
std::string ToUtf8(std::string_view text);
// The number of columns that `text` takes in a terminal.
size_t DisplayWidth(std::string_view text);

// "1.5ms", "1h0m0.05s"
std::string DurationText(Duration duration);
// The time `seconds` after 1970 in UTC, in a `format` of strftime, such as
// "%FT%TZ". Empty if the year does not fit an int, or the text 63 bytes.
std::string UtcText(int64_t seconds, const char* format);

}  // namespace strata
