#ifndef STRATA_SERVER_AUTH_TOKENS_H_
#define STRATA_SERVER_AUTH_TOKENS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"

namespace strata::server {

// Who asks for something, as far as this member knows.
struct Caller {
  std::string user = {};  // empty: nobody
  // Of auth, when this was known; 0: nobody. What users may do has changed if
  // auth's revision is greater by now.
  uint64_t revision = 0;
};

// What users show after they have logged in. Thread-safe.
class Tokens {
 public:
  virtual ~Tokens() = default;

  // Whose token it is; nothing if it is nobody's, or its time is over.
  // `revision` is auth's as it is now.
  virtual std::optional<Caller> Find(std::string_view token,
                                     uint64_t revision) = 0;
  // Whether it comes from a log entry after `applied`, so that this member will
  // know it later.
  virtual bool IsAhead(std::string_view token, LogIndex applied) const = 0;

  // A login is a log entry. It has a new secret, of which all members make the
  // same token when they apply it (Add); the member that was asked tells the
  // client.
  virtual std::string NewSecret() = 0;
  virtual void Add(std::string_view secret, const std::string& user) = 0;
  virtual StatusOr<std::string> Issue(std::string_view secret, LogIndex entry,
                                      const Caller& caller) = 0;

  // Nobody is this user any more; or any user.
  virtual void Forget(std::string_view user) = 0;
  virtual void ForgetAll() = 0;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_AUTH_TOKENS_H_
