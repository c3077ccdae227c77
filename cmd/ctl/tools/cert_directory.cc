#include "cmd/ctl/tools/cert_directory.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/format.h"

namespace strata::ctl {
namespace {

constexpr uint64_t kMaxPemBytes = 1 << 20;
constexpr std::string_view kCertSuffix = ".crt";

}  // namespace

std::string CertDirectory::CertFile(const std::string& name) const {
  return JoinPath(path_, name + std::string(kCertSuffix));
}

std::string CertDirectory::KeyFile(const std::string& name) const {
  return JoinPath(path_, name + ".key");
}

StatusOr<std::vector<std::string>> CertDirectory::Names() const {
  std::vector<std::string> names;
  if (!env_->Exists(path_)) return names;
  ASSIGN_OR_RETURN(const std::vector<std::string> files, env_->List(path_));
  for (const std::string& file : files) {
    if (file.starts_with('.') || !file.ends_with(kCertSuffix)) continue;
    names.push_back(file.substr(0, file.size() - kCertSuffix.size()));
  }
  return names;
}

StatusOr<rpc::x509::Certificates> CertDirectory::Read(
    const std::string& name) const {
  const std::string path = CertFile(name);
  ASSIGN_OR_RETURN(const std::string pem, ReadFile(env_, path, kMaxPemBytes));
  return rpc::x509::ReadCertificates({path, pem});
}

StatusOr<rpc::x509::KeyPair> CertDirectory::ReadAuthority() const {
  const std::string cert_file = CertFile(kAuthority);
  const std::string key_file = KeyFile(kAuthority);
  for (const std::string& file : {cert_file, key_file}) {
    if (env_->Exists(file)) continue;
    return NotFoundError(
        Format("{} is missing; signing needs the CA's certificate and key in "
               "the directory of --dir",
               file));
  }
  ASSIGN_OR_RETURN(const std::string cert,
                   ReadFile(env_, cert_file, kMaxPemBytes));
  ASSIGN_OR_RETURN(const std::string key,
                   ReadFile(env_, key_file, kMaxPemBytes));
  ASSIGN_OR_RETURN(rpc::x509::KeyPair pair,
                   rpc::x509::ReadKeyPair({cert_file, cert}, {key_file, key}));
  if (X509_check_ca(pair.chain.all.front().get()) == 0) {
    return InvalidArgumentError(
        Format("{} is not a CA's certificate: it needs "
               "basicConstraints=CA:TRUE and keyCertSign",
               cert_file));
  }
  return pair;
}

Status CertDirectory::CheckUnused(const std::string& name) const {
  for (const std::string& file : {CertFile(name), KeyFile(name)}) {
    if (!env_->Exists(file)) continue;
    return Status(Code::kAlreadyExists,
                  Format("{} exists; to extend it, use \"certs renew {}\"; to "
                         "replace it, first move {}.crt and {}.key away",
                         file, name, name, name));
  }
  return Status::Ok();
}

// Env creates files with mode 0600.
Status CertDirectory::WriteNew(const std::string& path,
                               const std::string& content) const {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env_->Open(path, OpenMode::kCreateNew));
  Status status = file->WriteAt(0, content);
  if (status.ok()) status = file->Sync();
  if (!status.ok()) env_->Remove(path).IgnoreError();
  return status;
}

Status CertDirectory::MakePublic(const std::string& path) const {
  if (env_ != Env::Posix() || chmod(path.c_str(), 0644) == 0) {
    return Status::Ok();
  }
  return ErrnoError(Format("chmod {}", path), errno);
}

Status CertDirectory::Create(const std::string& name,
                             const rpc::x509::Issued& issued) const {
  RETURN_IF_ERROR(CheckUnused(name));
  RETURN_IF_ERROR(env_->MakeDirs(path_));
  RETURN_IF_ERROR(WriteNew(KeyFile(name), issued.key));
  if (Status status = WriteNew(CertFile(name), issued.certificate);
      !status.ok()) {
    env_->Remove(KeyFile(name)).IgnoreError();
    return status;
  }
  RETURN_IF_ERROR(MakePublic(CertFile(name)));
  return env_->SyncDir(path_);
}

StatusOr<std::string> CertDirectory::Replace(
    const std::string& name, const std::string& certificate) const {
  const std::string path = CertFile(name);
  ASSIGN_OR_RETURN(const std::string old, ReadFile(env_, path, kMaxPemBytes));
  int number = 1;
  while (env_->Exists(path + "." + std::to_string(number))) ++number;
  std::string copy = path + "." + std::to_string(number);
  RETURN_IF_ERROR(WriteNew(copy, old));
  RETURN_IF_ERROR(WriteFileAtomically(env_, path, certificate));
  RETURN_IF_ERROR(MakePublic(path));
  return copy;
}

}  // namespace strata::ctl
