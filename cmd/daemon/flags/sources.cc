#include "cmd/daemon/flags/sources.h"

#include <charconv>
#include <cmath>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/cli/numbers.h"
#include "base/cli/password.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"

namespace strata::daemon {
namespace {

constexpr char kVariablePrefix[] = "ETCD_";
constexpr std::string_view kSeeHelp = "See 'stratad --help'.";

FlagError Usage(std::string text) { return {2, std::move(text)}; }
FlagError Refused(std::string text) { return {1, std::move(text)}; }

std::string InvalidValue(const std::string& value, const std::string& what,
                         const Status& status) {
  return Format("invalid value {} for {}: {}",
                Quoted(line::WithoutPassword(value)), what, status.message());
}

// Parses a YAML integer: Go's notations, and forms such as 8e9.
std::optional<int64_t> YamlInteger(std::string text) {
  if (const auto number = line::ParseSigned(text); number.ok()) return *number;
  std::erase(text, '_');
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, number);
  constexpr double kMax = 9.2e18;
  if (error != std::errc() || parsed != end || std::abs(number) > kMax ||
      number != std::trunc(number)) {
    return std::nullopt;
  }
  return static_cast<int64_t>(number);
}

Status SetFlag(line::Flag* flag, const std::string& what,
               const std::string& value, std::vector<std::string>* warnings) {
  flag->given = true;
  flag->has_value = flag->has_value || !value.empty();
  if (flag->kind == line::Kind::kText && value.ends_with('\r')) {
    warnings->push_back(Format(
        "the value of {} is {}: it comes from a file with Windows line endings",
        what, Quoted(line::WithoutPassword(value))));
  }
  return flag->set(flag->Normalized(value));
}

}  // namespace

std::string FromYaml(const std::string& value, const line::Flag& flag) {
  if (const auto on = text::YamlBoolean(value); on && flag.is_switch()) {
    return *on ? "true" : "false";
  }
  const bool duration = flag.kind == line::Kind::kDuration;
  const std::optional<int64_t> number = YamlInteger(value);
  if (!number || !(duration || flag.is_number())) return value;
  return std::to_string(*number) + (duration ? "ns" : "");
}

// Go's grammar: -name or --name, then =value or, except for a switch, the next
// argument. "--" ends the flags.
FlagError SetFromArguments(const std::vector<std::string>& arguments,
                           line::Flags* flags,
                           std::vector<std::string>* warnings) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--" && i + 1 == arguments.size()) break;
    const std::string& argument = arguments[i];
    const size_t dashes = argument.starts_with("--") ? 2 : 1;
    if (!argument.starts_with('-') || argument.size() == dashes) {
      return Refused(Format("'{}' is not a valid flag. {}",
                            line::WithoutPassword(argument), kSeeHelp));
    }
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(
        dashes, equals == std::string::npos ? equals : equals - dashes);
    line::Flag* const flag = flags->Find(name);
    if (flag == nullptr) {
      const std::string nearest = text::Nearest(name, flags->Names());
      return Usage(Format(
          "flag provided but not defined: -{}{}", line::WithoutPassword(name),
          nearest.empty() ? "" : Format("\nDid you mean --{}?", nearest)));
    }
    std::string value = "true";
    if (equals != std::string::npos) {
      value = argument.substr(equals + 1);
    } else if (!flag->is_switch()) {
      if (i + 1 == arguments.size()) {
        return Usage(Format("flag needs an argument: -{}", name));
      }
      value = arguments[++i];
    }
    const Status status = SetFlag(flag, "--" + name, value, warnings);
    if (!status.ok()) {
      return Usage(InvalidValue(value, Format("flag -{}", name), status));
    }
  }
  return {};
}

FlagError SetFromEnvironment(const std::map<std::string, std::string>& env,
                             line::Flags* flags,
                             std::vector<std::string>* warnings) {
  std::set<std::string> known;
  std::vector<std::string> variables;  // those to suggest
  for (line::Flag& flag : flags->all()) {
    const std::string variable = line::VariableName(kVariablePrefix, flag.name);
    known.insert(variable);
    if (!flag.hidden) variables.push_back(variable);
    const auto found = env.find(variable);
    if (found == env.end() || found->second.empty()) continue;
    if (flag.given) {
      warnings->push_back(
          Format("environment variable {} is ignored because --{} is set",
                 variable, flag.name));
      continue;
    }
    const Status status = SetFlag(&flag, variable, found->second, warnings);
    if (!status.ok()) {
      return Refused(Format(
          "{}. {}", InvalidValue(found->second, variable, status), kSeeHelp));
    }
  }
  for (const auto& [name, value] : env) {
    if (!name.starts_with(kVariablePrefix) || known.contains(name)) continue;
    warnings->push_back(Format("unrecognized environment variable {}{}", name,
                               text::DidYouMean(name, variables)));
  }
  return {};
}

FlagError SetFromConfig(const std::vector<ConfigValue>& values,
                        line::Flags* flags,
                        std::vector<std::string>* warnings) {
  for (const auto& [key, name, value, problem] : values) {
    line::Flag* const flag = flags->Find(name);
    if (flag == nullptr) {
      warnings->push_back(
          Format("ignoring unknown key {} in the configuration file{}",
                 Quoted(key), text::DidYouMean(name, flags->Names())));
      continue;
    }
    if (!problem.empty()) return Refused(Format("{} {}", Quoted(key), problem));
    if (flag->given) {
      warnings->push_back(Format(
          "the configuration file has {} more than once; using the last value",
          Quoted(key)));
    }
    const Status status = SetFlag(flag, key, FromYaml(value, *flag), warnings);
    // Templates write "" for a word that is not set.
    if (value.empty() && flag->kind == line::Kind::kOther) continue;
    if (!status.ok()) return Refused(InvalidValue(value, key, status));
  }
  return {};
}

}  // namespace strata::daemon
