#include "strata/reason.h"

#include <utility>

#include "base/check.h"
#include "base/etcd_errors.h"

namespace strata {
namespace {

struct ReasonRow {
  Reason reason;
  std::string_view name;
  // For the errors of etcd's API.
  Code code = Code::kOk;
  std::string_view message = {};
};

constexpr ReasonRow kReasons[] = {
    {Reason::kOutOfMemory, "out_of_memory"},
    {Reason::kShortage, "shortage"},
    {Reason::kLockHeld, "lock_held"},
    {Reason::kDiskFull, "disk_full"},
    {Reason::kUnsupportedFormat, "unsupported_format"},
    {Reason::kClusterDirectory, "cluster_directory"},
    {Reason::kDirectoryNotEmpty, "directory_not_empty"},
    {Reason::kLogSegmentMissing, "log_segment_missing"},
    {Reason::kLogContradicted, "log_contradicted"},
    {Reason::kMemberRemoved, "member_removed"},
    {Reason::kMemberSuperseded, "member_superseded"},
    {Reason::kForeignHistory, "foreign_history"},
    {Reason::kTimelineRequired, "timeline_required"},
    {Reason::kNumberOutOfRange, "number_out_of_range"},
    {Reason::kResponseTooLarge, "response_too_large"},
    {Reason::kNoMemberAvailable, "no_member_available"},
    {Reason::kTlsMismatch, "tls_mismatch"},
    {Reason::kSharedLogLost, "shared_log_lost"},
    {Reason::kDamaged, "damaged"},
    {Reason::kAccessDenied, "access_denied"},
    {Reason::kColdObject, "cold_object"},
    {Reason::kLaterCommits, "later_commits"},
    {Reason::kArchiveKeyMissing, "archive_key_missing"},
    {Reason::kAmbiguousTime, "ambiguous_time"},
    {Reason::kTimeNotRecorded, "time_not_recorded"},
    {Reason::kTimesUnsupported, "times_unsupported"},
    {Reason::kDeadlinesUnsupported, "deadlines_unsupported"},
    {Reason::kKeepUnsupported, "keep_unsupported"},
    {Reason::kOwnWrite, "own_write"},
    {Reason::kLockNameInUse, "lock_name_in_use"},
    {Reason::kRequirementFailed, "requirement_failed"},
    {Reason::kCompacted, "compacted", Code::kOutOfRange,
     "etcdserver: mvcc: required revision has been compacted"},
    {Reason::kFutureRevision, "future_revision", Code::kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {Reason::kKeyNotFound, "key_not_found", Code::kInvalidArgument,
     "etcdserver: key not found"},
    {Reason::kLeaseNotFound, "lease_not_found", Code::kNotFound,
     "etcdserver: requested lease not found"},
    {Reason::kLeaseExists, "lease_exists", Code::kFailedPrecondition,
     "etcdserver: lease already exists"},
    {Reason::kLeaseTtlTooLarge, "lease_ttl_too_large", Code::kOutOfRange,
     "etcdserver: too large lease TTL"},
    {Reason::kTooManyRequests, "too_many_requests", Code::kResourceExhausted,
     "etcdserver: too many requests"},
    {Reason::kRequestTooLarge, "request_too_large", Code::kInvalidArgument,
     "etcdserver: request is too large"},
    {Reason::kNoSpace, "no_space", Code::kResourceExhausted,
     "etcdserver: mvcc: database space exceeded"},
    {Reason::kCorrupt, "corrupt", Code::kDataLoss,
     "etcdserver: corrupt cluster"},
    {Reason::kStopped, "stopped", Code::kUnavailable,
     "etcdserver: server stopped"},
    {Reason::kTimedOut, "timed_out", Code::kUnavailable,
     "etcdserver: request timed out"},
    {Reason::kTimedOutLeaderFailed, "timed_out_leader_failed",
     Code::kUnavailable,
     "etcdserver: request timed out, possibly due to previous leader failure"},
    {Reason::kLeaderChanged, "leader_changed", Code::kUnavailable,
     "etcdserver: leader changed"},
    {Reason::kNoLeader, "no_leader", Code::kUnavailable,
     "etcdserver: no leader"},
    {Reason::kNotLeader, "not_leader", Code::kFailedPrecondition,
     "etcdserver: not leader"},
    {Reason::kBadLeaderTransferee, "bad_leader_transferee",
     Code::kFailedPrecondition, "etcdserver: bad leader transferee"},
    {Reason::kTimedOutTransfer, "timed_out_transfer", Code::kUnavailable,
     "etcdserver: request timed out, leader transfer took too long"},
    {Reason::kNotCapable, "not_capable", Code::kUnavailable,
     "etcdserver: not capable"},
    {Reason::kNotSupportedForLearner, "not_supported_for_learner",
     Code::kUnavailable, "etcdserver: rpc not supported for learner"},
    {Reason::kMemberNotFound, "member_not_found", Code::kNotFound,
     "etcdserver: member not found"},
    {Reason::kMemberExists, "member_exists", Code::kFailedPrecondition,
     "etcdserver: member ID already exist"},
    {Reason::kPeerUrlExists, "peer_url_exists", Code::kFailedPrecondition,
     "etcdserver: Peer URLs already exists"},
    {Reason::kNotEnoughStarted, "not_enough_started", Code::kFailedPrecondition,
     "etcdserver: re-configuration failed due to not enough started members"},
    {Reason::kBadMemberUrls, "bad_member_urls", Code::kInvalidArgument,
     "etcdserver: given member URLs are invalid"},
    {Reason::kNotLearner, "not_learner", Code::kFailedPrecondition,
     "etcdserver: can only promote a learner member"},
    {Reason::kLearnerNotReady, "learner_not_ready", Code::kFailedPrecondition,
     "etcdserver: can only promote a learner member which is in sync with "
     "leader"},
    {Reason::kTooManyLearners, "too_many_learners", Code::kFailedPrecondition,
     "etcdserver: too many learner members in cluster"},
    {Reason::kUnhealthyCluster, "unhealthy_cluster", Code::kUnavailable,
     "etcdserver: unhealthy cluster"},
    {Reason::kWrongDowngradeFormat, "wrong_downgrade_format",
     Code::kInvalidArgument,
     "etcdserver: wrong downgrade target version format"},
    {Reason::kInvalidDowngradeTarget, "invalid_downgrade_target",
     Code::kInvalidArgument, "etcdserver: invalid downgrade target version"},
    {Reason::kClusterVersionNotFound, "cluster_version_not_found",
     Code::kFailedPrecondition,
     "etcdserver: cluster version not found during downgrade"},
    {Reason::kDowngradeInProgress, "downgrade_in_progress",
     Code::kFailedPrecondition,
     "etcdserver: cluster has a downgrade job in progress"},
    {Reason::kNoDowngrade, "no_downgrade", Code::kFailedPrecondition,
     "etcdserver: no inflight downgrade job"},
    {Reason::kEmptyKey, "empty_key", Code::kInvalidArgument,
     "etcdserver: key is not provided"},
    {Reason::kValueProvided, "value_provided", Code::kInvalidArgument,
     "etcdserver: value is provided"},
    {Reason::kLeaseProvided, "lease_provided", Code::kInvalidArgument,
     "etcdserver: lease is provided"},
    {Reason::kTooManyOps, "too_many_ops", Code::kInvalidArgument,
     "etcdserver: too many operations in txn request"},
    {Reason::kDuplicateKey, "duplicate_key", Code::kInvalidArgument,
     "etcdserver: duplicate key given in txn request"},
    {Reason::kInvalidSortOption, "invalid_sort_option", Code::kInvalidArgument,
     "etcdserver: invalid sort option"},
    {Reason::kRootUserNotExist, "root_user_not_exist",
     Code::kFailedPrecondition, "etcdserver: root user does not exist"},
    {Reason::kRootRoleNotExist, "root_role_not_exist",
     Code::kFailedPrecondition,
     "etcdserver: root user does not have root role"},
    {Reason::kUserExists, "user_exists", Code::kFailedPrecondition,
     "etcdserver: user name already exists"},
    {Reason::kUserEmpty, "user_empty", Code::kInvalidArgument,
     "etcdserver: user name is empty"},
    {Reason::kUserNotFound, "user_not_found", Code::kFailedPrecondition,
     "etcdserver: user name not found"},
    {Reason::kRoleExists, "role_exists", Code::kFailedPrecondition,
     "etcdserver: role name already exists"},
    {Reason::kRoleNotFound, "role_not_found", Code::kFailedPrecondition,
     "etcdserver: role name not found"},
    {Reason::kRoleEmpty, "role_empty", Code::kInvalidArgument,
     "etcdserver: role name is empty"},
    {Reason::kAuthFailed, "auth_failed", Code::kInvalidArgument,
     "etcdserver: authentication failed, invalid user ID or password"},
    {Reason::kNoPasswordUser, "no_password_user", Code::kUnknown,
     "auth: authentication failed, password was given for no password user"},
    {Reason::kPermissionNotGiven, "permission_not_given",
     Code::kInvalidArgument, "etcdserver: permission not given"},
    {Reason::kPermissionDenied, "permission_denied", Code::kPermissionDenied,
     "etcdserver: permission denied"},
    {Reason::kRoleNotGranted, "role_not_granted", Code::kFailedPrecondition,
     "etcdserver: role is not granted to the user"},
    {Reason::kPermissionNotGranted, "permission_not_granted",
     Code::kFailedPrecondition,
     "etcdserver: permission is not granted to the role"},
    {Reason::kAuthNotEnabled, "auth_not_enabled", Code::kFailedPrecondition,
     "etcdserver: authentication is not enabled"},
    {Reason::kInvalidAuthToken, "invalid_auth_token", Code::kUnauthenticated,
     "etcdserver: invalid auth token"},
    {Reason::kInvalidAuthManagement, "invalid_auth_management",
     Code::kInvalidArgument, "etcdserver: invalid auth management"},
    {Reason::kAuthOldRevision, "auth_old_revision", Code::kInvalidArgument,
     "etcdserver: revision of auth store is old"},
};

const ReasonRow* FindReason(Reason reason) {
  for (const ReasonRow& row : kReasons) {
    if (row.reason == reason) return &row;
  }
  return nullptr;
}

// Texts that are not one of etcd's fixed messages.
constexpr std::pair<std::string_view, Reason> kPhrases[] = {
    {"message larger than max", Reason::kRequestTooLarge},
    {": no space left: the disk of member ", Reason::kDiskFull},
    {"the member has been permanently removed", Reason::kMemberRemoved},
    {"cannot store a TTL: ", Reason::kDeadlinesUnsupported},
    {"cannot change kept history: ", Reason::kKeepUnsupported},
};

// A server may put text around a known message, or change its first word: etcd
// cancels a watch with "rpc error: code = Unknown desc = auth: invalid auth
// token". Some messages begin with another, so the longest match decides.
Reason ReasonIn(std::string_view text) {
  for (const auto& [phrase, reason] : kPhrases) {
    if (text.find(phrase) != text.npos) return reason;
  }
  Reason found = Reason::kNone;
  size_t longest = 0;
  for (const ReasonRow& row : kReasons) {
    if (row.message.empty()) continue;
    const std::string_view last = row.message.substr(row.message.rfind(": "));
    if (last.size() > longest && text.find(last) != text.npos) {
      found = row.reason;
      longest = last.size();
    }
  }
  return found;
}

}  // namespace

std::string_view ReasonName(Reason reason) {
  const ReasonRow* row = FindReason(reason);
  return row == nullptr ? "" : row->name;
}

Status EtcdError(Reason reason) {
  const ReasonRow* row = FindReason(reason);
  CHECK(row != nullptr && row->code != Code::kOk) << "not an error of etcd";
  return Status(row->code, std::string(row->message), reason);
}

Status ReceivedError(Code code, std::string message) {
  const Reason reason = ReasonIn(message);
  return Status(code, std::move(message), reason);
}

bool IsEtcdReason(Reason reason) {
  const ReasonRow* row = FindReason(reason);
  return row != nullptr && !row->message.empty();
}

}  // namespace strata
