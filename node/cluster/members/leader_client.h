#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "node/state/corruption_checker.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// The release that a member reports.
struct MemberRelease {
  std::string version = {};  // of etcd, or the one that Strata emulates
  // True for strata, which supports new voters that have no vote yet.
  bool knows_new_voters = false;
  bool has_cluster_version = true;
  bool keeps_deadlines = false;  // Strata 1.1 or later
  bool keeps_history = false;    // 1.2 or later
  std::string kept = {};         // its engine::keep::Digest, from 1.3 on
};

// A lease as its leader knows it.
struct LeaseDescription {
  int64_t left_seconds = 0;
  int64_t ttl_seconds = 0;             // as granted
  std::vector<std::string> keys = {};  // if requested
};

// A request to make a learner a voter.
struct Promotion {
  MemberId id;
  std::string token = {};  // the caller's, for the leader to check; or empty
  // This member has verified that the caller's certificate is an
  // administrator's. The leader cannot repeat that check.
  bool by_certificate = false;
  bool check_only = false;  // change nothing; fail as the promotion would
};

// Sends other members the requests that bypass raft, over etcd's peer paths.
// Any thread. Each `reply` is called once, on any thread, and gets TimedOut if
// the leader does not respond within `timeout`.
class LeaderClient {
 public:
  virtual ~LeaderClient() = default;
  virtual void RenewLease(MemberId leader, LeaseId id, Duration timeout,
                          std::function<void(StatusOr<int64_t>)> reply) = 0;
  virtual void DescribeLease(
      MemberId leader, LeaseId id, bool with_keys, Duration timeout,
      std::function<void(StatusOr<LeaseDescription>)> reply) = 0;
  // `check_only` fails with Unimplemented if the leader's release lacks it.
  virtual void PromoteMember(
      MemberId leader, const Promotion& promotion,
      std::function<void(StatusOr<snapshot::Membership>)> reply) = 0;
  // Requests a member's hash of its keys. OutOfRange if the revision is
  // compacted or in the future there.
  virtual void HashKv(MemberId member, Revision revision,
                      std::function<void(StatusOr<MemberHash>)> reply) = 0;
  // The same with `extra` time before it times out, for a large database.
  virtual void SlowHashKv(MemberId member, Revision revision,
                          Duration /*extra*/,
                          std::function<void(StatusOr<MemberHash>)> reply) {
    HashKv(member, revision, std::move(reply));
  }
  // Requests any member's release.
  virtual void Release(MemberId member,
                       std::function<void(StatusOr<MemberRelease>)> reply) = 0;
  // Requests any member's own wall clock, in nanoseconds since 1970; 0 if it
  // reports none.
  virtual void ReadClock(
      MemberId /*member*/,
      const std::function<void(const StatusOr<int64_t>&)>& reply) {
    reply(0);
  }
  // Checks whether an HTTP server responds at one of `urls`, which belong to a
  // member that is new or about to be added.
  virtual void LookAt(const std::vector<std::string>& urls,
                      std::function<void(const Status&)> reply) = 0;
};

}  // namespace strata::node
