#include <utility>

#include "engine/key_value.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/login.h"
#include "rpc/discovery/discovery.h"

// The registry in another cluster: a client of etcd's API.
namespace strata::discovery {
namespace {

using client::Channel;

class ClusterRegistry : public Registry {
 public:
  ClusterRegistry(std::unique_ptr<Channel> channel, Duration timeout)
      : channel_(std::move(channel)), timeout_(timeout) {}

  StatusOr<std::vector<Row>> Range(const std::string& key,
                                   const std::string& range_end) override {
    const RangeRequest request = {.range = {key, range_end}};
    ASSIGN_OR_RETURN(std::string answer,
                     Call("/etcdserverpb.KV/Range",
                          client::Encode(request, /*serializable=*/false)));
    ASSIGN_OR_RETURN(const RangeResult result,
                     client::DecodeRange(std::move(answer)));
    std::vector<Row> rows;
    for (const std::string_view encoded : result.kvs) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
      rows.push_back({.key = std::string(kv.key),
                      .value = std::string(kv.value),
                      .create_revision = kv.create_revision.value()});
    }
    return rows;
  }

  Status Put(const std::string& key, const std::string& value) override {
    const PutRequest request = {.key = key, .value = value};
    return Call("/etcdserverpb.KV/Put", client::Encode(request)).status();
  }

 private:
  // Retrying a put is safe here, because it writes the same value.
  StatusOr<std::string> Call(std::string_view method, std::string request) {
    auto answer = channel_->CallAndWait(method, std::move(request),
                                        {.timeout = timeout_, .retry = true});
    if (!answer.ok()) return UnavailableError(answer.status().message());
    return answer;
  }

  const std::unique_ptr<Channel> channel_;
  const Duration timeout_;
};

}  // namespace

StatusOr<std::unique_ptr<Registry>> Registry::Connect(
    Env* env, const DiscoveryOptions& options) {
  ClientOptions client{
      .endpoints = {},
      .tls = {.ca_file = options.cacert,
              .cert_file = options.cert,
              .key_file = options.key,
              .trust_any_server = options.insecure_skip_tls_verify},
      .user = options.user,
      .password = options.password,
      .connect_timeout = options.dial_timeout,
      .call_timeout = options.request_timeout,
      .keepalive_time = options.keepalive_time,
      .keepalive_timeout = options.keepalive_timeout,
      .env = env};
  client::SplitUser(&client);
  const bool plain = options.insecure_transport && options.cacert.empty() &&
                     options.cert.empty();
  const std::string scheme = plain ? "http://" : "https://";
  for (const std::string& endpoint : options.endpoints) {
    const bool has_scheme = endpoint.contains("://");
    client.endpoints.push_back(has_scheme ? endpoint : scheme + endpoint);
  }
  ASSIGN_OR_RETURN(auto channel, Channel::New(client));
  return std::make_unique<ClusterRegistry>(
      std::move(channel), options.dial_timeout + options.request_timeout);
}

}  // namespace strata::discovery
