#include "node/auth/jwt_tokens.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/json/json.h"

namespace strata::node {
namespace {

using Json = nlohmann::json;

constexpr uint64_t kMaxKeyBytes = 1 << 20;
// Limits a token's header, because it is parsed before the signature is
// checked, and parsing takes up to 60 times its size in memory. The limit
// leaves space for a chain of certificates.
constexpr size_t kMaxJwtHeaderBytes = 32 << 10;
constexpr Duration kLookInterval = std::chrono::seconds(1);
constexpr Duration kKeyFilesTimeout = std::chrono::milliseconds(500);

StatusOr<std::string> ReadKeyFile(Env* env, const std::string& path) {
  return ReadFile(env, path, kMaxKeyBytes);
}

// Decodes a token's header or payload; null if it is not a JSON object.
Json ReadPart(std::string_view text) {
  const StatusOr<std::string> bytes = DecodeBase64Url(text);
  if (!bytes.ok()) return nullptr;
  Json part = JsonFromText(*bytes);
  if (!part.is_object()) return nullptr;
  return part;  // not a copy, which would recurse as deep as the client nests
}

// Reads a time claim, in seconds since 1970; `missing` if it is absent.
std::optional<double> ReadTime(const Json& claims, const char* name,
                               double missing) {
  const auto found = claims.find(name);
  if (found == claims.end() || found->is_null()) return missing;
  if (!found->is_number()) return std::nullopt;
  return found->get<double>();
}

}  // namespace

JwtTokens::JwtTokens(JwtOptions options, Env* env, const Loop* clock,
                     Logger* logger)
    : options_(std::move(options)),
      clock_(clock),
      logger_(logger),
      files_(env, {options_.public_key_file, options_.private_key_file},
             ReadKeyFile) {}

StatusOr<std::unique_ptr<Tokens>> JwtTokens::New(const JwtOptions& options,
                                                 Env* env, const Loop* clock,
                                                 Logger* logger) {
  std::unique_ptr<JwtTokens> tokens(new JwtTokens(options, env, clock, logger));
  ASSIGN_OR_RETURN(std::shared_ptr<const JwtKey> key,
                   tokens->KeyOf(tokens->files_.ReadAndWait()));
  const MutexLock lock(&tokens->mutex_);
  tokens->key_ = std::move(key);
  return std::unique_ptr<Tokens>(std::move(tokens));
}

StatusOr<std::shared_ptr<const JwtKey>> JwtTokens::KeyOf(
    const StatusOr<TimedReader::Contents>& files) {
  RETURN_IF_ERROR(files.status());
  const std::string& shared = files->front();
  const std::string& secret = files->back();
  const std::string texts = shared + '\0' + secret;
  {
    const MutexLock lock(&mutex_);
    if (key_ != nullptr && texts == texts_) return key_;
    texts_ = texts;
  }
  if (options_.method.starts_with("HS") &&
      (secret.ends_with("\r\n") || secret.starts_with("\xef\xbb\xbf") ||
       secret.starts_with("\xff\xfe") || secret.starts_with("\xfe\xff"))) {
    logger_->Warn(
        "the JWT secret has a Windows line ending or a byte order mark; as in "
        "etcd, these bytes are part of the secret, so all members need the "
        "same file",
        {{"file", options_.private_key_file}});
  }
  ASSIGN_OR_RETURN(std::unique_ptr<const JwtKey> key,
                   JwtKey::New(options_.method, shared, secret));
  return std::shared_ptr<const JwtKey>(std::move(key));
}

std::shared_ptr<const JwtKey> JwtTokens::Key() {
  const Time now = clock_->Now();
  std::shared_ptr<const JwtKey> key;
  {
    const MutexLock lock(&mutex_);
    if (now < look_at_) return key_;
    look_at_ = now + kLookInterval;
    key = key_;
  }
  auto read = KeyOf(files_.Read(kKeyFilesTimeout));
  if (!read.ok()) {
    logger_->Warn(
        "cannot load the --auth-token key files; keeping the previous keys",
        {{"error", read.status()}});
    return key;
  }
  if (*read == key) return key;
  logger_->Info("reloaded the --auth-token key files");
  const MutexLock lock(&mutex_);
  key_ = *read;
  seen_.clear();
  return key_;
}

int64_t JwtTokens::WallSeconds() const {
  return std::chrono::duration_cast<std::chrono::seconds>(
             std::chrono::nanoseconds(clock_->WallNow()))
      .count();
}

std::optional<Caller> JwtTokens::Find(std::string_view token, uint64_t) {
  const std::shared_ptr<const JwtKey> key = Key();
  const int64_t now = WallSeconds();
  const std::string text(token);
  {
    const MutexLock lock(&mutex_);
    const auto found = seen_.find(text);
    if (found != seen_.end()) {
      const Seen& seen = found->second;
      if (seen.expires != 0 && now >= seen.expires) return std::nullopt;
      return seen.caller;
    }
  }
  const std::optional<Seen> seen = Parse(token, *key);
  if (!seen) return std::nullopt;
  const MutexLock lock(&mutex_);
  if (key_ != key) return seen->caller;
  if (seen_.size() >= kMaxSeen) seen_.clear();
  seen_[text] = *seen;
  return seen->caller;
}

std::optional<JwtTokens::Seen> JwtTokens::Parse(std::string_view token,
                                                const JwtKey& key) const {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  if (first == std::string_view::npos || first == last ||
      token.find('.', first + 1) != last) {
    return std::nullopt;
  }
  if (first > kMaxJwtHeaderBytes) return std::nullopt;
  const Json head = ReadPart(token.substr(0, first));
  // Require the configured algorithm: a token must not choose how it is
  // verified.
  const auto method = head.find("alg");
  if (method == head.end() || *method != key.method()) return std::nullopt;
  const StatusOr<std::string> signature =
      DecodeBase64Url(token.substr(last + 1));
  if (!signature.ok() || !key.Verify(token.substr(0, last), *signature)) {
    return std::nullopt;
  }
  const Json claims = ReadPart(token.substr(first + 1, last - first - 1));
  if (!claims.is_object()) return std::nullopt;
  const auto user = claims.find("username");
  const auto revision = claims.find("revision");
  const std::optional<double> expires = ReadTime(claims, "exp", 0);
  const std::optional<double> begins = ReadTime(claims, "nbf", 0);
  const auto now = static_cast<double>(WallSeconds());
  if (user == claims.end() || !user->is_string() || revision == claims.end() ||
      !revision->is_number() || !expires || !begins || now < *begins ||
      (*expires != 0 && now >= *expires)) {
    return std::nullopt;
  }
  const double at = revision->get<double>();
  if (!(at >= 0 && at < 9e18)) return std::nullopt;
  return Seen{
      .caller = {.user = user->get<std::string>(),
                 .revision = static_cast<uint64_t>(at)},
      .expires = static_cast<int64_t>(std::min(std::ceil(*expires), 9e18))};
}

StatusOr<std::string> JwtTokens::Issue(std::string_view, LogIndex,
                                       const Caller& caller) {
  const std::shared_ptr<const JwtKey> key = Key();
  if (!key->may_sign()) {
    return Status(Code::kUnknown,
                  "auth: token signing attempted with verify-only key");
  }
  const int64_t expires =
      WallSeconds() +
      std::chrono::duration_cast<std::chrono::seconds>(options_.ttl).count();
  const std::string head =
      DumpJson(Json({{"alg", key->method()}, {"typ", "JWT"}}));
  const std::string claims = DumpJson(Json({{"exp", expires},
                                            {"revision", caller.revision},
                                            {"username", caller.user}}));
  const std::string text =
      EncodeBase64Url(head) + "." + EncodeBase64Url(claims);
  ASSIGN_OR_RETURN(const std::string signature, key->Sign(text));
  return text + "." + EncodeBase64Url(signature);
}

}  // namespace strata::node
