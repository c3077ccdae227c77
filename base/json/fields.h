#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace strata {

// The fields of a JSON object, without what is nested in them. It has none if
// the text is anything else. Its users need no header of the JSON library,
// which would take seconds to compile.
class JsonFields {
 public:
  explicit JsonFields(std::string_view text);

  // Nothing if the field is missing or has another type.
  std::optional<std::string> String(std::string_view name) const;
  std::optional<uint64_t> Unsigned(std::string_view name) const;
  std::optional<bool> Bool(std::string_view name) const;

 private:
  class Reader;
  using Value = std::variant<std::monostate, std::string, uint64_t, bool>;

  template <typename Type>
  std::optional<Type> Find(std::string_view name) const;

  std::map<std::string, Value, std::less<>> fields_;
};

}  // namespace strata
