#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "rpc/port_mux.h"

namespace strata::rpc {

// A port for a gRPC server of a test.
class ListeningForTest {
 public:
  ~ListeningForTest() { Stop(); }

  // Returns the port.
  int Listen(GrpcServer* server) {
    auto mux = PortMux::Start(&thread_, {},
                              {{.address = "127.0.0.1:0", .grpc = server}});
    EXPECT_TRUE(mux.ok()) << mux.status();
    mux_ = std::move(*mux);
    return mux_->ports().front();
  }
  // Before the server ends.
  void Stop() {
    if (mux_ != nullptr) mux_->Shutdown();
    mux_ = nullptr;
  }

 private:
  IoThread thread_{"front-test"};
  std::unique_ptr<PortMux> mux_;
};

}  // namespace strata::rpc
