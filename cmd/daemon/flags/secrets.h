#ifndef STRATA_CMD_DAEMON_FLAGS_SECRETS_H_
#define STRATA_CMD_DAEMON_FLAGS_SECRETS_H_

#include <string>
#include <vector>

// Keeps passwords on the command line out of errors and /debug/vars.
namespace strata::daemon {

// `text`, or a placeholder if it looks like a connection string or URL with a
// password. For a value that may have reached the wrong flag.
std::string WithoutPassword(const std::string& text);

// The arguments, with a placeholder for each value that may hold a password.
std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_FLAGS_SECRETS_H_
