#pragma once

#include <string>

#include "base/etcd_errors.h"
#include "base/status.h"

// The errors of a member, with etcd's codes and messages (base/reason.cc).
namespace strata::errors {

inline Status TooManyRequests() { return EtcdError(Reason::kTooManyRequests); }
inline Status RequestTooLarge() { return EtcdError(Reason::kRequestTooLarge); }
inline Status NoSpace() { return EtcdError(Reason::kNoSpace); }
// While the alarm is raised. Damage that a call finds is DataLoss too, but
// names the file and the offset.
inline Status Corrupt() { return EtcdError(Reason::kCorrupt); }
inline Status Stopped() { return EtcdError(Reason::kStopped); }

// The cluster has no leader, or a new one.
inline Status TimedOut() { return EtcdError(Reason::kTimedOut); }
inline Status TimedOutLeaderFailed() {
  return EtcdError(Reason::kTimedOutLeaderFailed);
}
inline Status LeaderChanged() { return EtcdError(Reason::kLeaderChanged); }
inline Status NoLeader() { return EtcdError(Reason::kNoLeader); }
inline Status NotLeader() { return EtcdError(Reason::kNotLeader); }
inline Status BadLeaderTransferee() {
  return EtcdError(Reason::kBadLeaderTransferee);
}
inline Status TimedOutTransfer() {
  return EtcdError(Reason::kTimedOutTransfer);
}
inline Status NotCapable() { return EtcdError(Reason::kNotCapable); }
inline Status NotSupportedForLearner() {
  return EtcdError(Reason::kNotSupportedForLearner);
}

// Membership changes.
inline Status MemberNotFound() { return EtcdError(Reason::kMemberNotFound); }
inline Status MemberExists() { return EtcdError(Reason::kMemberExists); }
inline Status PeerUrlExists() { return EtcdError(Reason::kPeerUrlExists); }
inline Status NotEnoughStarted() {
  return EtcdError(Reason::kNotEnoughStarted);
}
inline Status BadMemberUrls() { return EtcdError(Reason::kBadMemberUrls); }
inline Status NotLearner() { return EtcdError(Reason::kNotLearner); }
inline Status LearnerNotReady() { return EtcdError(Reason::kLearnerNotReady); }
// Why a learner is not promoted, in the text that etcd's members send to each
// other and use in metrics.
inline std::string PromotionReason(const Status& refusal) {
  if (refusal.reason() == Reason::kMemberNotFound)
    return "membership: ID not found";
  if (refusal.reason() == Reason::kNotLearner) {
    return "membership: can only promote a learner member";
  }
  return refusal.message();
}
inline Status TooManyLearners() { return EtcdError(Reason::kTooManyLearners); }
inline Status UnhealthyCluster() {
  return EtcdError(Reason::kUnhealthyCluster);
}

// Downgrades.
inline Status WrongDowngradeFormat() {
  return EtcdError(Reason::kWrongDowngradeFormat);
}
inline Status InvalidDowngradeTarget() {
  return EtcdError(Reason::kInvalidDowngradeTarget);
}
inline Status ClusterVersionNotFound() {
  return EtcdError(Reason::kClusterVersionNotFound);
}
inline Status DowngradeInProgress() {
  return EtcdError(Reason::kDowngradeInProgress);
}
inline Status NoDowngrade() { return EtcdError(Reason::kNoDowngrade); }

// Invalid requests, which are never proposed.
inline Status EmptyKey() { return EtcdError(Reason::kEmptyKey); }
inline Status ValueProvided() { return EtcdError(Reason::kValueProvided); }
inline Status LeaseProvided() { return EtcdError(Reason::kLeaseProvided); }
inline Status TooManyOps() { return EtcdError(Reason::kTooManyOps); }
inline Status DuplicateKey() { return EtcdError(Reason::kDuplicateKey); }
inline Status InvalidSortOption() {
  return EtcdError(Reason::kInvalidSortOption);
}

// Users, roles and permissions.
inline Status RootUserNotExist() {
  return EtcdError(Reason::kRootUserNotExist);
}
inline Status RootRoleNotExist() {
  return EtcdError(Reason::kRootRoleNotExist);
}
inline Status UserExists() { return EtcdError(Reason::kUserExists); }
inline Status UserEmpty() { return EtcdError(Reason::kUserEmpty); }
inline Status UserNotFound() { return EtcdError(Reason::kUserNotFound); }
inline Status RoleExists() { return EtcdError(Reason::kRoleExists); }
inline Status RoleNotFound() { return EtcdError(Reason::kRoleNotFound); }
inline Status RoleEmpty() { return EtcdError(Reason::kRoleEmpty); }
inline Status AuthFailed() { return EtcdError(Reason::kAuthFailed); }
inline Status NoPasswordUser() { return EtcdError(Reason::kNoPasswordUser); }
inline Status PermissionNotGiven() {
  return EtcdError(Reason::kPermissionNotGiven);
}
inline Status PermissionDenied() {
  return EtcdError(Reason::kPermissionDenied);
}
inline Status RoleNotGranted() { return EtcdError(Reason::kRoleNotGranted); }
inline Status PermissionNotGranted() {
  return EtcdError(Reason::kPermissionNotGranted);
}
inline Status AuthNotEnabled() { return EtcdError(Reason::kAuthNotEnabled); }
inline Status InvalidAuthToken() {
  return EtcdError(Reason::kInvalidAuthToken);
}
inline Status InvalidAuthManagement() {
  return EtcdError(Reason::kInvalidAuthManagement);
}
inline Status AuthOldRevision() { return EtcdError(Reason::kAuthOldRevision); }

}  // namespace strata::errors
