#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::discovery {

// etcd's v3 discovery: the members of a new cluster register in another cluster
// (etcd or Strata), under a token that an operator has created there:
//
//   /_etcd/registry/TOKEN/_config/size     the cluster size, in decimal
//   /_etcd/registry/TOKEN/members/ID       a member's "name=url,name=url"
//
// The first `size` members to register form the cluster.
struct DiscoveryOptions {
  std::string token = {};
  std::vector<std::string> endpoints = {};  // HOST:PORT or URLs
  Duration dial_timeout = std::chrono::seconds(2);
  Duration request_timeout = std::chrono::seconds(5);
  Duration keepalive_time = std::chrono::seconds(2);
  Duration keepalive_timeout = std::chrono::seconds(6);
  bool insecure_transport = true;  // except https:// endpoints
  bool insecure_skip_tls_verify = false;
  std::string cert = {};
  std::string key = {};
  std::string cacert = {};
  std::string user = {};
  std::string password = {};
};

// A minimal client of the discovery cluster. Each call blocks for at most the
// request timeout. Used by one thread.
class Registry {
 public:
  struct Row {
    std::string key = {};
    std::string value = {};
    int64_t create_revision = 0;
  };
  virtual ~Registry() = default;
  // In key order. Empty `range_end`: one key.
  virtual StatusOr<std::vector<Row>> Range(const std::string& key,
                                           const std::string& range_end) = 0;
  virtual Status Put(const std::string& key, const std::string& value) = 0;

  static StatusOr<std::unique_ptr<Registry>> Connect(
      Env* env, const DiscoveryOptions& options);
};

// Sleeps. Returns true if the process should exit.
using Pause = std::function<bool(Duration)>;

// Registers `self` ("name=url,...") and waits until all members have
// registered. Returns them in the format of --initial-cluster. Retries
// indefinitely while the registry is unavailable; other errors match etcd's.
StatusOr<std::string> JoinByDiscovery(Registry* registry,
                                      const std::string& token, MemberId id,
                                      const std::string& self,
                                      const Pause& pause, Logger* logger);

}  // namespace strata::discovery
