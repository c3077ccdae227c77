#pragma once

#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "cmd/daemon/flags/values.h"
#include "server/tls.h"

// etcd's flags of TLS: one set for clients (--cert-file and so on), one for
// members (--peer-cert-file), and some that hold for both.
namespace strata::daemon {

using TlsFlags = server::PortTls;
using SharedTlsFlags = server::SharedTls;

// `prefix` is "" or "peer-".
void AddTlsFlags(const std::string& prefix, TlsFlags* tls, line::Flags* flags);
void AddSharedTlsFlags(SharedTlsFlags* shared, line::Flags* flags);

// Keeps only the configurable suites: TLS 1.2 suites that OpenSSL knows.
// Rejects a list that this empties, because an empty list allows all suites.
Status ChooseCipherSuites(SharedTlsFlags* shared,
                          std::vector<std::string>* warnings);
// Completes and validates `tls` once all flags are parsed.
Status CompleteTls(const SharedTlsFlags& shared, TlsFlags* tls);
// Refuses a port at `urls` that lacks a certificate, or on which a flag would
// have no effect. A mix of https and http only draws a warning. A certificate
// may also be meant for `metrics_urls` alone.
Status CheckTlsFor(const std::string& prefix, const TlsFlags& tls,
                   const std::vector<ListenUrl>& urls,
                   const std::vector<ListenUrl>& metrics_urls,
                   std::vector<std::string>* warnings);

}  // namespace strata::daemon
