#ifndef STRATA_INCLUDE_STRATA_MEMBER_H_
#define STRATA_INCLUDE_STRATA_MEMBER_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "strata/audit_options.h"
#include "strata/cluster_member.h"
#include "strata/db.h"

// A member of a replicated cluster inside a program. Only the lines that open
// the store differ from a program that uses Db::Open:
//
//   auto db = strata::Member::Start(
//       "/var/lib/app", {.name = "a",
//                        .peers = {{"a", "http://10.0.0.1:2380"},
//                                  {"b", "http://10.0.0.2:2380"},
//                                  {"c", "http://10.0.0.3:2380"}}});
//   if (!db.ok()) return Fail(db.status());
//   auto ready = (*db)->WaitReady(std::chrono::seconds(30));
//   auto put = (*db)->Put("color", "blue");  // durable on a majority
//
// The other members may be programs like this one, or stratad. docs/member.md
// is the manual.
namespace strata {

class Member;

// PEM files. They are required if the port's URL is https, and refused if not.
struct MemberTlsOptions {
  std::string cert_file = {};
  std::string key_file = {};
  // If set, the other side must present a certificate that this CA has signed.
  std::string ca_file = {};
};

// What one member knows about the leader. It may be out of date, so use an
// Election (strata/election.h) for work that only one program may do.
struct Leadership {
  MemberId leader{};  // 0: none is known
  bool is_self = false;
  uint64_t term = 0;  // higher for each new leader

  bool operator==(const Leadership&) const = default;
};

struct MemberOptions {
  std::string name = "default";
  // The name and peer URL of every member, including this one. Once the
  // directory belongs to a cluster, the stored list is used instead; see
  // Member::UpdateMember. If empty, the member is single-node and opens no peer
  // port.
  std::map<std::string, std::string> peers = {};
  // If false, a member with an empty directory creates the cluster of `peers`
  // together with the others. If true, it joins that cluster, which must be
  // running and, without auto_rejoin, must have added it (Member::AddMember).
  bool join = false;
  // Clusters that are created with different tokens never mix.
  std::string cluster_token = "etcd-cluster";

  // If set, serves etcd's API, /metrics and /console at this URL.
  std::string client_url = {};
  // If set, serves only /metrics and the health checks at this URL.
  std::string metrics_url = {};
  // Where to listen, if not at the member's own peer URL or at `client_url`.
  // Required if that URL's host is not an IP address or localhost.
  std::string listen_peer_url = {};
  std::string listen_client_url = {};
  MemberTlsOptions peer_tls = {};
  MemberTlsOptions client_tls = {};  // also for metrics_url

  // The election timeout must be at least five heartbeat intervals.
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  Duration election_timeout = std::chrono::seconds(1);
  // Log entries between raft snapshots; 0: stratad's default. A member that has
  // missed more entries than the leader keeps receives the whole database.
  uint64_t snapshot_count = 0;
  // Transfers leadership to another member whenever possible.
  bool avoid_leadership = false;
  // If the directory is lost or damaged, rejoins the cluster under a new id.
  // Set it on all members. See docs/operate.md.
  bool auto_rejoin = false;
  // Removes all other members at the start. For a cluster that has permanently
  // lost its majority; writes that this member had not received are lost.
  // Ignored if the previous start had it too.
  bool force_new_cluster = false;

  // Called after leadership() has changed; changes in quick succession may be
  // reported as one. Calls come one at a time, on a thread of their own, and
  // never after Close has returned. The callback may use the Member, but must
  // not destroy it, and Close returns FailedPrecondition there. If it throws,
  // that is logged.
  std::function<void(Member&, const Leadership&)> on_leadership = nullptr;

  // Storage, limits, compaction, local_reads, the logger and on_fatal. The name
  // and URLs in it are ignored. A member needs the btree backend and the
  // default durability, and cannot be read_only, in_memory or use replication.
  DbOptions db = {};

  // After a permanent loss of the majority, or on copied directories: the
  // member with this name becomes a cluster of one, at its URL in `peers`, and
  // the others rejoin it. Acts once for each `recovery_id`, such as the date.
  // Set both, and auto_rejoin, on all members. The named member waits, and
  // WaitReady says why, if another has later writes.
  std::string recover_from = {};
  std::string recovery_id = {};
  // Members do not create an empty cluster if db.archive has data. With the
  // first option they restore it, for which several members need auto_rejoin;
  // with the second they start empty anyway, also if it cannot be read. The
  // second also lets a member that has had an archive start without one.
  bool restore_from_archive = false;
  bool ignore_archived_data = false;
  // With recover_from: gives up the later writes of other members.
  bool recovery_discard_later_commits = false;
  // A recovery, a forced new cluster and a restore move the revision a billion
  // ahead, so that those of lost writes are not used again. This prevents that,
  // and is safe only if no client has seen a lost write.
  bool keep_revision = false;

  // Records the calls of clients at `client_url`, but not the program's own.
  AuditOptions audit = {};
};

// Thread-safe. The contract of Db applies, and in addition:
//
// - Any member accepts writes and forwards them to the leader. A write returns
//   when it is durable on a majority and visible on this member.
// - A call that needs a majority waits for one for five seconds and two
//   election timeouts, and then returns Unavailable.
// - After Unavailable, DataLoss or the error that stopped the member, a write
//   may have been applied, or may still be. After any other error it was not
//   applied. No write is applied twice.
// - Reads are linearizable: they see every write that was acknowledged before,
//   by any member. DbOptions::local_reads and NewLocalView read this member's
//   copy instead, which needs no majority and may be stale. A member that is
//   new, or rejoins, has no copy until it has caught up once: such reads return
//   Unavailable, and revision() returns its earlier value, or 0.
// - Watches and leases continue when the leader changes; a new leader resets
//   the TTL of each lease. GetLease counts in whole seconds, and only the
//   leader lists leases in the order in which they expire.
// - The program owns the files, so its calls act as root if authentication is
//   enabled. Clients at `client_url` must log in.
// - If its disk fails, or it is removed from the cluster, the member stops: it
//   closes its ports, calls DbOptions::on_fatal if that is set, and returns the
//   error from every later call.
// - Close transfers leadership first. It does not wait for a majority: calls
//   that do return Unavailable, and it starts no automatic compaction.
//
// A Member ends the process only if an internal invariant fails, or a mapped
// file is truncated while a result points into it. It raises no SIGPIPE and
// changes no resource limit. Like every Db, it handles only SIGBUS, and only in
// its own mapped files. Several can run in one process.
class Member : public Db {
 public:
  // Opens or creates `directory`, and listens. Does not wait for an election.
  // Returns Db::Open's errors, or an error that names a URL that cannot be
  // bound or a TLS file that cannot be used. With auto_rejoin and an empty or
  // damaged directory, it returns before it opens the directory or listens at
  // `client_url`; WaitReady and DbOptions::on_fatal report later errors.
  //
  // To turn a directory of Db::Open into a cluster, start it with only itself
  // in `peers`, and add the others. From then on, start it with all members in
  // `peers` and with `join`, or the loss of its directory creates a second
  // cluster that runs until another member reaches it. Db::Open opens it again
  // once the others have all been removed.
  static StatusOr<std::unique_ptr<Member>> Start(const std::string& directory,
                                                 MemberOptions options = {});

  // Waits until there is a leader and this member has caught up with it.
  // Returns DeadlineExceeded after `timeout`, or up to a second later;
  // Duration::max() is no limit. Without a leader, the error names the members
  // that cannot be reached.
  virtual Status WaitReady(Duration timeout) = 0;

  // 0 while auto_rejoin is waiting for the other members.
  virtual MemberId id() const = 0;
  virtual Leadership leadership() const = 0;

  // --- Membership. A change that would endanger the majority is refused, with
  // etcd's error. ---

  virtual StatusOr<std::vector<ClusterMember>> Members() const = 0;
  // Adds a member, which must then be started with `join`. It votes once it has
  // caught up. With auto_rejoin, its first start replaces the returned id; get
  // the new one from Members().
  virtual StatusOr<MemberId> AddMember(const std::string& peer_url) = 0;
  // Like AddMember, but the member does not vote until it is promoted.
  virtual StatusOr<MemberId> AddLearner(const std::string& peer_url) = 0;
  // Returns FailedPrecondition until the learner has caught up.
  virtual Status PromoteLearner(MemberId id) = 0;
  virtual Status RemoveMember(MemberId id) = 0;
  // Returns FailedPrecondition unless this member leads and `to` votes.
  virtual Status MoveLeader(MemberId to) = 0;
  // Changes the URL at which the others reach a member. To move a member, close
  // it, call this on another one, and start it with the new URL in `peers`.
  virtual Status UpdateMember(MemberId /*id*/,
                              const std::string& /*peer_url*/) {
    return UnimplementedError("this subclass of Member has no UpdateMember");
  }
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_MEMBER_H_
