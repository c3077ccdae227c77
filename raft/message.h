#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

// The messages between members. They have the fields and numbers of etcd's
// raftpb.Message, so the peer may run etcd 3.4 or later. Plain values.
//
// Each RPC of the paper (figures 2 and 13) is a pair of messages. AppendEntries
// is kAppend or kHeartbeat, RequestVote is kVote, and InstallSnapshot is
// kSnapshot, whose response is kAppendResponse.
namespace strata::raft {

// etcd's local types 0, 1, 10, 11 and 12 (hup, beat, unreachable, snapshot
// status, check quorum) are method calls here.
enum class MessageType : uint64_t {
  kPropose = 2,         // a follower's proposals, forwarded; term 0
  kAppend = 3,          // entries after (log_term, index), and the commit index
  kAppendResponse = 4,  // matches up to index; if reject, see reject_hint
  kVote = 5,            // index, log_term: the end of the candidate's log
  kVoteResponse = 6,
  kSnapshot = 7,
  kHeartbeat = 8,  // commit; context names a read round
  kHeartbeatResponse = 9,
  kTransferLeader = 13,  // to the leader; `from` is the target
  kTimeoutNow = 14,      // to the target: start an election (thesis 3.10)
  // entries[0].data is the reader's context; term 0 (thesis 6.4). log_term is
  // the reader's term, or 0 from etcd.
  kReadIndex = 15,
  kReadIndexResponse = 16,  // the same context, and the read index
  kPreVote = 17,            // term is the proposed term (thesis 9.6)
  kPreVoteResponse = 18,
};

// "MsgApp", as etcd's logs call it.
std::string_view MessageTypeName(MessageType type);

// The context of a vote request during a leadership transfer. Voters handle
// such a request even while they hear from a leader (thesis 4.2.3).
inline constexpr std::string_view kTransferContext = "CampaignTransfer";

// The type defines the meaning of each field. Unused fields are zero.
struct Message {
  MessageType type = MessageType::kPropose;
  MemberId to = {};
  MemberId from = {};
  Term term = {};      // of the sender, or 0
  Term log_term = {};  // of the entry at `index`, or at reject_hint
  LogIndex index = {};
  std::vector<Entry> entries = {};
  LogIndex commit = {};                   // the sender's commit index
  std::optional<Snapshot> snapshot = {};  // of kSnapshot only
  bool reject = false;
  // In a rejection: the highest index at which the logs may match (paper 5.3).
  LogIndex reject_hint = {};
  std::string context = {};
  // Strata only, and ignored by raft: node/cluster/lineage/greeting.h.
  std::string greeting = {};

  friend bool operator==(const Message&, const Message&) = default;
};

// Uses the encoding of etcd 3.4 and 3.5, in which an empty snapshot means none.
// Decoding skips unknown fields, and returns DataLoss for malformed bytes or a
// local message type.
std::string EncodeMessage(const Message& message);
StatusOr<Message> DecodeMessage(std::string_view bytes);

}  // namespace strata::raft
