#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

// Text to and from nlohmann's values. Its parser and its serializer take
// seconds to compile, so only json.cc instantiates them.
namespace strata {

// A value that is_discarded() if `text` is not JSON. Neither the parser nor the
// value's destructor recurses, but copying, comparing and dumping it do. There
// is no such function for ordered_json, whose parser copies nested values.
nlohmann::json JsonFromText(std::string_view text);

bool IsJson(std::string_view text);

struct JsonStyle {
  int indent = -1;     // spaces for each level; -1 for a single line
  bool ascii = false;  // whether to escape all other characters
};

// Invalid UTF-8 becomes U+FFFD.
std::string DumpJson(const nlohmann::json& json, JsonStyle style = {});
std::string DumpJson(const nlohmann::ordered_json& json, JsonStyle style = {});

}  // namespace strata
