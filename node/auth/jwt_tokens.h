#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/posix/timed_reader.h"
#include "node/auth/jwt_key.h"
#include "node/auth/tokens.h"
#include "node/common/options.h"

namespace strata::node {

// JSON Web Tokens, which any holder of the key can verify without shared state.
// A token names the user and the auth revision, so users must log in again
// after each change of users or roles. It has a fixed lifetime. Key files are
// reloaded when they change.
class JwtTokens final : public Tokens {
 public:
  // The error names the file or the option that is wrong.
  static StatusOr<std::unique_ptr<Tokens>> New(const JwtOptions& options,
                                               Env* env, const Loop* clock,
                                               Logger* logger);

  std::optional<Caller> Find(std::string_view token,
                             uint64_t revision) override;
  bool IsAhead(std::string_view, LogIndex) const override { return false; }
  std::string NewSecret() override { return ""; }
  void Add(std::string_view, const std::string&) override {}
  StatusOr<std::string> Issue(std::string_view secret, LogIndex entry,
                              const Caller& caller) override;
  // A signed token is valid until it expires; its revision marks it as stale.
  void Forget(std::string_view) override {}
  void ForgetAll() override {}

 private:
  // Verified tokens are cached, because checking a signature is slow.
  static constexpr size_t kMaxSeen = 10'000;

  struct Seen {
    Caller caller;
    int64_t expires = 0;  // seconds since 1970; 0: never
  };

  JwtTokens(JwtOptions options, Env* env, const Loop* clock, Logger* logger);

  int64_t WallSeconds() const;
  StatusOr<std::shared_ptr<const JwtKey>> KeyOf(
      const StatusOr<TimedReader::Contents>& files);
  // Returns the key from the files, or the previous one while they are invalid
  // or their file system hangs.
  std::shared_ptr<const JwtKey> Key();
  std::optional<Seen> Parse(std::string_view token, const JwtKey& key) const;

  const JwtOptions options_;
  const Loop* const clock_;
  Logger* const logger_;
  TimedReader files_;  // the public key, and the private one

  Mutex mutex_;
  std::shared_ptr<const JwtKey> key_ GUARDED_BY(mutex_);
  std::string texts_ GUARDED_BY(mutex_);  // of the files, when last read
  Time look_at_ GUARDED_BY(mutex_) = {};  // the next check of the files
  std::unordered_map<std::string, Seen> seen_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
