#include "base/json/json.h"

#include <nlohmann/json.hpp>

namespace strata {

nlohmann::json JsonFromText(std::string_view text) {
  return nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
}

bool IsJson(std::string_view text) { return nlohmann::json::accept(text); }

std::string DumpJson(const nlohmann::json& json, JsonStyle style) {
  return json.dump(style.indent, ' ', style.ascii,
                   nlohmann::json::error_handler_t::replace);
}

std::string DumpJson(const nlohmann::ordered_json& json, JsonStyle style) {
  return json.dump(style.indent, ' ', style.ascii,
                   nlohmann::ordered_json::error_handler_t::replace);
}

}  // namespace strata
