#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "extras/archive/store/s3/credentials.h"
#include "extras/archive/store/s3/role.h"
#include "extras/archive/store/s3/variables.h"

namespace strata::archive::s3 {

// Supplies the credentials to sign with. Thread-safe.
class CredentialSource {
 public:
  // Chooses the first that is configured: `file`, the keys in the variables,
  // $AWS_SHARED_CREDENTIALS_FILE, a role (see FindRole). $AWS_PROFILE selects a
  // file's profile. Fails if that one is invalid. Contacts no server.
  static StatusOr<std::unique_ptr<CredentialSource>> Open(
      const std::string& file, const Variables& variables,
      const std::string& region, Env* env, Logger* logger);

  virtual ~CredentialSource() = default;

  // Rereads a file, or renews a role's session after half of its life. If that
  // fails, it logs a warning and returns the previous credentials, until they
  // expire. Errors are those of AssumeRole.
  virtual StatusOr<Credentials> Current(int64_t wall_now,
                                        const Transport& transport) = 0;
  // Reports that the server does not know these credentials, or no longer.
  // Returns whether Current may now return others.
  virtual bool Discard(const Credentials&) { return false; }

  // Where they come from, for messages.
  virtual std::string origin() const = 0;
  // Whether the transport must support https.
  virtual bool needs_tls() const { return false; }
};

}  // namespace strata::archive::s3
