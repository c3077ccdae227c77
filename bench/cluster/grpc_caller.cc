#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <chrono>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/wire.h"
#include "bench/cluster/caller.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"
#include "rpc/net/endpoint.h"

namespace strata::bench {
namespace {

// A server that starts is seen soon.
constexpr int kReconnectMs = 20;
constexpr std::chrono::seconds kConnectTimeMax(1);
constexpr int kLoginsPerCall = 3;
constexpr unsigned kRereadFilesSeconds = 60;

std::shared_ptr<grpc::ChannelCredentials> TlsCredentials(
    const ClientTlsOptions& tls) {
  namespace experimental = grpc::experimental;
  experimental::TlsChannelCredentialsOptions options;
  if (!tls.ca_file.empty() || !tls.cert_file.empty()) {
    options.set_certificate_provider(
        std::make_shared<experimental::FileWatcherCertificateProvider>(
            tls.key_file, tls.cert_file, tls.ca_file, kRereadFilesSeconds));
  }
  if (!tls.ca_file.empty()) options.watch_root_certs();
  if (!tls.cert_file.empty()) options.watch_identity_key_cert_pairs();
  if (tls.trust_any_server) {
    options.set_verify_server_certs(false);
    options.set_check_call_host(false);
    options.set_certificate_verifier(
        std::make_shared<experimental::NoOpCertificateVerifier>());
  }
  return experimental::TlsCredentials(options);
}

std::shared_ptr<grpc::Channel> NewGrpcChannel(const rpc::Endpoint& endpoint,
                                              const ClientTlsOptions& tls) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  // Or all channels would share one connection.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMs);
  const std::string url = endpoint.Url();
  return grpc::CreateCustomChannel(
      endpoint.socket.empty() ? url.substr(url.find("://") + 3)
                              : "unix:" + endpoint.socket,
      endpoint.tls ? TlsCredentials(tls) : grpc::InsecureChannelCredentials(),
      arguments);
}

Status FromGrpc(const grpc::Status& status) {
  if (status.ok()) return Status::Ok();
  return ReceivedError(static_cast<Code>(status.error_code()),
                       status.error_message());
}

void Deliver(const grpc::ByteBuffer& message, const Caller::Done& done) {
  grpc::Slice slice;
  if (!message.TrySingleSlice(&slice).ok()) {
    const grpc::Status joined = message.DumpToSingleSlice(&slice);
    if (!joined.ok()) return done(FromGrpc(joined), {});
  }
  done(Status::Ok(),
       {reinterpret_cast<const char*>(slice.begin()), slice.size()});
}

class GrpcCaller : public Caller {
 public:
  explicit GrpcCaller(CallerOptions options)
      : options_(std::move(options)), token_(options_.cluster.token) {}

  ~GrpcCaller() override {
    for (Rpc& rpc : rpcs_) rpc.context.TryCancel();
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  Status Connect() {
    const ClientOptions& cluster = options_.cluster;
    std::vector<std::shared_ptr<grpc::Channel>> channels;
    for (int i = 0; i < cluster.connections; ++i) {
      for (const std::string& name : cluster.endpoints) {
        ASSIGN_OR_RETURN(const rpc::Endpoint endpoint,
                         rpc::ParseEndpoint(name, !cluster.tls.empty()));
        channels.push_back(NewGrpcChannel(endpoint, cluster.tls));
        channels.back()->GetState(/*try_to_connect=*/true);
        stubs_.emplace_back(channels.back());
      }
    }
    // Lets gRPC retry: on Debian 13 Abseil can overwrite the errno of a first
    // connect. The calls report a server that stays unreachable.
    const auto deadline = std::chrono::system_clock::now() + kConnectTimeMax;
    for (const auto& channel : channels) channel->WaitForConnected(deadline);
    return cluster.user.empty() ? Status::Ok() : LogIn();
  }

  void Run(const Load& load) override {
    load_ = &load;
    for (;;) {
      const Clock::time_point next = load.begin();
      if (load.over()) break;
      void* tag = nullptr;
      bool ok = false;
      const auto got = queue_.AsyncNext(
          &tag, &ok, std::chrono::system_clock::now() + (next - Clock::now()));
      if (got != grpc::CompletionQueue::GOT_EVENT) continue;
      Rpc* const rpc = static_cast<Rpc*>(tag);
      rpc->stream != nullptr ? Advance(rpc, ok) : EndCall(rpc);
    }
    load_ = nullptr;
    for (Rpc& rpc : rpcs_) {
      if (rpc.stream == nullptr) continue;
      rpc.done = [](const Status&, std::string_view) {};
      rpc.context.TryCancel();
    }
  }

  void Call(std::string_view method, std::string request, Done done) override {
    StartCall(Add(method, ToBuffer(request), std::move(done)));
  }

  void Subscribe(std::string_view method, std::string request,
                 Done each) override {
    Rpc* const rpc = Add(method, ToBuffer(request), std::move(each));
    rpc->context.AddMetadata("hasleader", "true");
    StartStream(rpc);
  }

  void CallStreaming(std::string_view method, std::string request,
                     Done each) override {
    Rpc* const rpc = Add(method, ToBuffer(request), std::move(each));
    rpc->write_options.set_last_message();
    StartStream(rpc);
  }

 private:
  // It has one operation in the queue at a time, and is that operation's tag.
  struct Rpc {
    enum class Step { kStart, kWrite, kRead, kFinish };

    std::list<Rpc>::iterator self;
    std::string method;
    Done done;
    uint64_t login = 0;  // the value of logins_ when it was sent
    int attempts = 1;
    grpc::ClientContext context;
    grpc::ByteBuffer request, response;
    grpc::Status status;
    std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
    std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream;
    Step step = Step::kStart;  // of a stream
    grpc::WriteOptions write_options;
  };

  static grpc::ByteBuffer ToBuffer(const std::string& bytes) {
    const grpc::Slice slice(bytes.data(), bytes.size());
    return {&slice, 1};
  }

  // Blocks. Logins are rare, so Strata's client makes them.
  Status LogIn() {
    ASSIGN_OR_RETURN(const auto channel,
                     client::Channel::New(options_.cluster));
    std::string request;
    wire::AppendBytes(&request, 1, options_.cluster.user);
    wire::AppendBytes(&request, 2, options_.cluster.password);
    const auto response =
        channel->CallAndWait("/etcdserverpb.Auth/Authenticate", request,
                             {.as = client::CallSettings::As::kNobody});
    ++logins_;
    if (response.ok()) token_ = client::BytesIn(*response, 2);
    return response.status().reason() == Reason::kAuthNotEnabled
               ? Status::Ok()
               : response.status();
  }

  grpc::GenericStub& NextStub() { return stubs_[next_stub_++ % stubs_.size()]; }

  Rpc* Add(std::string_view method, const grpc::ByteBuffer& request,
           Done done) {
    Rpc* const rpc = &rpcs_.emplace_front();
    rpc->self = rpcs_.begin();
    rpc->method = method;
    rpc->done = std::move(done);
    rpc->login = logins_;
    rpc->request = request;
    if (!token_.empty()) rpc->context.AddMetadata("token", token_);
    return rpc;
  }

  void StartCall(Rpc* rpc) {
    const Duration timeout = options_.cluster.call_timeout;
    if (timeout > Duration::zero()) {
      rpc->context.set_deadline(std::chrono::system_clock::now() + timeout);
    }
    rpc->reader = NextStub().PrepareUnaryCall(&rpc->context, rpc->method,
                                              rpc->request, &queue_);
    rpc->reader->StartCall();
    rpc->reader->Finish(&rpc->response, &rpc->status, rpc);
  }

  void StartStream(Rpc* rpc) {
    rpc->stream = NextStub().PrepareCall(&rpc->context, rpc->method, &queue_);
    rpc->stream->StartCall(rpc);
  }

  void EndCall(Rpc* rpc) {
    const Status status = FromGrpc(rpc->status);
    if (status.ok()) {
      Deliver(rpc->response, rpc->done);
    } else if (client::IsTokenRefusal(status) &&
               !options_.cluster.user.empty() &&
               rpc->attempts <= kLoginsPerCall &&
               (rpc->login != logins_ || LogIn().ok())) {
      Rpc* const again = Add(rpc->method, rpc->request, std::move(rpc->done));
      again->attempts = rpc->attempts + 1;
      StartCall(again);
    } else {
      rpc->done(status, {});
    }
    rpcs_.erase(rpc->self);
  }

  void Advance(Rpc* rpc, bool ok) {
    if (rpc->step == Rpc::Step::kFinish) {
      rpc->done(StreamEndError(FromGrpc(rpc->status)), {});
      rpcs_.erase(rpc->self);
    } else if (!ok) {
      rpc->step = Rpc::Step::kFinish;
      rpc->stream->Finish(&rpc->status, rpc);
    } else if (rpc->step == Rpc::Step::kStart) {
      rpc->step = Rpc::Step::kWrite;
      rpc->stream->Write(rpc->request, rpc->write_options, rpc);
    } else {
      if (rpc->step == Rpc::Step::kRead) Deliver(rpc->response, rpc->done);
      rpc->step = Rpc::Step::kRead;
      rpc->stream->Read(&rpc->response, rpc);
    }
  }

  const CallerOptions options_;
  std::string token_;
  uint64_t logins_ = 0;
  grpc::CompletionQueue queue_;
  std::vector<grpc::GenericStub> stubs_;
  size_t next_stub_ = 0;
  std::list<Rpc> rpcs_;
};

}  // namespace

StatusOr<std::unique_ptr<Caller>> NewGrpcCaller(const CallerOptions& options) {
  auto caller = std::make_unique<GrpcCaller>(options);
  RETURN_IF_ERROR(caller->Connect());
  return caller;
}

}  // namespace strata::bench
