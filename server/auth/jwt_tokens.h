#ifndef STRATA_SERVER_AUTH_JWT_TOKENS_H_
#define STRATA_SERVER_AUTH_JWT_TOKENS_H_

#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "server/auth/jwt_key.h"
#include "server/auth/tokens.h"
#include "server/options.h"

namespace strata::server {

// JSON Web Tokens: whoever has the key knows them, without having been told.
// They name the user and auth's revision, so a user has to log in again after
// each change of users or roles; and they last for a fixed time. Key files are
// read again when they have changed.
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
  // What has been signed stays so until its time is over; its revision says
  // that it is old.
  void Forget(std::string_view) override {}
  void ForgetAll() override {}

 private:
  // What is found in a token is kept, as a signature takes long to check.
  static constexpr size_t kMaxSeen = 10'000;

  struct Seen {
    Caller caller;
    int64_t expires = 0;  // seconds since 1970; 0: never
  };

  JwtTokens(JwtOptions options, Env* env, const Loop* clock, Logger* logger)
      : options_(std::move(options)),
        env_(env),
        clock_(clock),
        logger_(logger) {}

  int64_t WallSeconds() const;
  StatusOr<std::shared_ptr<const JwtKey>> ReadKey();
  // As the files are; those of before, while new ones are of no use.
  std::shared_ptr<const JwtKey> Key();
  std::optional<Seen> Parse(std::string_view token, const JwtKey& key) const;

  const JwtOptions options_;
  Env* const env_;
  const Loop* const clock_;
  Logger* const logger_;

  Mutex mutex_;
  std::shared_ptr<const JwtKey> key_ GUARDED_BY(mutex_);
  std::string texts_ GUARDED_BY(mutex_);  // of the files, when last read
  Time look_at_ GUARDED_BY(mutex_) = {};  // again at the files
  std::unordered_map<std::string, Seen> seen_ GUARDED_BY(mutex_);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_JWT_TOKENS_H_
