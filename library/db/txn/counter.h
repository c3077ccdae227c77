#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/format.h"
#include "base/status.h"
#include "base/text.h"

namespace strata::api {

// The sum that Db::Increment stores. `value` is nullopt for a missing key.
inline StatusOr<int64_t> AddToCounter(std::string_view key,
                                      std::optional<std::string_view> value,
                                      int64_t delta) {
  int64_t number = 0;
  if (value.has_value()) {
    const char* const end = value->data() + value->size();
    const auto [stop, error] = std::from_chars(value->data(), end, number);
    if (error != std::errc() || stop != end) {
      return FailedPreconditionError(Format(
          "cannot increment {}: its value is not a decimal integer of 64 bits",
          QuotedShort(key)));
    }
  }
  if (__builtin_add_overflow(number, delta, &number)) {
    return OutOfRangeError(
        Format("cannot increment {}: the result does not fit into 64 bits",
               QuotedShort(key)));
  }
  return number;
}

}  // namespace strata::api
