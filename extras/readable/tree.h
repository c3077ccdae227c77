#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace strata::readable {

// A decoded value. Members are sorted by name, and strings may be any bytes.
using Tree = nlohmann::json;

// Decoders refuse more, which bounds their memory and all recursion.
inline constexpr size_t kMaxTreeDepth = 128;
inline constexpr size_t kMaxTreeNodes = 1 << 19;

// The limit on the text for a value. Indentation alone could be quadratic.
constexpr size_t MaxIndentedBytes(std::string_view value) {
  return 16 * value.size() + (64 << 10);
}

// Null unless `tree` is an object with such a member.
inline const Tree& MemberOf(const Tree& tree, std::string_view name) {
  static const Tree kAbsent;
  const auto found = tree.find(std::string(name));
  return found == tree.end() ? kAbsent : *found;
}

// The same through several levels: MemberOf(pod, "spec", "nodeName").
inline const Tree& MemberOf(const Tree& tree, std::string_view name,
                            std::string_view next, const auto&... rest) {
  return MemberOf(MemberOf(tree, name), next, rest...);
}

// Empty unless that member is a string.
inline std::string TextOf(const Tree& tree, const auto&... names) {
  const Tree& member = MemberOf(tree, names...);
  return member.is_string() ? member.get<std::string>() : "";
}

// Whether it is the name of a protobuf field that has no descriptor.
inline bool IsNumbered(std::string_view name) {
  return !name.empty() &&
         name.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace strata::readable
