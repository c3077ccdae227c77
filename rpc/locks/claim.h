#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "node/common/lock_queue.h"
#include "node/node.h"
#include "rpc/api/header.h"
#include "rpc/api/unary.h"
#include "rpc/locks/event_reader.h"

namespace strata::rpc {

// Adds the condition that `key` was created at revision `created` or, if that
// is 0, that `key` does not exist.
void AddCreateCompare(const std::string& key, Revision created,
                      etcdserverpb::TxnRequest* txn);

// The dependencies of a claim. All of them outlive the claim.
struct ClaimDeps {
  node::Node* node = nullptr;
  engine::WatchHub* hub = nullptr;
  Loop* loop = nullptr;  // runs the claim's steps
};

// Waits in the LockQueue for a name, without blocking a thread. After the wait
// the claim checks its own key again, and fails if the lease has expired.
class Claim : public std::enable_shared_from_this<Claim> {
 public:
  static constexpr int64_t kGrantedSeconds = 60;

  struct Request {
    std::string name;
    LeaseId lease;  // 0: grant a lease of kGrantedSeconds
    // A candidate's value in an election. It also overwrites a key left by an
    // earlier claim with the same lease. Unset for a lock, which leaves such a
    // key unchanged.
    std::optional<std::string> value;
    Status lost;  // the error if the key is deleted during the wait
    node::KeptCredentials credentials = {};  // the caller's
  };
  struct Held {
    std::string key;
    Revision created;
    LeaseId lease;
    // The header from when the key was put. For a lock that had to wait, the
    // header from the last check of the key.
    ResponseHeader header;
  };
  using Done = std::function<void(StatusOr<Held>)>;

  // Any thread; `done` is called once, on the loop. Errors have the code
  // Unknown and etcd's text, because etcd runs its locks through an internal
  // client.
  static std::shared_ptr<Claim> Start(const ClaimDeps& deps, Request request,
                                      Done done);
  Claim(const ClaimDeps& deps, Request request, Done done);

  // Gives up the claim and deletes its key, unless `done` has been called. Any
  // thread.
  void Abandon();

 private:
  // These steps run on the loop, one after the other.
  void GrantLease();
  void Enter();
  void Entered(const TxnResult& result);
  void Proclaim();
  void AddPut(etcdserverpb::TxnRequest* txn) const;
  void SyncAndCheckQueue();
  void CheckQueue();
  // A claimant needs permission to read the other claimants' keys.
  Status CheckMayRead() const;
  void CheckOwnKey();
  void End(StatusOr<Held> outcome);
  void DeleteKey();

  // Proposes the request, then runs `next` on the loop, or fails the claim.
  void Propose(std::shared_ptr<etcdserverpb::InternalRaftRequest> request,
               std::function<void(node::ApplyResult)> next);

  const ClaimDeps deps_;
  const Request request_;
  const LockQueue queue_;
  Done done_;  // null once the claim has ended
  LeaseId lease_;
  std::string key_;
  Revision created_;
  bool made_key_ = false;  // false: an earlier claim created the key
  bool waited_ = false;
  ResponseHeader entered_ = {};  // the header of Enter's response
  EventReader reader_;
};

// Wraps `reply` so that errors keep their text but get the code Unknown, as in
// etcd, whose locks and elections use an internal client.
Reply AsOwnClient(Reply reply);

}  // namespace strata::rpc
