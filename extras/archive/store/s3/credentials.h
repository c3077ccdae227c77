#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "extras/archive/store/s3/variables.h"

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

// Reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.
StatusOr<Credentials> CredentialsOf(const Variables& variables);

// Whether `text` is printable ASCII without spaces, and so fit for a header.
bool IsVisibleAscii(std::string_view text);

}  // namespace strata::archive::s3
