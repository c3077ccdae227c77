#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/status.h"
#include "base/time_text.h"

// Booleans, numbers and durations in Go's notation.
namespace strata::line {

// "value out of range", with Reason::kNumberOutOfRange.
Status RangeError();

// Values of flags. Errors are those of Go's flag package: "parse error" or
// "value out of range".
StatusOr<bool> ParseBool(std::string_view text);
// 8, 0x10, 0b11, 0o7 or 07, 1_000.
StatusOr<uint64_t> ParseUnsigned(std::string_view text);
// Like ParseUnsigned, with an optional sign.
StatusOr<int64_t> ParseSigned(std::string_view text);
// ParseAge (base/time_text.h), which includes Go's durations, with a sign and
// without a capital M. A number other than 0 needs its unit.
StatusOr<Duration> ParseDuration(std::string_view text);

// Arguments of commands. `base` is 10 or 16, without a prefix. Errors are those
// of Go's strconv, which etcdctl prints.
StatusOr<int64_t> ParseInt(const std::string& text, int base);
StatusOr<uint64_t> ParseUint(const std::string& text, int base);

// strconv.ParseInt: parsing "x": invalid syntax
Status NumberError(const std::string& function, const std::string& text,
                   bool out_of_range);

}  // namespace strata::line
