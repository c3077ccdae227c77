#include "node/auth/simple_tokens.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "base/bytes.h"
#include "base/numbers.h"

namespace strata::node {
namespace {

constexpr std::string_view kLetters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr size_t kSecretLetters = 16;

struct Parts {
  std::string_view secret;
  uint64_t number = 0;
};

std::optional<Parts> Split(std::string_view token) {
  const size_t dot = token.find('.');
  if (dot == std::string_view::npos || dot == 0) return std::nullopt;
  const auto number = ParseInteger<uint64_t>(token.substr(dot + 1));
  if (!number) return std::nullopt;
  return Parts{.secret = token.substr(0, dot), .number = *number};
}

// A login's secret is LETTERS, LETTERS.DATE or .HASH.NONCE.DATE. No token
// begins with a dot, so a hash never passes for one, not even in an earlier
// release.
bool IsHashed(std::string_view secret) { return secret.starts_with('.'); }

// LETTERS or .HASH
std::string_view FirstPart(std::string_view secret) {
  return secret.substr(0, secret.find('.', 1));
}

std::string Sha256Of(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

std::string HashOf(std::string_view letters) {
  return "." + ToHex(Sha256Of(letters));
}

}  // namespace

void SimpleTokens::DateLogins() { dating_since_ = UnixTime(); }

std::chrono::seconds SimpleTokens::UnixTime() const {
  return std::chrono::floor<std::chrono::seconds>(
      std::chrono::nanoseconds(clock_->WallNow()));
}

// A later login counts as new, so that clocks that differ do no lasting harm.
Duration SimpleTokens::AgeOf(std::string_view secret) const {
  if (IsHashed(secret)) {
    secret.remove_prefix(std::min(FirstPart(secret).size() + 1, secret.size()));
  }
  const auto parts = Split(secret);
  if (!dating_since_ || !parts ||
      parts->number >= static_cast<uint64_t>(dating_since_->count())) {
    return Duration::zero();
  }
  return std::max(UnixTime(), *dating_since_) -
         std::chrono::seconds(parts->number);
}

std::optional<Caller> SimpleTokens::Find(std::string_view token,
                                         uint64_t revision) {
  const auto parts = Split(token);
  if (!parts) return std::nullopt;
  const MutexLock lock(&mutex_);
  DropOld(kMaxTokens);
  auto found = by_secret_.find(parts->secret);
  if (found == by_secret_.end()) found = by_secret_.find(HashOf(parts->secret));
  if (found == by_secret_.end()) return std::nullopt;
  // Replayed logins may be out of order, so DropOld can miss one.
  const Time now = clock_->Now();
  if (now - found->second->used > ttl_) return std::nullopt;
  found->second->used = now;
  tokens_.splice(tokens_.begin(), tokens_, found->second);
  return Caller{.user = found->second->user, .revision = revision};
}

bool SimpleTokens::IsAhead(std::string_view token, LogIndex applied) const {
  const auto parts = Split(token);
  if (!parts) return false;
  return level_.TokensNameTheirEntry() ? parts->number > applied.value()
                                       : parts->number >= applied.value();
}

// Uses rejection sampling, so that all letters are equally likely.
std::string SimpleTokens::RandomLetters() {
  constexpr size_t kFairBytes = 256 / kLetters.size() * kLetters.size();
  std::string secret;
  while (secret.size() < kSecretLetters) {
    std::array<char, 2 * kSecretLetters> bytes;
    secrets_(bytes);
    for (const char byte : bytes) {
      const auto value = static_cast<unsigned char>(byte);
      if (value >= kFairBytes || secret.size() == kSecretLetters) continue;
      secret += kLetters[value % kLetters.size()];
    }
  }
  return secret;
}

std::string SimpleTokens::LettersFor(std::string_view nonce) {
  const MutexLock lock(&mutex_);
  if (key_.empty()) key_ = RandomLetters() + RandomLetters();
  const std::string digest = Sha256Of(key_ + std::string(nonce));
  std::string letters;
  for (size_t i = 0; i < kSecretLetters; ++i) {
    const size_t high = static_cast<unsigned char>(digest[2 * i]);
    const size_t low = static_cast<unsigned char>(digest[2 * i + 1]);
    letters += kLetters[(high * 256 + low) % kLetters.size()];
  }
  return letters;
}

std::string SimpleTokens::NewSecret() {
  std::string secret = RandomLetters();
  if (hashes_) secret = HashOf(LettersFor(secret)) + "." + secret;
  if (dating_since_) secret += "." + std::to_string(UnixTime().count());
  return secret;
}

void SimpleTokens::Add(std::string_view secret, const std::string& user) {
  const Duration age = AgeOf(secret);
  if (age > ttl_) return;
  secret = FirstPart(secret);
  const MutexLock lock(&mutex_);
  DropOld(kMaxTokens - 1);
  if (by_secret_.contains(secret)) return;
  tokens_.push_front({std::string(secret), user, clock_->Now() - age});
  by_secret_.emplace(tokens_.front().secret, tokens_.begin());
}

StatusOr<std::string> SimpleTokens::Issue(std::string_view secret,
                                          LogIndex entry, const Caller&) {
  const LogIndex named = level_.TokensNameTheirEntry() ? entry : entry - 1;
  std::string letters(FirstPart(secret));
  if (IsHashed(secret))
    letters = LettersFor(FirstPart(secret.substr(letters.size() + 1)));
  return letters + "." + std::to_string(named.value());
}

void SimpleTokens::Forget(std::string_view user) {
  const MutexLock lock(&mutex_);
  for (auto token = tokens_.begin(); token != tokens_.end();) {
    const auto next = std::next(token);
    if (token->user == user) {
      by_secret_.erase(token->secret);
      tokens_.erase(token);
    }
    token = next;
  }
}

void SimpleTokens::ForgetAll() {
  const MutexLock lock(&mutex_);
  by_secret_.clear();
  tokens_.clear();
}

void SimpleTokens::DropOld(size_t keep) {
  const Time now = clock_->Now();
  while (!tokens_.empty() &&
         (tokens_.size() > keep || now - tokens_.back().used > ttl_)) {
    by_secret_.erase(tokens_.back().secret);
    tokens_.pop_back();
  }
}

}  // namespace strata::node
