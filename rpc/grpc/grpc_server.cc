#include "rpc/grpc/grpc_server.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "rpc/grpc/shared.h"
#include "rpc/grpc/worker.h"

namespace strata::rpc {
namespace {

class GrpcServerImpl : public GrpcServer {
 public:
  GrpcServerImpl(const GrpcServerOptions& options,
                 std::vector<UnaryMethod> methods,
                 std::vector<StreamMethod> streams, const NodeLoops& loops)
      : shared_(options, std::move(methods), std::move(streams), loops) {}

  Status Start() {
    for (int i = 0; i < std::max(shared_.options.threads, 1); ++i) {
      workers_.push_back(std::make_unique<GrpcWorker>(&shared_));
      RETURN_IF_ERROR(workers_.back()->Open());
    }
    // All threads first: a running poller could not be joined after a failure.
    std::vector<std::pair<Loop*, Loop*>> threads(workers_.size());
    for (auto& [poller, standby] : threads) {
      poller = NewThread();
      if (shared_.loops.node != nullptr) standby = NewThread();
    }
    for (size_t i = 0; i < workers_.size(); ++i) {
      workers_[i]->Run(threads[i].first, threads[i].second);
    }
    return Status::Ok();
  }

  void Adopt(std::unique_ptr<Socket> socket, ConnectionInfo info,
             const HttpSite* http) override {
    workers_[adopted_++ % workers_.size()]->Adopt(
        {.socket = std::move(socket), .info = std::move(info), .http = http});
  }

  void FinishStreamsForLeader() override {
    for (const auto& worker : workers_) worker->FinishStreamsForLeader();
  }

  void Shutdown(Duration grace) override {
    for (const auto& worker : workers_) worker->FinishStreams();
    for (const auto& worker : workers_) worker->Shutdown(grace);
    for (const auto& worker : workers_) worker->WaitUntilDone();
    threads_.clear();  // joins
  }

 private:
  Loop* NewThread() {
    threads_.push_back(
        NewThreadedLoop("grpc-" + std::to_string(threads_.size())));
    return threads_.back().get();
  }

  GrpcShared shared_;
  std::vector<std::unique_ptr<GrpcWorker>> workers_;
  std::atomic<size_t> adopted_ = 0;
  std::vector<std::unique_ptr<Loop>> threads_;
};

}  // namespace

StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(
    const GrpcServerOptions& options, std::vector<UnaryMethod> methods,
    std::vector<StreamMethod> streams, const NodeLoops& loops) {
  auto server = std::make_unique<GrpcServerImpl>(options, std::move(methods),
                                                 std::move(streams), loops);
  RETURN_IF_ERROR(server->Start());
  return server;
}

}  // namespace strata::rpc
