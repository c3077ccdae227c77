#include "cmd/daemon/flags/auth_flags.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/daemon/flags/values.h"
#include "node/auth/password.h"

namespace strata::daemon {
namespace {

using Options = std::map<std::string, std::string>;

// "NAME=VALUE" of each part after the first.
StatusOr<Options> SplitOptions(const std::vector<std::string>& parts) {
  Options options;
  for (size_t i = 1; i < parts.size(); ++i) {
    const size_t equals = parts[i].find('=');
    if (equals == std::string::npos) {
      return InvalidArgumentError(
          Format("each option must be NAME=VALUE, not {}", Quoted(parts[i])));
    }
    const std::string name = Trimmed(parts[i].substr(0, equals));
    if (!options.emplace(name, Trimmed(parts[i].substr(equals + 1))).second) {
      return InvalidArgumentError(Format("{} is given twice", name));
    }
  }
  return options;
}

StatusOr<node::JwtOptions> ParseJwt(Options options) {
  node::JwtOptions jwt;
  const auto take = [&options](const char* name) {
    const auto node = options.extract(name);
    return node.empty() ? std::string() : node.mapped();
  };
  jwt.method = take("sign-method");
  if (jwt.method.empty()) {
    return InvalidArgumentError("jwt needs sign-method=METHOD, such as RS256");
  }
  jwt.public_key_file = take("pub-key");
  jwt.private_key_file = take("priv-key");
  if (const std::string ttl = take("ttl"); !ttl.empty()) {
    const auto parsed = line::ParseDuration(ttl);
    if (!parsed.ok()) return parsed.status().WithContext("ttl");
    jwt.ttl = *parsed;
  }
  if (options.empty()) return jwt;
  return InvalidArgumentError(
      Format("{} is not an option of jwt, which has sign-method, pub-key, "
             "priv-key and ttl",
             Quoted(options.begin()->first)));
}

Status ParseToken(const std::string& value, node::AuthOptions* auth) {
  const std::vector<std::string> parts = text::ParseList(value);
  const std::string kind = parts.empty() ? "simple" : Lower(parts.front());
  auth->jwt.reset();
  if (kind == "simple") return Status::Ok();
  if (kind != "jwt") {
    return InvalidArgumentError(
        Format("expected simple or jwt,..., not {}", Quoted(kind)));
  }
  ASSIGN_OR_RETURN(Options options, SplitOptions(parts));
  ASSIGN_OR_RETURN(auth->jwt, ParseJwt(std::move(options)));
  return Status::Ok();
}

// As in etcd, 0 selects the default.
StatusOr<std::chrono::seconds> ParseTokenTtl(const std::string& value) {
  ASSIGN_OR_RETURN(const uint64_t seconds, line::ParseUnsigned(value));
  constexpr uint64_t kMaxSeconds = 4'000'000'000;
  return std::chrono::seconds(seconds == 0 ? 300
                                           : std::min(seconds, kMaxSeconds));
}

// As in etcd, 0 selects the default.
StatusOr<int> ParseCost(const std::string& value) {
  ASSIGN_OR_RETURN(const uint64_t cost, line::ParseUnsigned(value));
  if (cost == 0) return node::kDefaultBcryptCost;
  if (cost < node::kMinBcryptCost || cost > node::kMaxBcryptCost) {
    return InvalidArgumentError("must be from 4 to 31");
  }
  return static_cast<int>(cost);
}

}  // namespace

void AddAuthFlags(node::AuthOptions* auth, line::Flags* flags) {
  flags->AddCustom(
      "auth-token", "simple",
      "Type of auth token: simple, or "
      "jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m.",
      [=](const std::string& value) { return ParseToken(value, auth); });
  flags->AddCustom(
      "auth-token-ttl", "300", "Seconds until an unused simple token expires.",
      line::Store(&auth->token_ttl, ParseTokenTtl), line::Kind::kNumber);
  flags->Add("auth-allow-anonymous-member-list",
             &auth->allow_anonymous_member_list,
             "Strata only: let clients list the members without a login, as "
             "older etcd releases do. Patroni 3.0 needs this.");
  flags->AddCustom("bcrypt-cost", std::to_string(node::kDefaultBcryptCost),
                   "Cost of hashing a password; each step doubles the time.",
                   line::Store(&auth->bcrypt_cost, ParseCost),
                   line::Kind::kNumber);
}

}  // namespace strata::daemon
