#include "extras/imports/rule_list.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/numbers.h"
#include "base/text.h"
#include "extras/imports/record_lines.h"

namespace strata::utl {
namespace {

std::optional<std::string> StringMember(const nlohmann::json& object,
                                        const char* name) {
  const auto member = object.find(name);
  if (member == object.end() || !member->is_string()) return std::nullopt;
  return member->get<std::string>();
}

std::optional<KeepRule> RuleOfJson(const nlohmann::json& object) {
  std::optional<std::string> prefix = StringMember(object, "prefix");
  if (const auto encoded = StringMember(object, "prefix_base64")) {
    StatusOr<std::string> bytes = DecodeBase64(*encoded);
    if (!bytes.ok()) return std::nullopt;
    prefix = *std::move(bytes);
  }
  const auto age =
      ParseInteger<int64_t>(StringMember(object, "age_nanos").value_or(""));
  const auto max_bytes =
      ParseInteger<uint64_t>(StringMember(object, "max_bytes").value_or(""));
  if (!prefix || !age || *age < 0 || !max_bytes) return std::nullopt;
  return KeepRule{*std::move(prefix), Duration(*age), *max_bytes};
}

}  // namespace

std::string RuleListJson(const std::vector<KeepRule>& rules) {
  std::string list = "[";
  for (const KeepRule& rule : rules) {
    std::string object;
    AppendBytesMember("prefix", rule.prefix, &object);
    AppendBytesMember("age_nanos", std::to_string(rule.age.count()), &object);
    AppendBytesMember("max_bytes", std::to_string(rule.max_bytes), &object);
    list.append(list.size() > 1 ? "," : "").append(object).append("}");
  }
  return list + "]";
}

StatusOr<std::vector<KeepRule>> ParseRuleList(const std::string& json) {
  const auto invalid = [&json] {
    return InvalidArgumentError(
        Format("the rules {} are not a list of objects with the strings "
               "prefix, age_nanos and max_bytes; correct them, or export again",
               QuotedShort(json)));
  };
  const auto list = JsonFromText(json);
  if (!list.is_array()) return invalid();
  std::vector<KeepRule> rules;
  for (const nlohmann::json& object : list) {
    std::optional<KeepRule> rule = RuleOfJson(object);
    if (!rule) return invalid();
    rules.push_back(*std::move(rule));
  }
  return rules;
}

}  // namespace strata::utl
