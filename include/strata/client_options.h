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

// How a client and its cluster know each other over TLS. Files are in PEM and
// read again for each connection, so that renewed ones need no restart.
struct ClientTlsOptions {
  // Who may have signed the members' certificates; empty: whom the system
  // trusts.
  std::string ca_file = {};
  // Our own, for members that ask for one.
  std::string cert_file = {};
  std::string key_file = {};
  // The members' certificates are for this name; empty: for the host that was
  // dialled.
  std::string server_name = {};
  // Any certificate will do. For trying things out: whoever is in between can
  // read and change all.
  bool trust_any_server = false;

  bool empty() const {
    return ca_file.empty() && cert_file.empty() && key_file.empty() &&
           server_name.empty() && !trust_any_server;
  }
};

struct ClientOptions {
  // Of one cluster: "http://10.0.0.1:2379", "https://db.example.com:2379",
  // "unix:///run/etcd.sock" (with TLS: "unixs://"). Without a scheme
  // ("10.0.0.1:2379", "[::1]:2379", "localhost") it is https if there are any
  // TlsOptions; without a port it is 2379.
  std::vector<std::string> endpoints = {"http://127.0.0.1:2379"};
  // To each of them. One carries tens of thousands of calls a second.
  int connections = 1;
  ClientTlsOptions tls = {};

  // Who calls, where auth is on. Tokens are fetched and renewed as needed.
  std::string user = {};
  std::string password = {};
  // A token made elsewhere (JWT), instead of the two.
  std::string token = {};

  // For one attempt to connect, TLS included; 0: no limit.
  Duration connect_timeout = std::chrono::seconds(2);
  // For a call that has no timeout of its own, with all that is tried again
  // meanwhile; 0: none, it waits for a cluster as long as there is none.
  Duration call_timeout = std::chrono::seconds(10);
  // A connection on which nothing came for so long is asked whether it lives,
  // and given up without an answer. Members of etcd close connections that ask
  // more often than every 5 s.
  Duration keepalive_time = std::chrono::seconds(10);
  Duration keepalive_timeout = std::chrono::seconds(3);
  // An answer may be so large.
  uint64_t max_answer_bytes = uint64_t{2} << 30;

  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_CLIENT_OPTIONS_H_
