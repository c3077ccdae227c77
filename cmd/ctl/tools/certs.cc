#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/table.h"
#include "cmd/ctl/tools/cert_directory.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/issue.h"

namespace strata::ctl {
namespace {

namespace x509 = rpc::x509;

constexpr const char* kCa = CertDirectory::kAuthority;
// All members share it, so that --peer-cert-allowed-cn can keep clients of the
// same CA off the peer port.
constexpr char kMemberCommonName[] = "strata-member";
constexpr size_t kMaxCommonNameBytes = 64;
constexpr int64_t kCaDays = 3650;
constexpr int64_t kLeafDays = 365;
constexpr int64_t kMaxDays = 36500;
constexpr int64_t kSecondsOfDay = 24 * 3600;
// Certificates are valid from this much earlier, for clocks that are behind.
constexpr int64_t kBackdateSeconds = 3600;

struct CertsOptions {
  std::string directory = "certs";
  int64_t days = 0;  // 0: the default
  std::string common_name = kMemberCommonName;
};

Status CheckCommonName(const std::string& name) {
  const auto control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
  if (!name.empty() && name.size() <= kMaxCommonNameBytes &&
      ToUtf8(name) == name && std::ranges::none_of(name, control)) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("the common name {} must be 1 to 64 bytes of printable UTF-8",
             Quoted(name)));
}

Status CheckFileStem(const std::string& name) {
  if (!name.empty() && !name.starts_with('.') && !name.contains('/')) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("the name {} is used for files, so it must not be empty, begin "
             "with a dot or contain a slash",
             Quoted(name)));
}

std::string DateOf(const X509* certificate) {
  const std::string time = x509::ExpiryOf(certificate, "").time;
  return time.substr(0, time.find('T'));
}

// One run of a `certs` command.
class Certs {
 public:
  Certs(Context* context, const CertsOptions& options)
      : context_(*context),
        arguments_(context->arguments),
        options_(options),
        directory_(context->env, options.directory) {}

  line::Outcome Authority() {
    if (!arguments_.empty()) {
      return line::Outcome::BadArguments("certs ca takes no arguments");
    }
    return CreateAuthority(Days(kCaDays));
  }

  line::Outcome Member() {
    if (arguments_.empty()) {
      return line::Outcome::BadArguments(
          "certs member needs the member's name, then its host names and "
          "addresses");
    }
    const std::string& name = arguments_[0];
    x509::CertificateSpec spec = {.common_name = options_.common_name};
    if (x509::CheckHost(name).ok()) spec.hosts.push_back(name);
    for (size_t i = 1; i < arguments_.size(); ++i) {
      for (std::string& host : text::ParseList(arguments_[i])) {
        spec.hosts.push_back(std::move(host));
      }
    }
    spec.hosts.insert(spec.hosts.end(), {"localhost", "127.0.0.1", "::1"});
    line::Outcome outcome = Create(name, spec);
    if (outcome.exit_code() != 0) return outcome;
    *context_.out << "Start the member with https URLs and these flags:\n";
    for (const char* prefix : {"--", "--peer-"}) {
      *context_.out << "  " << prefix << "cert-file " << Cert(name) << " "
                    << prefix << "key-file " << Key(name) << " \\\n  " << prefix
                    << "trusted-ca-file " << Cert(kCa) << " " << prefix
                    << "client-cert-auth \\\n";
    }
    *context_.out << "  --peer-cert-allowed-cn " << ShellWord(spec.common_name)
                  << "\n";
    return {};
  }

  line::Outcome Client() {
    if (arguments_.size() != 1) {
      return line::Outcome::BadArguments("certs client needs one user name");
    }
    const std::string& name = arguments_[0];
    if (name == kMemberCommonName) {
      return line::Outcome::BadArguments(
          Format("{} is reserved for members", name));
    }
    line::Outcome outcome =
        Create(name, {.role = x509::Role::kClient, .common_name = name});
    if (outcome.exit_code() != 0) return outcome;
    *context_.out << "Connect to https endpoints with these flags:\n  --cacert "
                  << Cert(kCa) << " --cert " << Cert(name) << " --key "
                  << Key(name) << "\n";
    return {};
  }

  // Signs all before it writes any, so that an error changes nothing.
  line::Outcome Renew() {
    ASSIGN_OR_RETURN(const x509::KeyPair ca, directory_.ReadAuthority());
    std::vector<std::string> names = arguments_;
    if (names.empty()) {
      ASSIGN_OR_RETURN(names, directory_.Names());
      std::erase(names, kCa);
    } else if (names.size() > 1 && std::ranges::count(names, kCa) > 0) {
      return line::Outcome::BadArguments(
          "renew the CA in a command of its own, before the others");
    }
    std::vector<std::string> renewed;
    for (const std::string& name : names) {
      const Status valid = CheckFileStem(name);
      if (!valid.ok()) return {valid, line::Exit::kBadArguments};
      ASSIGN_OR_RETURN(renewed.emplace_back(), Renewed(name, ca));
    }
    for (size_t i = 0; i < names.size(); ++i) {
      ASSIGN_OR_RETURN(const std::string copy,
                       directory_.Replace(names[i], renewed[i]));
      ASSIGN_OR_RETURN(const auto now, directory_.Read(names[i]));
      *context_.out << "Renewed " << directory_.CertFile(names[i]) << " until "
                    << DateOf(now.all.front().get()) << "; the previous one is "
                    << copy << "\n";
    }
    if (names.empty()) *context_.out << "No certificate to renew\n";
    return {};
  }

  line::Outcome List() {
    if (!arguments_.empty()) {
      return line::Outcome::BadArguments("certs list takes no arguments");
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> names, directory_.Names());
    if (names.empty()) {
      return NotFoundError(
          Format("there are no certificates in {}", options_.directory));
    }
    std::vector<Row> rows;
    for (const std::string& name : names) {
      ASSIGN_OR_RETURN(const auto read, directory_.Read(name));
      const X509* const certificate = read.all.front().get();
      const x509::Identity identity = x509::IdentityOf(certificate);
      const bool expired = x509::ExpiryOf(certificate, "").seconds <= now_;
      rows.push_back({name, x509::ListNames({identity.common_name}),
                      DateOf(certificate) + (expired ? " (expired)" : ""),
                      HostsOf(identity)});
    }
    *context_.out << DrawTable({"name", "common name", "expires", "hosts"},
                               rows, TableStyle::kUnwrapped);
    return {};
  }

 private:
  static std::string HostsOf(const x509::Identity& identity) {
    std::vector<std::string> hosts;
    for (const auto* kind : {&identity.dns_names, &identity.addresses}) {
      for (const std::string& host : *kind) {
        hosts.push_back(x509::ListNames({host}));
      }
    }
    return Join(hosts, ", ");
  }

  std::string Cert(const std::string& name) const {
    return ShellWord(directory_.CertFile(name));
  }
  std::string Key(const std::string& name) const {
    return ShellWord(directory_.KeyFile(name));
  }

  x509::Validity Days(int64_t usual) const {
    return For(options_.days == 0 ? usual : options_.days);
  }
  x509::Validity For(int64_t days) const {
    return {now_ - kBackdateSeconds, now_ + days * kSecondsOfDay};
  }

  // A certificate is useless once its CA has expired.
  StatusOr<x509::Validity> LeafValidity(const x509::KeyPair& ca) const {
    const std::string file = directory_.CertFile(kCa);
    const x509::Expiry limit = x509::ExpiryOf(ca.chain.all.front().get(), file);
    if (limit.seconds <= now_) {
      return FailedPreconditionError(Format(
          "{} expired at {}; first run \"certs renew ca\"", file, limit.time));
    }
    x509::Validity validity = Days(kLeafDays);
    if (validity.until > limit.seconds) {
      validity.until = limit.seconds;
      *context_.err << "Warning: the validity is shortened to " << limit.time
                    << ", when " << file << " expires\n";
    }
    return validity;
  }

  Status Write(const std::string& name, const x509::CertificateSpec& spec,
               const x509::KeyPair* ca) {
    ASSIGN_OR_RETURN(const x509::Issued issued, x509::Issue(spec, ca));
    RETURN_IF_ERROR(directory_.Create(name, issued));
    ASSIGN_OR_RETURN(const auto read, directory_.Read(name));
    const X509* const certificate = read.all.front().get();
    const std::string hosts = HostsOf(x509::IdentityOf(certificate));
    *context_.out << "Created " << directory_.CertFile(name) << " and "
                  << directory_.KeyFile(name) << ", valid until "
                  << DateOf(certificate)
                  << (hosts.empty() ? "" : Format(" for {}", hosts)) << "\n";
    return Status::Ok();
  }

  Status CreateAuthority(const x509::Validity& validity) {
    // The time tells CAs apart while one replaces another.
    return Write(kCa,
                 {.role = x509::Role::kAuthority,
                  .common_name = "strata-ca-" + std::to_string(now_),
                  .validity = validity},
                 nullptr);
  }

  line::Outcome Create(const std::string& name, x509::CertificateSpec spec) {
    Status valid = Lower(name) == kCa
                       ? InvalidArgumentError("the name ca is reserved")
                       : CheckFileStem(name);
    if (valid.ok()) valid = CheckCommonName(spec.common_name);
    for (const std::string& host : spec.hosts) {
      if (valid.ok()) valid = x509::CheckHost(host);
    }
    if (!valid.ok()) return {valid, line::Exit::kBadArguments};
    RETURN_IF_ERROR(directory_.CheckUnused(name));
    // Where there are certificates, a missing CA is kept elsewhere.
    ASSIGN_OR_RETURN(const std::vector<std::string> names, directory_.Names());
    if (names.empty() && directory_.CheckUnused(kCa).ok()) {
      RETURN_IF_ERROR(CreateAuthority(For(std::max(kCaDays, options_.days))));
    }
    ASSIGN_OR_RETURN(const x509::KeyPair ca, directory_.ReadAuthority());
    ASSIGN_OR_RETURN(spec.validity, LeafValidity(ca));
    return Write(name, spec, &ca);
  }

  StatusOr<std::string> Renewed(const std::string& name,
                                const x509::KeyPair& ca) const {
    const std::string what =
        Format("cannot renew {}", directory_.CertFile(name));
    ASSIGN_OR_RETURN(const auto old, directory_.Read(name));
    if (old.all.size() > 1) {
      return InvalidArgumentError(
          Format("{}: it holds several certificates", what));
    }
    ASSIGN_OR_RETURN(const x509::Validity validity,
                     name == kCa ? Days(kCaDays) : LeafValidity(ca));
    auto renewed = x509::Renew(old.all.front().get(), validity, ca);
    if (!renewed.ok()) return renewed.status().WithContext(what);
    return renewed;
  }

  Context& context_;
  const std::vector<std::string>& arguments_;
  const CertsOptions options_;
  const CertDirectory directory_;
  const int64_t now_ =
      std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
};

Command* AddCertsCommand(Command* family, const std::string& usage,
                         const std::string& about,
                         const std::shared_ptr<CertsOptions>& options,
                         line::Outcome (Certs::*run)()) {
  Command* const command = family->Add(usage, about);
  command->offline = true;
  command->run = [options, run](Context& context) {
    if (options->days < 0 || options->days > kMaxDays) {
      return line::Outcome::BadArguments("--days must be from 1 to 36500");
    }
    if (options->directory.empty()) {
      return line::Outcome::BadArguments("--dir must not be empty");
    }
    return (Certs(&context, *options).*run)();
  };
  return command;
}

}  // namespace

void AddCerts(Command* root) {
  const auto options = std::make_shared<CertsOptions>();
  Command* const family = root->Add(
      "certs <command>", "Creates and renews TLS certificates", Group::kAccess);
  family->flags.Add("dir", &options->directory,
                    "Directory of the certificates and keys");
  family->flags.Add("days", &options->days,
                    "Validity in days (0: 365, and 3650 for the CA)");
  family->notes =
      "The first certificate in a directory also creates the CA. To use your\n"
      "own CA, put it there as ca.crt and ca.key. No file is overwritten. "
      "Example\n"
      "  certs member a 10.0.0.1 a.example.com\n"
      "  certs client root";
  AddCertsCommand(family, "ca", "Creates only the certificate authority (CA)",
                  options, &Certs::Authority);
  AddCertsCommand(family, "client <user>", "Creates a client's certificate",
                  options, &Certs::Client)
      ->notes = "Its common name is the user, once authentication is enabled.";
  AddCertsCommand(family, "list", "Lists the certificates and their expiry",
                  options, &Certs::List);
  Command* const member = AddCertsCommand(family, "member <name> [host...]",
                                          "Creates a member's certificate",
                                          options, &Certs::Member);
  member->flags.Add("common-name", &options->common_name,
                    "Common name; use the same for all members");
  member->notes =
      "It serves both the client and the peer port. List every host name and "
      "IP\n"
      "address in the member's URLs; a name may begin with \"*.\". The "
      "member's\n"
      "name, localhost, 127.0.0.1 and ::1 are always included.";
  AddCertsCommand(family, "renew [name...]", "Extends certificates", options,
                  &Certs::Renew)
      ->notes =
      "Keeps each key and its hosts, and saves the previous certificate as\n"
      "NAME.crt.1, .2 and so on. Without names, renews all but the CA.";
}

}  // namespace strata::ctl
