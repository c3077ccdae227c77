#ifndef STRATA_INCLUDE_STRATA_CLIENT_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_CLIENT_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "strata/env.h"
#include "strata/logger.h"
#include "strata/types.h"

namespace strata {

// TLS settings. The files are in PEM format. They are read again for each
// connection, so renewed certificates need no restart.
struct ClientTlsOptions {
  // The CAs that may sign the servers' certificates; empty: the system's.
  std::string ca_file = {};
  // The client's certificate and key, for servers that require one.
  std::string cert_file = {};
  std::string key_file = {};
  // The name that the servers' certificates must have; empty: the endpoint's
  // host.
  std::string server_name = {};
  // Accepts any server certificate. Only for experiments: anyone on the network
  // path can then read and modify the traffic.
  bool trust_any_server = false;

  bool empty() const {
    return ca_file.empty() && cert_file.empty() && key_file.empty() &&
           server_name.empty() && !trust_any_server;
  }
};

struct ClientOptions {
  // Members of one cluster: "http://10.0.0.1:2379",
  // "https://db.example.com:2379", "unix:///run/etcd.sock" (with TLS:
  // "unixs://"). Without a scheme ("10.0.0.1:2379", "[::1]:2379", "localhost")
  // the client uses https if any `tls` option is set. The default port is 2379.
  std::vector<std::string> endpoints = {"http://127.0.0.1:2379"};
  // The number of connections to each endpoint. One is usually enough.
  int connections = 1;
  ClientTlsOptions tls = {};

  // Credentials, if authentication is enabled. The client fetches and renews
  // tokens as needed.
  std::string user = {};
  std::string password = {};
  // A token issued elsewhere (JWT), instead of user and password.
  std::string token = {};

  // Limits one connection attempt, including the TLS handshake; 0: no limit.
  Duration connect_timeout = std::chrono::seconds(2);
  // Limits a call that has no timeout of its own, including retries; 0: the
  // call waits until the cluster is reachable.
  Duration call_timeout = std::chrono::seconds(10);
  // The client pings a connection that has been idle for keepalive_time, and
  // closes it if no reply arrives within keepalive_timeout. etcd closes
  // connections that ping more often than every 5 s.
  Duration keepalive_time = std::chrono::seconds(10);
  Duration keepalive_timeout = std::chrono::seconds(3);
  // The maximum size of a response.
  uint64_t max_answer_bytes = uint64_t{2} << 30;

  Env* env = Env::Posix();
  Logger* logger = Logger::Null();

  // A call over the caller's rate limit waits at the member, which refuses it
  // with Reason::kTooManyRequests before its timeout. The client repeats it for
  // this long, each time with a new timeout.
  Duration rate_limit_wait = Duration::zero();
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_CLIENT_OPTIONS_H_
