#ifndef STRATA_CMD_DAEMON_FLAGS_TLS_FLAGS_H_
#define STRATA_CMD_DAEMON_FLAGS_TLS_FLAGS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "cmd/daemon/flags/values.h"
#include "cmd/line/flags.h"
#include "rpc/net/tls.h"

// etcd's flags of TLS: one set for clients (--cert-file and so on), one for
// members (--peer-cert-file), and some that hold for both.
namespace strata::daemon {

struct TlsFlags {
  rpc::TlsOptions options = {};
  bool auto_tls = false;
  // Members only. etcd's default is false.
  bool skip_client_san_verification = true;
};

struct SharedTlsFlags {
  std::vector<std::string> cipher_suites = {};
  std::string min_version = "TLS1.2";
  std::string max_version = {};
  uint64_t self_signed_years = 1;
};

// `prefix` is "" or "peer-".
void AddTlsFlags(const std::string& prefix, TlsFlags* tls, line::Flags* flags);
void AddSharedTlsFlags(SharedTlsFlags* shared, line::Flags* flags);

// Keeps only the configurable suites: TLS 1.2 suites that OpenSSL knows.
// Rejects a list that this empties, because an empty list allows all suites.
Status ChooseCipherSuites(SharedTlsFlags* shared,
                          std::vector<std::string>* warnings);
// Completes and validates `tls` once all flags are parsed.
Status CompleteTls(const SharedTlsFlags& shared, TlsFlags* tls);
// Checks that `url` has the certificates it needs, and warns about unused ones.
Status CheckTlsFor(const ListenUrl& url, const TlsFlags& tls,
                   std::vector<std::string>* warnings);

// Loads the TLS files; returns null if no URL needs them. With auto-TLS,
// missing files are first generated in `directory` (data-dir/fixtures/client)
// for the hosts of `urls`.
StatusOr<std::unique_ptr<rpc::TlsContext>> OpenTls(
    const TlsFlags& tls, const SharedTlsFlags& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_FLAGS_TLS_FLAGS_H_
