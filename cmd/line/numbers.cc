#include "cmd/line/numbers.h"

#include <charconv>
#include <system_error>

#include "cmd/daemon/flags/values.h"

namespace strata {
namespace {

template <typename Number>
StatusOr<Number> Parse(const std::string& function, const std::string& text,
                       const char* begin, int base) {
  const char* const end = text.data() + text.size();
  Number number = 0;
  const auto [parsed, error] = std::from_chars(begin, end, number, base);
  if (parsed == end && error == std::errc()) return number;
  return NumberError(function, text,
                     parsed == end && error == std::errc::result_out_of_range);
}

}  // namespace

StatusOr<int64_t> ParseInt(const std::string& text, int base) {
  // Go takes a plus too.
  const bool plus = text.starts_with('+') && !text.starts_with("+-");
  return Parse<int64_t>("ParseInt", text, text.data() + (plus ? 1 : 0), base);
}

StatusOr<uint64_t> ParseUint(const std::string& text, int base) {
  return Parse<uint64_t>("ParseUint", text, text.data(), base);
}

Status NumberError(const std::string& function, const std::string& text,
                   bool out_of_range) {
  return InvalidArgumentError(
      "strconv." + function + ": parsing " + Quoted(text) + ": " +
      (out_of_range ? "value out of range" : "invalid syntax"));
}

}  // namespace strata
