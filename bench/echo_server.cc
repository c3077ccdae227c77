// Sends back what it gets, by the server's own code for sockets, TLS, HTTP/2
// and gRPC: the floor under every figure of a member on this machine.
//
//   echo_server HOST:PORT [DIRECTORY]
//
// With a directory it speaks TLS too, and keeps its certificate there.

#include <unistd.h>

#include <cstdio>
#include <memory>
#include <string>

#include "base/check.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/port_mux.h"

namespace strata {
namespace {

void Echo(const node::Credentials&, std::string_view request,
          google::protobuf::Arena*, const rpc::Reply& reply) {
  reply(std::string(request));
}

void Discard(const node::Credentials&, std::string_view,
             google::protobuf::Arena*, const rpc::Reply& reply) {
  reply(std::string());
}

std::unique_ptr<rpc::TlsContext> SelfSigned(const char* directory,
                                            int64_t now) {
  rpc::TlsOptions options;
  CHECK_OK(rpc::UseSelfSigned(Env::Posix(), directory, {"localhost"},
                              /*years=*/1, now, Logger::Null(), &options));
  return rpc::TlsContext::Make(options, Env::Posix(), Logger::Null()).value();
}

// Until a signal ends the process.
void ServeEcho(const char* address, const char* directory) {
  rpc::IoThread thread("front");
  const auto tls =
      directory == nullptr ? nullptr : SelfSigned(directory, thread.WallNow());
  const auto grpc = rpc::GrpcServer::Start(
      {}, {{.path = "/strata.bench.Echo/Echo", .call = Echo},
           {.path = "/strata.bench.Echo/Discard", .call = Discard}});
  CHECK_OK(grpc);
  const auto mux = rpc::PortMux::Start(
      &thread, {},
      {{.address = address, .grpc = grpc->get(), .tls = tls.get()}});
  CHECK_OK(mux);
  for (;;) pause();
}

}  // namespace
}  // namespace strata

int main(int argc, char** argv) {
  if (argc < 2 || argc > 3 || argv[1][0] == '-') {
    std::fputs("usage: echo_server HOST:PORT [DIRECTORY, for TLS]\n", stderr);
    return 2;
  }
  strata::ServeEcho(argv[1], argv[2]);
}
