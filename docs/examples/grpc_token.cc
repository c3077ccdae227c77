// Calls a cluster that has authentication enabled, with plain gRPC. Each call
// carries the token as metadata, and an expired token is replaced.
//
//   grpc_token 10.0.0.1:2379 ann secret
#include <grpcpp/grpcpp.h>

#include <iostream>
#include <memory>
#include <string>

#include "node/proto/rpc.grpc.pb.h"

namespace {

class Caller {
 public:
  Caller(const std::string& address, std::string user, std::string password)
      : channel_(
            grpc::CreateChannel(address, grpc::InsecureChannelCredentials())),
        kv_(etcdserverpb::KV::NewStub(channel_)),
        auth_(etcdserverpb::Auth::NewStub(channel_)),
        user_(std::move(user)),
        password_(std::move(password)) {}

  grpc::Status Put(const etcdserverpb::PutRequest& request,
                   etcdserverpb::PutResponse* response) {
    grpc::Status status = PutOnce(request, response);
    if (status.error_code() != grpc::StatusCode::UNAUTHENTICATED) return status;
    // The token was rejected, so the put was not applied.
    token_.clear();
    return PutOnce(request, response);
  }

 private:
  grpc::Status PutOnce(const etcdserverpb::PutRequest& request,
                       etcdserverpb::PutResponse* response) {
    if (token_.empty()) {
      grpc::Status status = LogIn();
      if (!status.ok()) return status;
    }
    grpc::ClientContext context;
    context.AddMetadata("token", token_);
    return kv_->Put(&context, request, response);
  }

  grpc::Status LogIn() {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(user_);
    request.set_password(password_);
    etcdserverpb::AuthenticateResponse response;
    grpc::ClientContext context;
    grpc::Status status = auth_->Authenticate(&context, request, &response);
    token_ = response.token();
    return status;
  }

  const std::shared_ptr<grpc::Channel> channel_;
  const std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  const std::unique_ptr<etcdserverpb::Auth::Stub> auth_;
  const std::string user_;
  const std::string password_;
  std::string token_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: grpc_token HOST:PORT USER PASSWORD\n";
    return 2;
  }
  Caller caller(argv[1], argv[2], argv[3]);
  etcdserverpb::PutRequest request;
  request.set_key("color");
  request.set_value("blue");
  etcdserverpb::PutResponse response;
  const grpc::Status status = caller.Put(request, &response);
  if (!status.ok()) {
    std::cerr << status.error_message() << "\n";
    return 1;
  }
  std::cout << "written at revision " << response.header().revision() << "\n";
  return 0;
}
