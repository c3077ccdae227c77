#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "rpc/net/tls.h"
#include "server/urls.h"

namespace strata::server {

// TLS on the client ports, or on the peer port.
struct PortTls {
  rpc::TlsOptions options = {};
  bool auto_tls = false;
  // Members only. etcd's default is false.
  bool skip_client_san_verification = true;
};

// The settings that apply to all ports.
struct SharedTls {
  std::vector<std::string> cipher_suites = {};
  std::string min_version = "TLS1.2";
  std::string max_version = {};
  uint64_t self_signed_years = 1;
};

// Loads the TLS files; returns null if no URL needs them. With auto-TLS,
// missing files are first generated in `directory` (data-dir/fixtures/client)
// for the hosts of `urls`.
StatusOr<std::unique_ptr<rpc::TlsContext>> OpenTls(
    const PortTls& tls, const SharedTls& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger);

// Refuses auto-TLS on a peer port that demands certificates, unless the
// generated one could pass that check.
Status CheckPeerAutoTls(const PortTls& tls, Env* env);

// Like OpenTls, for the peer port. It rejects certificates that are valid only
// for clients, unless members dial with such ones or are listed by name.
StatusOr<std::unique_ptr<rpc::TlsContext>> OpenPeerTls(
    const PortTls& tls, const SharedTls& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger);

}  // namespace strata::server
