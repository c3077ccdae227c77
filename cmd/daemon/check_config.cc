#include "cmd/daemon/check_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <initializer_list>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "cmd/daemon/replication.h"
#include "node/auth/auth.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "rpc/members/names.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/net/endpoint.h"
#include "rpc/x509/identity.h"
#include "rpc/x509/pem.h"
#include "server/server.h"
#include "server/standby.h"
#include "server/tls.h"

namespace strata::daemon {
namespace {

constexpr uint64_t kMaxCertificateBytes = 1 << 20;

// Prints each distinct warning once, for a person to read.
class WarningPrinter final : public Logger {
 public:
  explicit WarningPrinter(std::ostream* err) : err_(err) {}

  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn;
  }

  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField> fields) override {
    std::ostringstream line;
    line << "Warning: " << message;
    for (const LogField& field : fields) {
      line << "; " << field.name << ": ";
      std::visit([&](const auto& value) { line << value; }, field.value);
    }
    const MutexLock lock(&mutex_);
    if (printed_.insert(line.str()).second) *err_ << line.str() << "\n";
  }

 private:
  std::ostream* const err_;
  Mutex mutex_;
  std::set<std::string> printed_ GUARDED_BY(mutex_);
};

// Whether this user could write `path`, or create it and its parents.
Status CheckWritable(std::string path, bool directory) {
  struct stat found = {};
  while (stat(path.c_str(), &found) != 0) {
    if (errno != ENOENT || path == ".") return ErrnoError(path, errno);
    path = DirName(path);
    directory = true;
  }
  if (S_ISDIR(found.st_mode) != directory) {
    return ErrnoError(path, directory ? ENOTDIR : EISDIR);
  }
  if (access(path.c_str(), directory ? W_OK | X_OK : W_OK) == 0) {
    return Status::Ok();
  }
  return ErrnoError(Format("cannot write {}", path), errno);
}

Status CheckPaths(const StratadOptions& options) {
  const auto check = [](const char* flag, const std::string& path,
                        bool directory) {
    const Status status = CheckWritable(path, directory);
    return status.ok() ? status : status.WithContext(flag);
  };
  for (const std::string& output : options.log.outputs) {
    if (IsLogFile(output))
      RETURN_IF_ERROR(check("--log-outputs", output, false));
  }
  if (const std::string& audit = options.audit.path; !audit.empty()) {
    // A start does not create its directory.
    if (access(DirName(audit).c_str(), F_OK) != 0) {
      const int error = errno;
      return ErrnoError(Format("--audit-log: {}", DirName(audit)), error);
    }
    RETURN_IF_ERROR(check("--audit-log", audit, false));
  }
  if (!options.node.wal_dir.empty()) {
    RETURN_IF_ERROR(check("--wal-dir", options.node.wal_dir, true));
  }
  return check("--data-dir", options.node.data_dir, true);
}

Status CheckPeerAddresses(const StratadOptions& options) {
  if (!options.serve_peers || options.reuse_port) return Status::Ok();
  const std::vector<ListenUrl> clients = AllClientUrls(options);
  for (const ListenUrl& url : options.peer_urls) {
    if (url.address.ends_with(":0") ||
        std::ranges::count(clients, url.address, &ListenUrl::address) == 0) {
      continue;
    }
    return InvalidArgumentError(Format(
        "--listen-peer-urls: {} is also an address for clients", url.address));
  }
  return Status::Ok();
}

// A member starts with such a certificate, but those who dial it reject it.
Status WarnOfMissingHosts(const std::string& cert_file,
                          const std::vector<std::string>& advertised,
                          Logger* logger) {
  ASSIGN_OR_RETURN(const std::string pem,
                   ReadFile(Env::Posix(), cert_file, kMaxCertificateBytes));
  ASSIGN_OR_RETURN(const rpc::x509::Certificates chain,
                   rpc::x509::ReadCertificates({cert_file, pem}));
  const auto identity = rpc::x509::IdentityOf(chain.all.front().get());
  for (const std::string& url : advertised) {
    const StatusOr<rpc::Endpoint> endpoint = rpc::ParseEndpoint(url, false);
    if (!endpoint.ok() || !endpoint->tls) continue;
    const Status valid = rpc::x509::VerifyHost(identity, endpoint->host);
    if (valid.ok()) continue;
    logger->Warn(
        Format("{} does not match {}: {}", cert_file, url, valid.message()));
  }
  return Status::Ok();
}

Status CheckPortTls(const server::PortTls& tls, const server::SharedTls& shared,
                    const std::vector<ListenUrl>& urls,
                    const std::vector<std::string>& advertised, Loop* loop,
                    Logger* logger) {
  // Without files, OpenTls would generate them.
  if (tls.options.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const std::unique_ptr<rpc::TlsContext> context,
                   server::OpenTls(tls, shared, urls, /*directory=*/"",
                                   Env::Posix(), loop->WallNow(), logger));
  if (context == nullptr) return Status::Ok();
  const rpc::CertificateMonitor expiries(loop, {context.get()}, logger);
  // A start does not make this check, so its failure is no error.
  WarnOfMissingHosts(tls.options.cert_file, advertised, logger).IgnoreError();
  return Status::Ok();
}

// The --initial-* flags count only until the member has a log.
Status CheckInitialCluster(const StratadOptions& options) {
  const node::NodeOptions& node = options.node;
  if (node.initial_cluster.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(node.initial_cluster,
                                             node.initial_cluster_token));
  std::vector<std::string> advertised = node.initial_advertise_peer_urls;
  rpc::peer::Names names([](Duration) { return true; });  // no retries
  for (const snapshot::MemberRecord& member : members) {
    if (member.name != node.name) continue;
    if (options.join_existing || names.AreSame(member.peer_urls, advertised)) {
      advertised = member.peer_urls;
    }
  }
  RETURN_IF_ERROR(
      node::FindLocalMember(members, node.name, advertised).status());
  if (members.size() == 1 || node.backend == BackendKind::kBtree) {
    return Status::Ok();
  }
  return InvalidArgumentError("cluster members require --backend btree");
}

Status CheckAll(const StratadOptions& options, Logger* logger) {
  const node::NodeOptions& node = options.node;
  for (const std::string& warning : options.warnings) logger->Warn(warning);
  RETURN_IF_ERROR(CheckPaths(options));
  RETURN_IF_ERROR(CheckPeerAddresses(options));
  RETURN_IF_ERROR(server::CheckArchive(options, logger));
  RETURN_IF_ERROR(CheckReplication(options));
  if (node.auto_rejoin && options.bootstrap.by_discovery()) {
    return InvalidArgumentError(
        "--auto-rejoin does not work with --discovery-endpoints; use "
        "--initial-cluster or --discovery-srv");
  }
  RETURN_IF_ERROR(options.standby.url.empty()
                      ? node::CheckDirectoryKind(options.env, node)
                      : server::CheckStandby(options));
  const std::unique_ptr<Loop> loop = NewThreadedLoop("check");
  RETURN_IF_ERROR(CheckPortTls(options.client_tls, options.tls,
                               AllClientUrls(options),
                               node.advertise_client_urls, loop.get(), logger));
  const bool is_new = !Env::Posix()->Exists(node::DataPaths(node).wal);
  if (options.serve_peers) {
    RETURN_IF_ERROR(server::CheckPeerAutoTls(options.peer_tls, Env::Posix()));
    RETURN_IF_ERROR(CheckPortTls(
        options.peer_tls, options.tls, options.peer_urls,
        is_new ? node.initial_advertise_peer_urls : std::vector<std::string>(),
        loop.get(), logger));
  }
  if (is_new) RETURN_IF_ERROR(CheckInitialCluster(options));
  return node::Auth::CheckOptions(node, {.env = Env::Posix(),
                                         .loop = loop.get(),
                                         .logger = logger,
                                         .on_fatal = nullptr});
}

}  // namespace

int CheckConfig(const StratadOptions& options, std::ostream* out,
                std::ostream* err) {
  WarningPrinter printer(err);
  if (const Status status = CheckAll(options, &printer); !status.ok()) {
    *err << status.message() << "\n";
    return EXIT_FAILURE;
  }
  *out << "The configuration is valid.\n";
  return EXIT_SUCCESS;
}

}  // namespace strata::daemon
