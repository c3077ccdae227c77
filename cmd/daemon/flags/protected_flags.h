#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "cmd/daemon/flags/sources.h"

// etcd ignores a setting that is misspelled, or that another source
// overrides. stratad does so too, but not if the setting is protected: if it
// concerns TLS, logins, web pages, the audit log, or where the data is copied
// to. No error quotes a value, which may be a password.
namespace strata::daemon {

// Records the values that a set of flags gets, to compare them with others.
class ProtectedFlags {
 public:
  // `flags` must outlive this object, and must not be set once it is gone.
  explicit ProtectedFlags(line::Flags* flags);
  ProtectedFlags(const ProtectedFlags&) = delete;
  ProtectedFlags& operator=(const ProtectedFlags&) = delete;

  // Call these once the flags are set. Each fails if its source asks for
  // something protected that is not in effect.
  Status CheckArguments(const ProtectedFlags& ignored) const;
  Status CheckVariables(const std::map<std::string, std::string>& env,
                        bool from_file) const;
  Status CheckFile(const std::vector<ConfigValue>& values) const;

 private:
  // Whether it would be wrong to ignore this value of the flag `name`.
  bool Conflicts(const std::string& name, const std::string& value) const;
  // The protected flag without a value that `name` misspells; empty: none.
  std::string Misspelled(const std::string& name) const;

  const line::Flags& flags_;
  std::map<std::string, std::string> values_;  // by flag; the last one given
};

// Whether a key or a line of a configuration file looks like a protected one.
bool LooksProtected(std::string_view text);

}  // namespace strata::daemon
