#include "cmd/daemon/flags/flag_set.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <optional>
#include <set>
#include <utility>

#include "cmd/daemon/flags/values.h"
#include "cmd/text/strings.h"

namespace strata {
namespace {

constexpr std::string_view kVariablePrefix = "ETCD_";
constexpr std::string_view kSeeHelp = "See 'stratad --help'.";

FlagError Usage(std::string text) { return {2, std::move(text)}; }
FlagError Refused(std::string text) { return {1, std::move(text)}; }

std::string InvalidValue(const std::string& value, const std::string& what,
                         const Status& status) {
  return "invalid value " + Quoted(value) + " for " + what + ": " +
         status.message();
}

std::string DidYouMean(const std::string& nearest) {
  return nearest.empty() ? "" : "; did you mean " + nearest + "?";
}

// Parses a YAML integer: Go's notations, and forms such as 8e9.
std::optional<int64_t> YamlInteger(std::string text) {
  if (const auto number = ParseSigned(text); number.ok()) return *number;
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

// Converts a YAML value to its command-line form.
std::string FromYaml(const std::string& value, FlagKind kind) {
  if (const auto on = YamlBoolean(value); on && kind == FlagKind::kSwitch) {
    return *on ? "true" : "false";
  }
  if (kind != FlagKind::kNumber && kind != FlagKind::kDuration) return value;
  const std::optional<int64_t> number = YamlInteger(value);
  if (!number) return value;
  return std::to_string(*number) + (kind == FlagKind::kDuration ? "ns" : "");
}

}  // namespace

std::string VariableName(std::string_view flag) {
  std::string name(kVariablePrefix);
  for (char c : flag) {
    name +=
        c == '-'
            ? '_'
            : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return name;
}

void FlagSet::Group(std::string title) {
  sections_.push_back({std::move(title), {}});
}

void FlagSet::Add(Flag flag) {
  sections_.back().flags.push_back(std::move(flag));
}

Status FlagSet::Set(Flag* flag, const std::string& what,
                    const std::string& value) {
  flag->given = true;
  flag->has_value = flag->has_value || !value.empty();
  if (flag->kind != FlagKind::kText) return flag->set(Trimmed(value));
  if (value.ends_with('\r')) {
    warnings_->push_back("the value of " + what + " is " + Quoted(value) +
                         ": it is from a file with Windows line ends");
  }
  return flag->set(value);
}

// Go's grammar: -name or --name, then =value or, except for a switch, the next
// argument. "--" ends the flags.
FlagError FlagSet::ParseArguments(const std::vector<std::string>& arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--" && i + 1 == arguments.size()) break;
    const std::string& argument = arguments[i];
    const size_t dashes = argument.starts_with("--") ? 2 : 1;
    if (!argument.starts_with('-') || argument.size() == dashes) {
      return Refused("'" + argument + "' is not a valid flag. " +
                     std::string(kSeeHelp));
    }
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(
        dashes, equals == std::string::npos ? equals : equals - dashes);
    Flag* const flag = Find(name);
    if (flag == nullptr) return Unknown(name);
    std::string value = "true";
    if (equals != std::string::npos) {
      value = argument.substr(equals + 1);
    } else if (flag->kind != FlagKind::kSwitch) {
      if (i + 1 == arguments.size()) {
        return Usage("flag needs an argument: -" + name);
      }
      value = arguments[++i];
    }
    if (Status status = Set(flag, "--" + name, value); !status.ok()) {
      return Usage(InvalidValue(value, "flag -" + name, status));
    }
  }
  return {};
}

FlagError FlagSet::Unknown(const std::string& name) const {
  const std::string nearest = Nearest(name, Names());
  return Usage("flag provided but not defined: -" + name +
               (nearest.empty() ? "" : "\nDid you mean --" + nearest + "?"));
}

FlagError FlagSet::ParseEnvironment(
    const std::map<std::string, std::string>& env) {
  std::set<std::string> known;
  for (Section& section : sections_) {
    for (Flag& flag : section.flags) {
      const std::string variable = VariableName(flag.name);
      known.insert(variable);
      const auto found = env.find(variable);
      if (found == env.end() || found->second.empty()) continue;
      if (flag.given) {
        warnings_->push_back("environment variable " + variable +
                             " does nothing: --" + flag.name + " is given");
        continue;
      }
      const Status status = Set(&flag, variable, found->second);
      if (!status.ok()) {
        return Refused(InvalidValue(found->second, variable, status) + ". " +
                       std::string(kSeeHelp));
      }
    }
  }
  std::vector<std::string> variables = Names();
  std::ranges::transform(variables, variables.begin(), VariableName);
  for (const auto& [name, value] : env) {
    if (!name.starts_with(kVariablePrefix) || known.contains(name)) continue;
    warnings_->push_back("unrecognized environment variable " + name +
                         DidYouMean(Nearest(name, variables)));
  }
  return {};
}

FlagError FlagSet::ParseConfig(const std::vector<ConfigValue>& values) {
  for (const auto& [key, name, value, problem] : values) {
    Flag* const flag = Find(name);
    if (flag == nullptr) {
      warnings_->push_back("the configuration file's key " + Quoted(key) +
                           " is unknown and does nothing" +
                           DidYouMean(Nearest(name, Names())));
      continue;
    }
    if (!problem.empty()) return Refused(Quoted(key) + " " + problem);
    if (flag->given) {
      warnings_->push_back("the configuration file has " + Quoted(key) +
                           " more than once; the last one counts");
    }
    const Status status = Set(flag, key, FromYaml(value, flag->kind));
    if (!status.ok()) return Refused(InvalidValue(value, key, status));
  }
  return {};
}

bool FlagSet::Given(std::string_view name) const {
  const Flag* const flag = Find(name);
  return flag != nullptr && flag->given;
}

bool FlagSet::HasValue(std::string_view name) const {
  const Flag* const flag = Find(name);
  return flag != nullptr && flag->has_value;
}

const Flag* FlagSet::Find(std::string_view name) const {
  return const_cast<FlagSet*>(this)->Find(name);
}

Flag* FlagSet::Find(std::string_view name) {
  for (Section& section : sections_) {
    for (Flag& flag : section.flags) {
      if (flag.name == name) return &flag;
    }
  }
  return nullptr;
}

std::vector<std::string> FlagSet::Names() const {
  std::vector<std::string> names;
  for (const Section& section : sections_) {
    for (const Flag& flag : section.flags) {
      if (!flag.hidden) names.push_back(flag.name);
    }
  }
  return names;
}

std::string FlagSet::Help() const {
  std::string text;
  for (const Section& section : sections_) {
    text += "\n" + section.title + ":\n";
    for (const Flag& flag : section.flags) {
      if (flag.hidden) continue;
      text += "  --" + flag.name + " '" + flag.shown_default + "'\n    " +
              flag.help + "\n";
    }
  }
  return text;
}

}  // namespace strata
