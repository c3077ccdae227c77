#include "extras/proxy/grpc_proxy.h"

#include <utility>

#include "base/limits.h"
#include "base/posix/cpu_quota.h"
#include "extras/proxy/cluster/cache_layer.h"
#include "extras/proxy/cluster/call_settings.h"
#include "extras/proxy/cluster/callers.h"
#include "extras/proxy/cluster/order_layer.h"
#include "extras/proxy/cluster/prefix_layer.h"
#include "extras/proxy/confinement.h"
#include "extras/proxy/endpoint_sync.h"
#include "extras/proxy/http_paths.h"
#include "extras/proxy/keep_alives.h"
#include "extras/proxy/passing.h"
#include "extras/proxy/watch/watch_proxy.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/waiter.h"
#include "rpc/gateway/gateway.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/access.h"
#include "rpc/http/server.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/monitor/metric_families.h"
#include "rpc/monitor/metrics.h"
#include "rpc/net/io_pool.h"

namespace strata::proxy {
namespace {

constexpr Duration kRevokeTimeout = std::chrono::seconds(1);

// Learns each token's user from the Authenticate responses.
proxy::Witness LoginWitness(proxy::Callers* callers) {
  return [callers](std::string_view method, std::string_view request,
                   const std::string& answer) {
    if (method != "/etcdserverpb.Auth/Authenticate") return;
    etcdserverpb::AuthenticateRequest login;
    etcdserverpb::AuthenticateResponse token;
    if (login.ParseFromArray(request.data(),
                             static_cast<int>(request.size())) &&
        token.ParseFromString(answer)) {
      callers->LoggedIn(login.name(), token.token());
    }
  };
}

class GrpcProxyImpl : public GrpcProxy {
 public:
  explicit GrpcProxyImpl(GrpcProxyOptions options)
      : options_(std::move(options)) {}

  ~GrpcProxyImpl() override {
    // Destroy these on the channel's thread, after the calls that use them.
    OnLoop([this] {
      sync_ = nullptr;
      registration_ = nullptr;
      watches_ = nullptr;
      keep_alives_ = nullptr;
    });
    // A late response would use calls_ and the layers, which are destroyed
    // before the channel.
    if (cluster_ != nullptr) cluster_->Shutdown();
  }

  Status Start() {
    ASSIGN_OR_RETURN(cluster_, client::Channel::New(options_.cluster));
    BuildLayers();
    OnLoop([this] {
      watches_ = std::make_unique<proxy::WatchProxy>(
          top_, &callers_, options_.grpc.max_request_bytes, options_.logger);
      keep_alives_ = std::make_unique<proxy::KeepAlives>(top_, &callers_);
      if (options_.sync_interval > Duration::zero()) {
        sync_ = std::make_unique<proxy::EndpointSync>(
            cluster_.get(), options_.sync_interval, options_.logger);
      }
      if (!options_.advertise.prefix.empty()) {
        registration_ = std::make_unique<proxy::Registration>(
            top_, options_.advertise, options_.logger);
      }
    });
    return Serve();
  }

  std::vector<int> ports() const override { return mux_->ports(); }

  void Shutdown(Duration grace) override {
    Unregister();
    if (mux_ != nullptr) mux_->Shutdown();
    if (grpc_ != nullptr) grpc_->Shutdown(grace);
    if (http_ != nullptr) http_->Shutdown(grace);
    if (metrics_ != nullptr) metrics_->Shutdown(grace);
  }

 private:
  // Calls enter at the last layer added. So keys are translated first, and the
  // ordering check also covers cached responses.
  void BuildLayers() {
    const auto add = [this](std::unique_ptr<proxy::ChannelLayer> layer) {
      top_ = layer.get();
      layers_.push_back(std::move(layer));
    };
    add(std::make_unique<proxy::CacheLayer>(cluster_.get(), &cache_));
    if (options_.ordered_reads) add(std::make_unique<proxy::OrderLayer>(top_));
    if (!options_.key_prefix.empty()) {
      unprefixed_ = top_;
      add(std::make_unique<proxy::PrefixLayer>(top_, options_.key_prefix));
    }
  }

  std::vector<rpc::StreamMethod> Methods() {
    std::vector<rpc::StreamMethod> methods =
        proxy::PassAllMethods(top_, LoginWitness(&callers_));
    std::vector<rpc::StreamMethod> own;
    own.push_back(watches_->Watch());
    own.push_back(keep_alives_->Method());
    if (!options_.advertise.address.empty()) {
      own.push_back(proxy::MemberListMethod(top_, options_.advertise));
    }
    for (rpc::StreamMethod& method : own) {
      *std::ranges::find(methods, method.path, &rpc::StreamMethod::path) =
          std::move(method);
    }
    if (unprefixed_ != nullptr) {
      ConfineMethods(unprefixed_, options_.key_prefix, &methods);
    }
    return methods;
  }

  Status Serve() {
    calls_ = std::make_unique<rpc::CallObserver>(
        /*warning_duration=*/Duration::zero(), cluster_->loop(),
        options_.logger, Level::V3_5());
    const std::vector<rpc::StreamMethod> methods = calls_->Observe(Methods());
    ASSIGN_OR_RETURN(grpc_, rpc::GrpcServer::Start(options_.grpc, {}, methods));
    paths_ = std::make_unique<proxy::HttpPaths>(
        cluster_.get(), options_.cluster_tls, [this] { return Metrics(); },
        /*confined=*/unprefixed_ != nullptr);
    std::vector<rpc::HttpRoute> routes = rpc::GatewayRoutes(
        {.loop = cluster_->loop(),
         .max_request_bytes = options_.grpc.max_request_bytes},
        {}, methods);
    for (rpc::HttpRoute& route : paths_->Routes()) {
      routes.push_back(std::move(route));
    }
    http_ = rpc::HttpServer::New(http_threads_.threads(),
                                 rpc::WithoutPages(std::move(routes)));
    // These addresses may lack TLS, so they must not serve the API.
    metrics_ = rpc::HttpServer::New(http_threads_.threads(),
                                    rpc::WithoutPages(paths_->Routes()));
    std::vector<rpc::PortMuxAddress> addresses = {
        {.address = options_.listen_address,
         .grpc = grpc_.get(),
         .http = http_.get(),
         .plain = options_.tls == nullptr,
         .tls = options_.tls}};
    for (const auto& [address, tls] : options_.metrics) {
      addresses.push_back({.address = address,
                           .http = metrics_.get(),
                           .plain = tls == nullptr,
                           .tls = tls});
    }
    ASSIGN_OR_RETURN(
        mux_, rpc::PortMux::Start(&thread_,
                                  {.listen = {.env = options_.cluster.env,
                                              .logger = options_.logger},
                                   .handshake_threads = pool_size_},
                                  addresses));
    return Status::Ok();
  }

  std::string Metrics() {
    proxy::WatchCounts watches;
    OnLoop([&] { watches = watches_->counts(); });
    const proxy::CacheCounts cache = cache_.counts();
    rpc::Families families;
    families.Gauge(
        "etcd_grpc_proxy_cache_hits_total",
        "Number of serializable reads served from the proxy's cache.",
        cache.hits);
    families.Gauge("etcd_grpc_proxy_cache_keys_total",
                   "Number of cached responses.", cache.answers);
    families.Gauge("etcd_grpc_proxy_cache_misses_total",
                   "Number of serializable reads forwarded to the cluster.",
                   cache.misses);
    families.Counter("etcd_grpc_proxy_events_coalescing_total",
                     "Number of extra events delivered by coalescing watchers.",
                     watches.shared_events);
    families.Gauge(
        "etcd_grpc_proxy_watchers_coalescing_total",
        "Number of client watchers that share another's upstream watcher.",
        watches.shared_watchers);
    rpc::AddCalls(*calls_, &families);
    rpc::AddProcess(&families);
    return families.Text();
  }

  // Removes the registration without waiting for its lease to expire.
  void Unregister() {
    int64_t lease = 0;
    OnLoop([&] {
      if (registration_ != nullptr) lease = registration_->lease();
      registration_ = nullptr;
    });
    if (lease == 0) return;
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(lease);
    client::CallSettings settings = proxy::SettingsFor("");
    settings.timeout = kRevokeTimeout;
    // If this fails, the lease expires.
    cluster_
        ->CallAndWait("/etcdserverpb.Lease/LeaseRevoke",
                      request.SerializeAsString(), settings)
        .status()
        .IgnoreError();
  }

  void OnLoop(const std::function<void()>& function) {
    if (cluster_ != nullptr) client::RunOnLoop(cluster_->loop(), function);
  }

  const GrpcProxyOptions options_;
  const int pool_size_ = rpc::IoPool::SizeFor(UsableCores());
  rpc::IoThread thread_{"front"};
  const rpc::IoPool http_threads_{"http", pool_size_};
  proxy::Callers callers_;
  proxy::AnswerCache cache_;
  std::unique_ptr<client::Channel> cluster_;
  std::vector<std::unique_ptr<proxy::ChannelLayer>> layers_;
  client::Channel* top_ = nullptr;         // of the layers
  client::Channel* unprefixed_ = nullptr;  // below the namespace, if any

  // Bound to the channel's thread.
  std::unique_ptr<proxy::WatchProxy> watches_;
  std::unique_ptr<proxy::KeepAlives> keep_alives_;
  std::unique_ptr<proxy::Registration> registration_;
  std::unique_ptr<proxy::EndpointSync> sync_;

  std::unique_ptr<rpc::CallObserver> calls_;
  std::unique_ptr<proxy::HttpPaths> paths_;
  std::unique_ptr<rpc::GrpcServer> grpc_;
  std::unique_ptr<rpc::HttpServer> http_;
  std::unique_ptr<rpc::HttpServer> metrics_;
  std::unique_ptr<rpc::PortMux> mux_;
};

}  // namespace

StatusOr<std::unique_ptr<GrpcProxy>> GrpcProxy::Start(
    GrpcProxyOptions options) {
  auto proxy = std::make_unique<GrpcProxyImpl>(std::move(options));
  const Status started = proxy->Start();
  if (!started.ok()) {
    proxy->Shutdown(Duration::zero());
    return started;
  }
  return proxy;
}

}  // namespace strata::proxy
