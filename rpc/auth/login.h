#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "node/auth/auth_result.h"
#include "node/node.h"
#include "node/proto/raft_internal.pb.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// One Authenticate call. The password is checked here, and never enters the
// log. The entry has the user's name and a new secret, so that all members know
// the token. If users or roles change concurrently, the login starts over.
class Login : public std::enable_shared_from_this<Login> {
 public:
  // `loop` continues after the password check. The threads that check passwords
  // have low priority, so no other work may wait for them.
  static void Start(node::Node* node, Loop* loop,
                    const etcdserverpb::AuthenticateRequest& request,
                    Reply reply);
  Login(node::Node* node, Loop* loop, std::string name, std::string password,
        Reply reply);

 private:
  void Check();
  void Checked(const StatusOr<bool>& right);
  void Logged(const node::AuthResult& result);

  node::Node* const node_;
  Loop* const loop_;
  const std::string name_;
  const std::string password_;
  const Reply reply_;
  uint64_t checked_at_ = 0;  // the auth revision
  etcdserverpb::InternalRaftRequest request_;
};

}  // namespace strata::rpc
