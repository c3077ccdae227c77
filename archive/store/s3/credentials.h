#ifndef STRATA_ARCHIVE_STORE_S3_CREDENTIALS_H_
#define STRATA_ARCHIVE_STORE_S3_CREDENTIALS_H_

#include <memory>
#include <string>
#include <string_view>

#include "archive/store/s3/variables.h"
#include "base/env.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::archive::s3 {

struct Credentials {
  std::string access_key_id = {};
  std::string secret_access_key = {};
  std::string session_token = {};  // empty unless they are temporary
};

// Reads one profile of a file like ~/.aws/credentials. Settings before the
// first "[profile]" belong to "default", so a file of variable assignments
// works too. Errors give line numbers, and never a value.
StatusOr<Credentials> ParseCredentials(std::string_view text,
                                       const std::string& profile);

// The credentials to sign with: those of `file`, else of the AWS_* variables,
// else of $AWS_SHARED_CREDENTIALS_FILE. $AWS_PROFILE selects a file's profile.
// There is no other source. Thread-safe.
class CredentialSource {
 public:
  // Fails if there are no valid credentials now.
  static StatusOr<std::unique_ptr<CredentialSource>> Open(
      const std::string& file, const Variables& variables, Env* env,
      Logger* logger);

  // Rereads the file. While it is missing or invalid, as it may be during its
  // replacement, this logs a warning and returns the previous credentials.
  Credentials Current();
  // Where they come from, for messages.
  std::string origin() const;

 private:
  CredentialSource(std::string file, std::string profile, Env* env,
                   Logger* logger);

  StatusOr<Credentials> ReadProfile() const;

  const std::string file_;  // empty: the variables
  const std::string profile_;
  Env* const env_;
  Logger* const logger_;
  Mutex mutex_;
  Credentials current_ GUARDED_BY(mutex_);
  Status logged_ GUARDED_BY(mutex_);
};

}  // namespace strata::archive::s3

#endif  // STRATA_ARCHIVE_STORE_S3_CREDENTIALS_H_
