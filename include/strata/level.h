#ifndef STRATA_INCLUDE_STRATA_LEVEL_H_
#define STRATA_INCLUDE_STRATA_LEVEL_H_

#include <string>
#include <string_view>

#include "strata/status.h"

namespace strata {

// The etcd release that a member is compatible with (--etcd-level): the latest
// patch release of 3.4, 3.5, 3.6 or 3.7. Each difference in behaviour between
// those releases is a method of this value type.
class Level {
 public:
  // Parses "3.4" to "3.7". Returns InvalidArgument for any other text.
  static StatusOr<Level> Parse(std::string_view text);
  // The level of a cluster version such as "3.4.0". Versions before 3.4 map
  // to 3.4; versions after 3.7 return FailedPrecondition.
  static StatusOr<Level> OfClusterVersion(std::string_view version);
  static constexpr Level V3_4() { return Level(4); }
  static constexpr Level V3_5() { return Level(5); }
  static constexpr Level V3_6() { return Level(6); }
  static constexpr Level V3_7() { return Level(7); }

  std::string ToString() const;        // "3.5"
  std::string ClusterVersion() const;  // "3.5.0"
  // The version reported to clients and peers, such as "3.5.33". Clients use it
  // to detect features.
  std::string ServerVersion() const;

  // From 3.5 on the meta table holds the term of the applied index too.
  bool StoresTerm() const { return minor_ >= 5; }
  // From 3.5 on the log's snapshot records list the members (ConfState).
  bool StoresConfState() const { return minor_ >= 5; }
  // From 3.5 on the meta table lists them too, so they affect Hash.
  bool HashesConfState() const { return minor_ >= 5; }
  // etcd's `member update` marks a learner as a voter in the members table but
  // not in raft, after which it cannot be promoted (3.4, 3.5 up to 3.5.30, 3.6
  // up to 3.6.11).
  bool UpdateReplacesLearnerMark() const { return minor_ < 7; }
  // From 3.6 on the meta table holds the storage version, while the cluster
  // version is 3.6 or later, and Status and /version report it.
  bool StoresStorageVersion() const { return minor_ >= 6; }
  // From 3.6 on a lease's remaining TTL at its last checkpoint is stored in the
  // lease table (before: only in memory).
  bool StoresLeaseCheckpoints() const { return minor_ >= 6; }
  // A compaction records the hash of the remaining data. HashKV returns that
  // hash with the previous compaction as its compact revision.
  bool CompactionsLeaveHashes() const { return minor_ >= 5; }
  // All members serve HashKV at the compaction revision itself (in 3.4, only
  // later patch releases do).
  bool AllHashCompactRevision() const { return minor_ >= 5; }
  // The HashKV response includes the revision that was hashed.
  bool AnswersHashRevision() const { return minor_ >= 6; }
  // An alarm of any type can be raised, even one that has no effect.
  bool RaisesAnyAlarm() const { return minor_ == 4; }
  // NOSPACE rejects a put in a nested transaction too.
  bool NoSpaceRefusesNestedPuts() const { return minor_ >= 5; }
  // MemberAdd needs a quorum of the enlarged cluster to be up; before: all
  // voters.
  bool AddsVoterWhileOneIsDown() const { return minor_ >= 5; }
  // /health gives a reason for failure, and a learner is not ready (/readyz).
  bool ExplainsHealth() const { return minor_ >= 5; }
  // The JSON gateway has a path for HashKV.
  bool GatewayServesHashKv() const { return minor_ >= 5; }
  // The JSON gateway reads messages as Go's protojson: bytes may be in either
  // alphabet of base64, padded or not. Its errors are {code, message}. Before:
  // as Go's encoding/json; {error, message, code}, and plain text for what it
  // does not serve.
  bool GatewayIsProtoJson() const { return minor_ >= 6; }
  // The Alarm response has a header.
  bool AnswersAlarmHeader() const { return minor_ >= 5; }
  // A request rejected because the cluster is not ready, or because this member
  // is a learner, returns FailedPrecondition; before: Unavailable.
  bool RefusesAsFailedPrecondition() const { return minor_ >= 6; }
  // The CORRUPT alarm identifies the inconsistent member; before: no member.
  bool NamesCorruptMember() const { return minor_ >= 6; }
  // A simple token ends in the index of the log entry that created it; from 3.5
  // on, in the index of the previous entry.
  bool TokensNameTheirEntry() const { return minor_ == 4; }
  // While auth is on, MemberList requires authentication at every level.
  bool ListsMembersToUsers() const { return true; }
  // Permission errors in Maintenance have the text of etcd's auth package, and
  // no status code.
  bool RefusesMaintenanceInOldWords() const { return minor_ <= 5; }
  // The Auth service has AuthStatus.
  bool ServesAuthStatus() const { return minor_ >= 5; }
  // Any client may call AuthStatus; before: only root.
  bool TellsAuthStatusToAll() const { return minor_ >= 7; }
  // The role "root" may read and write all keys, and RoleGet reports that.
  bool TellsRootPermission() const { return minor_ >= 6; }
  // Each member hashes a new password when it applies the entry, so the log
  // contains the password; from 3.5 on the log contains the hash.
  bool LogsPasswords() const { return minor_ == 4; }
  // Member attributes and the cluster version are proposed as v2 requests
  // before 3.6, as their own entry types from 3.6 on. 3.7 cannot read v2
  // requests.
  bool ProposesV2Requests() const { return minor_ < 6; }

  // A running member exits if the cluster version falls below its own.
  bool EndsWhenVersionFalls() const { return minor_ == 5; }
  // The next release, which may not be a supported one.
  constexpr Level Next() const { return Level(minor_ + 1); }

  friend constexpr auto operator<=>(Level, Level) = default;

 private:
  explicit constexpr Level(int minor) : minor_(minor) {}
  int minor_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_LEVEL_H_
