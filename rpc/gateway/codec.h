#pragma once

#include <google/protobuf/message.h>

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "node/limits/load/budget.h"
#include "strata/level.h"

namespace strata::rpc {

// Converts the messages of one method between JSON and protobuf. A value.
class Codec {
 public:
  // `method` is like "/etcdserverpb.KV/Range", and must exist (CHECK). Follows
  // the rules of etcd's gateway at `level`.
  Codec(std::string_view method, Level level);

  // Converts a JSON value to a request. Empty text is an empty request. While
  // it runs, it reserves the memory for the parsed JSON from `account`, which
  // may be null. Returns ResourceExhausted if that fails.
  StatusOr<std::string> Decode(
      std::string_view text,
      const std::shared_ptr<node::ConnectionBudget>& account) const;
  StatusOr<std::string> Encode(std::string_view response) const;

  // As the API declares the method. Strata may implement a unary method as a
  // stream.
  bool client_streams() const { return client_streams_; }
  bool server_streams() const { return server_streams_; }

 private:
  const bool protojson_;
  const google::protobuf::Message* request_ = nullptr;
  const google::protobuf::Message* response_ = nullptr;
  bool client_streams_ = false;
  bool server_streams_ = false;
};

}  // namespace strata::rpc
