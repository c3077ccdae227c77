#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "rpc/x509/issue.h"
#include "rpc/x509/pem.h"

namespace strata::ctl {

// A directory of files NAME.crt and NAME.key, where the name "ca" is the
// certificate authority. Only the owner can read a key. No method destroys the
// content of a file.
class CertDirectory {
 public:
  static constexpr char kAuthority[] = "ca";

  CertDirectory(Env* env, std::string path)
      : env_(env), path_(std::move(path)) {}

  std::string CertFile(const std::string& name) const;
  std::string KeyFile(const std::string& name) const;

  // The names of all certificates, sorted; none if the directory is missing.
  StatusOr<std::vector<std::string>> Names() const;
  StatusOr<rpc::x509::Certificates> Read(const std::string& name) const;
  // Fails unless the certificate is a CA's and matches the key.
  StatusOr<rpc::x509::KeyPair> ReadAuthority() const;

  // AlreadyExists if either file exists.
  Status CheckUnused(const std::string& name) const;
  // Creates both files, or neither.
  Status Create(const std::string& name, const rpc::x509::Issued& issued) const;
  // Replaces the certificate atomically, after it has copied the old one to
  // NAME.crt.1, or the next free number. Returns the path of that copy.
  StatusOr<std::string> Replace(const std::string& name,
                                const std::string& certificate) const;

 private:
  Status WriteNew(const std::string& path, const std::string& content) const;
  Status MakePublic(const std::string& path) const;

  Env* const env_;
  const std::string path_;
};

}  // namespace strata::ctl
