#include "base/cli/numbers.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <system_error>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"

namespace strata::line {
namespace {

Status ParseError() { return InvalidArgumentError("parse error"); }

// Strips a prefix such as "0x" and returns the base that it stands for.
int TakeBase(std::string_view* text) {
  if (text->size() < 2 || text->front() != '0') return 10;
  const char letter = text->size() > 2 ? Lower(text->substr(1, 1))[0] : '0';
  const int base = letter == 'x' ? 16 : letter == 'b' ? 2 : 8;
  text->remove_prefix(letter == 'x' || letter == 'b' || letter == 'o' ? 2 : 1);
  return base;
}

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

StatusOr<bool> ParseBool(std::string_view text) {
  for (const char* yes : {"1", "t", "T", "TRUE", "true", "True"}) {
    if (text == yes) return true;
  }
  for (const char* no : {"0", "f", "F", "FALSE", "false", "False"}) {
    if (text == no) return false;
  }
  return ParseError();
}

StatusOr<uint64_t> ParseUnsigned(std::string_view text) {
  const std::string_view whole = text;
  const int base = TakeBase(&text);
  std::string digits;
  // An underscore must follow a digit or the base prefix, and precede a digit.
  bool after_digit = text.size() < whole.size();
  for (const char c : text) {
    if (c == '_' && !after_digit) return ParseError();
    after_digit = c != '_';
    if (after_digit) digits += c;
  }
  if (!after_digit) return ParseError();
  uint64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto [parsed, error] =
      std::from_chars(digits.data(), end, number, base);
  if (error == std::errc::result_out_of_range) return RangeError();
  if (error != std::errc() || parsed != end) return ParseError();
  return number;
}

StatusOr<int64_t> ParseSigned(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  ASSIGN_OR_RETURN(const uint64_t magnitude, ParseUnsigned(text));
  constexpr uint64_t kMax = std::numeric_limits<int64_t>::max();
  if (magnitude > kMax + (negative ? 1 : 0)) return RangeError();
  return static_cast<int64_t>(negative ? -magnitude : magnitude);
}

StatusOr<Duration> ParseDuration(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return Duration::zero();
  const std::optional<int64_t> nanos = ParseAge(text);
  if (!nanos) return ParseError();
  RETURN_IF_ERROR(RefuseCapitalM(text));
  return Duration(negative ? -*nanos : *nanos);
}

StatusOr<int64_t> ParseInt(const std::string& text, int base) {
  // Go also accepts a plus sign.
  const bool plus = text.starts_with('+') && !text.starts_with("+-");
  return Parse<int64_t>("ParseInt", text, text.data() + (plus ? 1 : 0), base);
}

StatusOr<uint64_t> ParseUint(const std::string& text, int base) {
  return Parse<uint64_t>("ParseUint", text, text.data(), base);
}

Status NumberError(const std::string& function, const std::string& text,
                   bool out_of_range) {
  return InvalidArgumentError(
      Format("strconv.{}: parsing {}: {}", function, Quoted(text),
             out_of_range ? "value out of range" : "invalid syntax"));
}

Status RangeError() {
  return Status(Code::kInvalidArgument, "value out of range",
                Reason::kNumberOutOfRange);
}

}  // namespace strata::line
