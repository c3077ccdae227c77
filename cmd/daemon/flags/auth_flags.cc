#include "cmd/daemon/flags/auth_flags.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/strings.h"
#include "base/text.h"
#include "cmd/daemon/flags/values.h"
#include "server/auth/password.h"

namespace strata::daemon {
namespace {

using Options = std::map<std::string, std::string>;

// "NAME=VALUE" of each part after the first.
StatusOr<Options> SplitOptions(const std::vector<std::string>& parts) {
  Options options;
  for (size_t i = 1; i < parts.size(); ++i) {
    const size_t equals = parts[i].find('=');
    if (equals == std::string::npos) {
      return InvalidArgumentError("each option must be NAME=VALUE, not " +
                                  Quoted(parts[i]));
    }
    const std::string name = Trimmed(parts[i].substr(0, equals));
    if (!options.emplace(name, Trimmed(parts[i].substr(equals + 1))).second) {
      return InvalidArgumentError(name + " is given twice");
    }
  }
  return options;
}

StatusOr<server::JwtOptions> ParseJwt(Options options,
                                      std::vector<std::string>* warnings) {
  server::JwtOptions jwt;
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
  for (const auto& [name, value] : options) {
    warnings->push_back("--auth-token: " + name +
                        " is not a jwt option and is ignored");
  }
  return jwt;
}

Status ParseToken(const std::string& value, server::AuthOptions* auth,
                  std::vector<std::string>* warnings) {
  const std::vector<std::string> parts = text::ParseList(value);
  const std::string kind = parts.empty() ? "simple" : Lower(parts.front());
  auth->jwt.reset();
  if (kind == "simple") return Status::Ok();
  if (kind != "jwt") {
    return InvalidArgumentError("expected simple or jwt,..., not " +
                                Quoted(kind));
  }
  ASSIGN_OR_RETURN(Options options, SplitOptions(parts));
  ASSIGN_OR_RETURN(auth->jwt, ParseJwt(std::move(options), warnings));
  return Status::Ok();
}

// As in etcd, 0 selects the default.
StatusOr<std::chrono::seconds> ParseTokenTtl(const std::string& value) {
  ASSIGN_OR_RETURN(const uint64_t seconds, line::ParseUnsigned(value));
  constexpr uint64_t kMaxSeconds = 4'000'000'000;
  return std::chrono::seconds(seconds == 0 ? 300
                                           : std::min(seconds, kMaxSeconds));
}

// As in etcd, a cost out of range selects the default.
Status ParseCost(const std::string& value, int* cost,
                 std::vector<std::string>* warnings) {
  ASSIGN_OR_RETURN(const uint64_t number, line::ParseUnsigned(value));
  const bool valid =
      number >= server::kMinBcryptCost && number <= server::kMaxBcryptCost;
  *cost = valid ? static_cast<int>(number) : server::kDefaultBcryptCost;
  if (!valid) {
    warnings->push_back("--bcrypt-cost=" + value +
                        " is not between 4 and 31; using 10");
  }
  return Status::Ok();
}

}  // namespace

void AddAuthFlags(server::AuthOptions* auth, std::vector<std::string>* warnings,
                  line::Flags* flags) {
  flags->AddCustom("auth-token", "simple",
                   "Type of auth token: simple, or "
                   "jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m.",
                   [=](const std::string& value) {
                     return ParseToken(value, auth, warnings);
                   });
  flags->AddCustom(
      "auth-token-ttl", "300", "Seconds until an unused simple token expires.",
      line::Store(&auth->token_ttl, ParseTokenTtl), line::Kind::kNumber);
  flags->Add("auth-allow-anonymous-member-list",
             &auth->allow_anonymous_member_list,
             "Strata only: let clients list the members without a login, as "
             "older etcd releases do. Patroni 3.0 needs this.");
  const auto set_cost = [=](const std::string& value) {
    return ParseCost(value, &auth->bcrypt_cost, warnings);
  };
  flags->AddCustom("bcrypt-cost", std::to_string(server::kDefaultBcryptCost),
                   "Cost of hashing a password; each step doubles the time.",
                   set_cost, line::Kind::kNumber);
}

}  // namespace strata::daemon
