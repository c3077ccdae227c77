#pragma once

#include <grpcpp/grpcpp.h>

#include <map>
#include <memory>
#include <string>

#include "node/proto/rpc.grpc.pb.h"

namespace strata::testing {

// Raw watch streams, by name, driven by text:
//
//   create_request { key: "a" }   a request, sent immediately
//   wait 3      prints responses until 3 events, or responses without events,
//               have arrived; grouped by watcher ID
//   quiet       prints what arrives in 300 ms, which should be nothing
//   half_close  closes the sending side
//   end         cancels the call, and prints its status
class WatchCalls {
 public:
  explicit WatchCalls(const std::shared_ptr<grpc::Channel>& channel);
  ~WatchCalls();

  // Returns false if the text cannot be parsed; otherwise sets the output.
  bool Run(const std::string& stream, const std::string& text,
           std::string* out);

 private:
  class Stream;

  const std::unique_ptr<etcdserverpb::Watch::Stub> stub_;
  std::map<std::string, std::unique_ptr<Stream>> streams_;
};

}  // namespace strata::testing
