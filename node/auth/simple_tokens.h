#pragma once

#include <atomic>
#include <chrono>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "node/auth/logins.h"
#include "node/auth/tokens.h"
#include "strata/level.h"

namespace strata::node {

// etcd's simple tokens: sixteen random letters, a dot, and a number that
// identifies the login's log entry. Each member keeps a token in memory for as
// long as it is used there.
class SimpleTokens final : public Tokens {
 public:
  // A token expires when it is unused for `ttl`. `clock` outlives this object.
  SimpleTokens(Level level, Duration ttl, const Loop* clock,
               SecretSource secrets)
      : level_(level), ttl_(ttl), clock_(clock), secrets_(std::move(secrets)) {}

  // For a log that an instance may replay days later, which would revive the
  // expired tokens. New secrets then end in a dot and the Unix time, which is
  // no part of the token, and a login from before this call keeps only the rest
  // of its time. Call before any other method.
  void DateLogins();
  // For a log that others can read. While on, NewSecret returns only a hash,
  // and the means for this object to restore the token in Issue. etcd
  // knows no token for such a login.
  void HashLogins(bool on) { hashes_ = on; }

  std::optional<Caller> Find(std::string_view token,
                             uint64_t revision) override;
  bool IsAhead(std::string_view token, LogIndex applied) const override;
  std::string NewSecret() override;
  void Add(std::string_view secret, const std::string& user) override;
  StatusOr<std::string> Issue(std::string_view secret, LogIndex entry,
                              const Caller& caller) override;
  void Forget(std::string_view user) override;
  void ForgetAll() override;

 private:
  // Beyond this, the least recently used token is evicted.
  static constexpr size_t kMaxTokens = 200'000;

  struct Token {
    std::string secret;
    std::string user;
    Time used = {};
  };

  std::string RandomLetters();
  // The letters of the token for a hashed login.
  std::string LettersFor(std::string_view nonce);
  std::chrono::seconds UnixTime() const;
  // How long ago a login from before DateLogins was; 0 for any other.
  Duration AgeOf(std::string_view secret) const;
  // Drops those whose time is over, and the oldest of more than `keep`.
  void DropOld(size_t keep) REQUIRES(mutex_);

  const Level level_;
  const Duration ttl_;
  const Loop* const clock_;
  const SecretSource secrets_;
  std::optional<std::chrono::seconds> dating_since_;
  std::atomic<bool> hashes_ = false;

  Mutex mutex_;
  std::string key_ GUARDED_BY(mutex_);  // of LettersFor; empty until then
  std::list<Token> tokens_ GUARDED_BY(mutex_);  // most recently used first
  // By secret, or by its hash; the keys point into the list.
  std::unordered_map<std::string_view, std::list<Token>::iterator> by_secret_
      GUARDED_BY(mutex_);
};

}  // namespace strata::node
