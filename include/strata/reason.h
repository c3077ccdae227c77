#ifndef STRATA_INCLUDE_STRATA_REASON_H_
#define STRATA_INCLUDE_STRATA_REASON_H_

#include <string_view>

namespace strata {

// Why an operation failed, in more detail than its Code. Decide by this, never
// by a message:
//
//   if (status.reason() == strata::Reason::kLockHeld) ...
//
// Numbers and names are permanent. Later versions add reasons, also to errors
// that have none today.
enum class Reason {
  kNone = 0,  // OK, or the code says all that is known

  // Strata's own errors.

  // An allocation failed.
  kOutOfMemory = 1,
  // The process is short of descriptors, threads or address space.
  kShortage = 2,
  // Another process, or another Db, has the directory open.
  kLockHeld = 3,
  // A disk is full, or that of the member that responded is nearly full.
  kDiskFull = 4,
  // A file has a format that this version cannot read.
  kUnsupportedFormat = 5,
  // The directory belongs to a member of a cluster.
  kClusterDirectory = 6,
  // The destination of a restore is not empty.
  kDirectoryNotEmpty = 7,
  // The log lacks entries that no snapshot covers.
  kLogSegmentMissing = 8,
  // Raft's log contradicts what the member once acknowledged.
  kLogContradicted = 9,
  // This member was removed from its cluster.
  kMemberRemoved = 10,
  // A peer forced a new cluster without this member.
  kMemberSuperseded = 11,
  // This member's peers have another history.
  kForeignHistory = 12,
  // The archive has several lineages; choose a timeline.
  kTimelineRequired = 13,
  // A number in a flag or a file is too large.
  kNumberOutOfRange = 14,
  // A response exceeds ClientOptions::max_answer_bytes.
  kResponseTooLarge = 15,
  // A client reached no member before its deadline.
  kNoMemberAvailable = 16,
  // A TLS handshake failed, or only one side uses TLS.
  kTlsMismatch = 17,
  // A plug-in's log no longer has what this instance applied.
  kSharedLogLost = 18,
  // Stored bytes are wrong or unreadable. The message names the file.
  kDamaged = 19,
  // The system or an object store denied access to a file or an object.
  kAccessDenied = 20,
  // An archived object is in a storage class that must be restored first.
  kColdObject = 21,
  // A recovery would give up commits that a running member has.
  kLaterCommits = 22,
  // The key file has no key for an archived object, or forbids plain objects.
  kArchiveKeyMissing = 23,
  // A clock jumped, or members' clocks differed, around the requested time.
  kAmbiguousTime = 24,
  // The revisions around the requested time have no times.
  kTimeNotRecorded = 25,
  // The server is etcd or an older Strata, and keeps no times.
  kTimesUnsupported = 26,
  // A server or a member of its cluster does not support keys with a TTL.
  kDeadlinesUnsupported = 27,
  // The same for rules that keep history, and for purges.
  kKeepUnsupported = 28,
  // A transaction's function has tried to write past the transaction.
  kOwnWrite = 65,
  // There is data under the name of a lock or an election.
  kLockNameInUse = 66,
  // A condition of Transaction::Require, such as a lock, does not hold.
  kRequirementFailed = 70,

  // The errors of etcd's API, with etcd's codes and messages. A Client reports
  // them for etcd's servers too.

  kCompacted = 100,       // the revision was compacted
  kFutureRevision = 101,  // the revision does not exist yet
  kKeyNotFound = 102,     // for a put that keeps the value or the lease
  kLeaseNotFound = 103,
  kLeaseExists = 104,
  kLeaseTtlTooLarge = 105,
  kTooManyRequests = 106,
  kRequestTooLarge = 107,
  kNoSpace = 108,   // the quota is reached
  kCorrupt = 109,   // the CORRUPT alarm is raised
  kStopped = 110,   // also: the Db was closed
  kTimedOut = 111,  // a write may or may not have been applied
  kTimedOutLeaderFailed = 112,
  kLeaderChanged = 113,
  kNoLeader = 114,
  kNotLeader = 115,
  kBadLeaderTransferee = 116,
  kTimedOutTransfer = 117,
  kNotCapable = 118,
  kNotSupportedForLearner = 119,
  kMemberNotFound = 120,
  kMemberExists = 121,
  kPeerUrlExists = 122,
  kNotEnoughStarted = 123,
  kBadMemberUrls = 124,
  kNotLearner = 125,
  kLearnerNotReady = 126,
  kTooManyLearners = 127,
  kUnhealthyCluster = 128,
  kWrongDowngradeFormat = 129,
  kInvalidDowngradeTarget = 130,
  kClusterVersionNotFound = 131,
  kDowngradeInProgress = 132,
  kNoDowngrade = 133,
  kEmptyKey = 134,
  kValueProvided = 135,
  kLeaseProvided = 136,
  kTooManyOps = 137,
  kDuplicateKey = 138,
  kInvalidSortOption = 139,
  kRootUserNotExist = 140,
  kRootRoleNotExist = 141,
  kUserExists = 142,
  kUserEmpty = 143,  // the call needs a login
  kUserNotFound = 144,
  kRoleExists = 145,
  kRoleNotFound = 146,
  kRoleEmpty = 147,
  kAuthFailed = 148,
  kNoPasswordUser = 149,
  kPermissionNotGiven = 150,
  kPermissionDenied = 151,
  kRoleNotGranted = 152,
  kPermissionNotGranted = 153,
  kAuthNotEnabled = 154,
  kInvalidAuthToken = 155,
  kInvalidAuthManagement = 156,
  kAuthOldRevision = 157,
};

// "lock_held" for kLockHeld, as C and Python report it; "" for kNone. The text
// is static and ends with a zero byte.
std::string_view ReasonName(Reason reason);

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REASON_H_
