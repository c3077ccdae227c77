#ifndef STRATA_INCLUDE_STRATA_LEVEL_H_
#define STRATA_INCLUDE_STRATA_LEVEL_H_

#include <string>
#include <string_view>

#include "strata/status.h"

namespace strata {

// The etcd release whose rules a member follows (--etcd-level): the newest
// patch release of 3.4, 3.5, 3.6 or 3.7. All that differs between them is asked
// of this one class, here and nowhere else; docs/levels.md says the same in
// prose. A value.
class Level {
 public:
  // "3.4" to "3.7"; InvalidArgument names them otherwise.
  static StatusOr<Level> Parse(std::string_view text);
  // Of a cluster version such as "3.4.0"; before 3.4 counts as 3.4. A later
  // one than is known here is FailedPrecondition.
  static StatusOr<Level> OfClusterVersion(std::string_view version);
  static constexpr Level V3_4() { return Level(4); }
  static constexpr Level V3_5() { return Level(5); }
  static constexpr Level V3_6() { return Level(6); }
  static constexpr Level V3_7() { return Level(7); }

  std::string ToString() const;        // "3.5"
  std::string ClusterVersion() const;  // "3.5.0"
  // The release that clients and members are told: "3.5.33". Clients choose by
  // it what they ask for.
  std::string ServerVersion() const;

  // From 3.5 on the meta table holds the term of the applied index too.
  bool StoresTerm() const { return minor_ >= 5; }
  // From 3.5 on the log's snapshot records name the members (ConfState).
  bool StoresConfState() const { return minor_ >= 5; }
  // From 3.5 on the meta table names them too, and so counts in Hash.
  bool HashesConfState() const { return minor_ >= 5; }
  // `member update` by etcd makes a voter of a learner in the members table,
  // though not for raft: it can then not be promoted (3.4, 3.5 up to 3.5.30,
  // 3.6 up to 3.6.11).
  bool UpdateReplacesLearnerMark() const { return minor_ < 7; }
  // From 3.6 on the meta table holds the storage version, as long as the
  // cluster's version is that of such a level, and Status and /version tell it.
  bool StoresStorageVersion() const { return minor_ >= 6; }
  // From 3.6 on what is left of a lease at its last checkpoint is kept in the
  // lease table (before: in memory alone).
  bool StoresLeaseCheckpoints() const { return minor_ >= 6; }
  // A compaction leaves the hash of what it has left, for which HashKV answers
  // with the compaction before as its last.
  bool CompactionsLeaveHashes() const { return minor_ >= 5; }
  // All members answer HashKV for the compaction revision itself (of 3.4 the
  // later ones do).
  bool AllHashCompactRevision() const { return minor_ >= 5; }
  // HashKV's answer names the revision it was computed at.
  bool AnswersHashRevision() const { return minor_ >= 6; }
  // An alarm of any kind can be raised, also one that does nothing.
  bool RaisesAnyAlarm() const { return minor_ == 4; }
  // NOSPACE refuses a put in a nested transaction too.
  bool NoSpaceRefusesNestedPuts() const { return minor_ >= 5; }
  // MemberAdd needs a quorum of the enlarged cluster to be up; before: all
  // voters.
  bool AddsVoterWhileOneIsDown() const { return minor_ >= 5; }
  // /health says why not, and a learner is not ready (/readyz).
  bool ExplainsHealth() const { return minor_ >= 5; }
  // The JSON gateway has a path for HashKV.
  bool GatewayServesHashKv() const { return minor_ >= 5; }
  // The JSON gateway reads messages as Go's protojson: bytes may be in either
  // alphabet of base64, padded or not. Its errors are {code, message}. Before:
  // as Go's encoding/json; {error, message, code}, and plain text for what it
  // does not serve.
  bool GatewayIsProtoJson() const { return minor_ >= 6; }
  // The answer to Alarm has a header.
  bool AnswersAlarmHeader() const { return minor_ >= 5; }
  // What is refused as the cluster is not there yet, or this member is a
  // learner, is FailedPrecondition; before: Unavailable.
  bool RefusesAsFailedPrecondition() const { return minor_ >= 6; }
  // The CORRUPT alarm names the member whose keys are wrong; before: nobody.
  bool NamesCorruptMember() const { return minor_ >= 6; }
  // A simple token ends in the number of the log entry that it comes from;
  // from 3.5 on in that of the entry before.
  bool TokensNameTheirEntry() const { return minor_ == 4; }
  // While auth is on, MemberList needs a login in every announced release.
  bool ListsMembersToUsers() const { return true; }
  // What a user may not do in Maintenance is refused in the words of etcd's
  // auth package, without a code.
  bool RefusesMaintenanceInOldWords() const { return minor_ <= 5; }
  // Auth has AuthStatus.
  bool ServesAuthStatus() const { return minor_ >= 5; }
  // It answers everybody; before: root alone.
  bool TellsAuthStatusToAll() const { return minor_ >= 7; }
  // The role "root" may read and write all keys, and says so when it is asked.
  bool TellsRootPermission() const { return minor_ >= 6; }
  // Members hash a new password themselves, each when it applies the entry, so
  // the log has to have it; from 3.5 on the log has the hash.
  bool LogsPasswords() const { return minor_ == 4; }
  // Member attributes and the cluster version are proposed as v2 requests
  // before 3.6, as their own entry types from 3.6 on. 3.7 cannot read v2
  // requests.
  bool ProposesV2Requests() const { return minor_ < 6; }

  // A member ends if the cluster's version falls below its own while it runs.
  bool EndsWhenVersionFalls() const { return minor_ == 5; }
  // The release after it, which may not be one that is known here.
  constexpr Level Next() const { return Level(minor_ + 1); }

  friend constexpr auto operator<=>(Level, Level) = default;

 private:
  explicit constexpr Level(int minor) : minor_(minor) {}
  int minor_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_LEVEL_H_
