#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"

namespace strata::node {

// The identity of a caller, as this member knows it.
struct Caller {
  std::string user = {};  // empty: anonymous
  // The auth revision at which the caller was identified; 0: anonymous. If the
  // current one is higher, permissions have changed since.
  uint64_t revision = 0;
};

// Issues and validates the tokens of logged-in users. Thread-safe.
class Tokens {
 public:
  virtual ~Tokens() = default;

  // Returns the token's user; nullopt if it is unknown or expired. `revision`
  // is the current auth revision.
  virtual std::optional<Caller> Find(std::string_view token,
                                     uint64_t revision) = 0;
  // Whether it comes from a log entry after `applied`, so that this member will
  // know it later.
  virtual bool IsAhead(std::string_view token, LogIndex applied) const = 0;

  // A login is a log entry with a new secret. All members derive the same token
  // from it when they apply it (Add), and the member that received the request
  // returns the token to the client.
  virtual std::string NewSecret() = 0;
  virtual void Add(std::string_view secret, const std::string& user) = 0;
  virtual StatusOr<std::string> Issue(std::string_view secret, LogIndex entry,
                                      const Caller& caller) = 0;

  // Invalidate the tokens of one user, or of all users.
  virtual void Forget(std::string_view user) = 0;
  virtual void ForgetAll() = 0;
};

}  // namespace strata::node
