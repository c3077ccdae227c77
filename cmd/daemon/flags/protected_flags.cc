#include "cmd/daemon/flags/protected_flags.h"

#include <algorithm>
#include <utility>

#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "node/auth/password.h"

namespace strata::daemon {
namespace {

// All flags of the group "Security" are protected, and those that begin thus.
constexpr std::string_view kProtectedStarts[] = {"archive-",
                                                 "standby-of",
                                                 "replication-url",
                                                 "replication-name",
                                                 "enable-grpc-gateway",
                                                 "console-writes",
                                                 "cors",
                                                 "host-whitelist",
                                                 "discovery-cacert",
                                                 "discovery-cert",
                                                 "discovery-key",
                                                 "discovery-insecure-",
                                                 "discovery-user",
                                                 "discovery-password"};

constexpr std::string_view kProtectedWords[] = {
    "cert",  "tls",     "auth",    "cipher",   "crl",      "ca-file",
    "audit", "archive", "encrypt", "security", "transport"};

bool IsProtected(const line::Flag& flag) {
  return flag.group == "Security" ||
         std::ranges::any_of(kProtectedStarts, [&](std::string_view start) {
           return flag.name.starts_with(start);
         });
}

// Whether a value sets nothing, as in a template that was not filled in.
bool IsUnset(const std::string& value) {
  return Trimmed(value).empty() || text::YamlBoolean(value) == false;
}

bool IsSameValue(const line::Flag& flag, const std::string& a,
                 const std::string& b) {
  const auto parsed_same = [&](auto parse) {
    const auto first = parse(Trimmed(a));
    const auto second = parse(Trimmed(b));
    return first.ok() && second.ok() && *first == *second;
  };
  return text::ParseList(a) == text::ParseList(b) ||
         (flag.is_switch() && parsed_same(line::ParseBool)) ||
         (flag.kind == line::Kind::kDuration &&
          parsed_same(line::ParseDuration));
}

std::string WithDashes(std::string name) {
  std::ranges::replace(name, '_', '-');
  return Lower(name);
}

// The flag that an unknown key of a TLS section stood for in an old etcd's
// sample file. Such keys are often left beside the right ones.
std::string SuccessorOf(std::string name) {
  if (name.starts_with("peer-peer-")) name.erase(0, name.find('-') + 1);
  if (name == "ca-file" || name == "peer-ca-file") {
    name.insert(name.find("ca-file"), "trusted-");
  }
  return name;
}

}  // namespace

ProtectedFlags::ProtectedFlags(line::Flags* flags) : flags_(*flags) {
  for (line::Flag& flag : flags->all()) {
    flag.set = [this, name = flag.name,
                set = std::move(flag.set)](const std::string& value) {
      values_[name] = value;
      return set(value);
    };
  }
}

bool ProtectedFlags::Conflicts(const std::string& name,
                               const std::string& value) const {
  const line::Flag& flag = *flags_.Find(name);
  const auto given = values_.find(name);
  const std::string& used =
      given == values_.end() ? flag.shown_default : given->second;
  if (name.starts_with("listen-")) {
    return Lower(value).contains("https:") && !Lower(used).contains("https:");
  }
  // A cost that is no higher than the default adds no protection.
  if (name == "bcrypt-cost") {
    const auto cost = line::ParseUnsigned(Trimmed(value));
    if (cost.ok() && *cost <= node::kDefaultBcryptCost) return false;
  }
  return IsProtected(flag) && !Trimmed(value).empty() &&
         !IsSameValue(flag, flag.Normalized(value), used);
}

// Other programs set variables such as ETCD_PORT and ETCD_CERT, so only a close
// match counts.
std::string ProtectedFlags::Misspelled(const std::string& name) const {
  const auto edits = [&](const line::Flag& flag) {
    return text::Edits(name, flag.name);
  };
  const line::Flag& nearest =
      *std::ranges::min_element(flags_.all(), {}, edits);
  const bool is_close = edits(nearest) <= (name.size() < 8 ? 1U : 2U);
  return is_close && IsProtected(nearest) && !nearest.has_value ? nearest.name
                                                                : "";
}

Status ProtectedFlags::CheckArguments(const ProtectedFlags& ignored) const {
  for (const auto& [name, value] : ignored.values_) {
    if (!Conflicts(name, value)) continue;
    return InvalidArgumentError(
        Format("--{} would be ignored, because the configuration file replaces "
               "all flags; move it into the file, or remove it",
               name));
  }
  return Status::Ok();
}

Status ProtectedFlags::CheckVariables(
    const std::map<std::string, std::string>& env, bool from_file) const {
  constexpr std::string_view kStart = "ETCD_";
  for (const auto& [variable, value] : env) {
    if (!variable.starts_with(kStart)) continue;
    const std::string name = WithDashes(variable.substr(kStart.size()));
    if (flags_.Find(name) == nullptr) {
      const std::string meant = IsUnset(value) ? "" : Misspelled(name);
      if (meant.empty()) continue;
      return InvalidArgumentError(Format(
          "unrecognized environment variable {}; rename it to {}, or unset it",
          variable, line::VariableName(std::string(kStart), meant)));
    }
    if (!Conflicts(name, value)) continue;
    return InvalidArgumentError(Format(
        "environment variable {} would be ignored, because {}", variable,
        from_file
            ? "the configuration file replaces all variables; move it "
              "into the file, or unset it"
            : Format("--{} has another value; remove one of them", name)));
  }
  return Status::Ok();
}

Status ProtectedFlags::CheckFile(const std::vector<ConfigValue>& values) const {
  for (const ConfigValue& each : values) {
    if (const line::Flag* const flag = flags_.Find(each.flag)) {
      const auto sets_it = [&](const ConfigValue& other) {
        return other.flag == each.flag;
      };
      if (std::ranges::count_if(values, sets_it) == 1 ||
          !Conflicts(each.flag, FromYaml(each.value, *flag))) {
        continue;
      }
      return InvalidArgumentError(Format(
          "{} is set again with another value; remove one", Quoted(each.key)));
    }
    const line::Flag* const successor = flags_.Find(SuccessorOf(each.flag));
    if ((each.problem.empty() && IsUnset(each.value)) ||
        (successor != nullptr && successor->has_value)) {
      continue;
    }
    if (LooksProtected(each.key) ||
        !Misspelled(WithDashes(each.flag)).empty()) {
      return InvalidArgumentError(
          Format("the key {} is unknown, so its protection would be missing; "
                 "correct or remove it{}",
                 Quoted(each.key),
                 text::DidYouMean(SuccessorOf(each.flag), flags_.Names())));
    }
  }
  return Status::Ok();
}

bool LooksProtected(std::string_view text) {
  const std::string lower = WithDashes(std::string(text));
  return std::ranges::any_of(kProtectedWords, [&](std::string_view word) {
    return lower.contains(word);
  });
}

}  // namespace strata::daemon
