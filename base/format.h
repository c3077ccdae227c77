#pragma once

#include <format>
#include <string>
#include <string_view>
#include <type_traits>

#include "strata/types.h"

namespace strata {
namespace format_internal {

// These leave only types that std::vformat knows. A std::formatter of our own
// would be compiled again in every unit, with much of <format>.
template <typename Tag, typename Rep>
Rep Plain(const TaggedInt<Tag, Rep>& number) {
  return number.value();
}
inline std::string_view Plain(std::string_view text) { return text; }
template <typename Number>
  requires std::is_arithmetic_v<Number>
Number Plain(Number number) {
  return number;
}

template <typename Type>
using PlainType = decltype(Plain(std::declval<const Type&>()));

std::string VFormat(std::string_view format, std::format_args arguments);

template <typename... Types>
std::string FormatPlain(std::string_view format, Types... arguments) {
  return VFormat(format, std::make_format_args(arguments...));
}

}  // namespace format_internal

// Like std::format, for text, numbers, and tagged numbers such as Revision:
//
//   Format("{} has no revision {}", path, revision)
//
// A direct call of std::format adds seconds to the compilation of its unit.
template <typename... Types>
std::string Format(
    std::format_string<format_internal::PlainType<Types>...> format,
    const Types&... arguments) {
  return format_internal::FormatPlain(format.get(),
                                      format_internal::Plain(arguments)...);
}

}  // namespace strata
