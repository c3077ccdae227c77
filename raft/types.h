#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"

// The plain values of a replicated log. They use the encodings of etcd's
// raftpb, so that etcd and Strata can read each other's logs.
//
// Indexes and terms start at 1 (paper 5.1, 5.3); 0 means "before the first".
namespace strata::raft {

enum class EntryType : uint64_t {
  kNormal = 0,
  kConfChange = 1,    // data is a ConfChange
  kConfChangeV2 = 2,  // data is a ConfChangeV2
};

struct Entry {
  Term term = {};
  LogIndex index = {};
  EntryType type = EntryType::kNormal;
  // Empty for the no-op with which a leader starts its term (paper 8).
  std::string data = {};

  friend bool operator==(const Entry&, const Entry&) = default;
};

// The state that survives a restart (paper, figure 2: "persistent state";
// thesis 3.8), and the commit index.
struct HardState {
  Term term = {};
  MemberId vote = {};    // votedFor in `term`; 0: none
  LogIndex commit = {};  // a lower bound of commitIndex

  friend bool operator==(const HardState&, const HardState&) = default;
};

// The stored form of a Configuration (configuration.h); each list is sorted.
// voters_outgoing is empty except during joint consensus (thesis 4.3).
struct ConfState {
  std::vector<MemberId> voters = {};
  std::vector<MemberId> learners = {};
  std::vector<MemberId> voters_outgoing = {};
  std::vector<MemberId> learners_next = {};  // of voters_outgoing
  bool auto_leave = false;  // the leader ends the joint configuration by itself

  friend bool operator==(const ConfState&, const ConfState&) = default;
};

enum class ConfChangeType : uint64_t {
  kAddNode = 0,  // adds a voter, or promotes a learner
  kRemoveNode = 1,
  kUpdateNode = 2,      // no effect on raft; see the context
  kAddLearnerNode = 3,  // adds a learner, or demotes a voter
};

// A single-server configuration change (thesis 4.1).
struct ConfChange {
  uint64_t id = 0;  // of the proposal
  ConfChangeType type = ConfChangeType::kAddNode;
  MemberId node = {};
  std::string context = {};  // JSON of the member, as etcd writes it

  friend bool operator==(const ConfChange&, const ConfChange&) = default;
};

// How a ConfChangeV2 gets from the old voters to the new ones.
enum class ConfChangeTransition : uint64_t {
  kAuto = 0,  // in one step if one voter changes, else by kJointImplicit
  kJointImplicit = 1,  // a joint configuration that the leader ends by itself
  kJointExplicit = 2,  // one that ends with an empty ConfChangeV2
};

struct ConfChangeSingle {
  ConfChangeType type = ConfChangeType::kAddNode;
  MemberId node = {};

  friend bool operator==(const ConfChangeSingle&,
                         const ConfChangeSingle&) = default;
};

// An atomic set of changes (thesis 4.3). An empty one with kAuto leaves joint
// consensus.
struct ConfChangeV2 {
  ConfChangeTransition transition = ConfChangeTransition::kAuto;
  std::vector<ConfChangeSingle> changes = {};
  std::string context = {};

  bool LeavesJoint() const {
    return transition == ConfChangeTransition::kAuto && changes.empty();
  }

  friend bool operator==(const ConfChangeV2&, const ConfChangeV2&) = default;
};

// A snapshot's last included index and term, and the configuration at that
// index (paper 7, thesis 5.1).
struct SnapshotMetadata {
  ConfState conf_state = {};
  LogIndex index = {};  // 0: there is none
  Term term = {};

  friend bool operator==(const SnapshotMetadata&,
                         const SnapshotMetadata&) = default;
};

struct Snapshot {
  std::string data = {};  // opaque to raft
  SnapshotMetadata metadata = {};

  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

// The same change in the other form.
ConfChangeV2 AsV2(const ConfChange& change);

// The encoders produce the same bytes as etcd. The decoders return DataLoss for
// malformed input.
std::string EncodeEntry(const Entry& entry);
void AppendEntry(std::string* out, const Entry& entry);
// Stores the part of an encoded entry that precedes its data, and returns the
// end of that.
inline constexpr size_t kMaxEntryHeadBytes = 40;
char* StoreEntryHead(char* out, const Entry& entry);
StatusOr<Entry> DecodeEntry(std::string_view bytes);
std::string EncodeHardState(const HardState& state);
StatusOr<HardState> DecodeHardState(std::string_view bytes);
std::string EncodeConfState(const ConfState& state);
StatusOr<ConfState> DecodeConfState(std::string_view bytes);
std::string EncodeConfChange(const ConfChange& change);
StatusOr<ConfChange> DecodeConfChange(std::string_view bytes);
std::string EncodeConfChangeV2(const ConfChangeV2& change);
StatusOr<ConfChangeV2> DecodeConfChangeV2(std::string_view bytes);
std::string EncodeSnapshot(const Snapshot& snapshot);
StatusOr<Snapshot> DecodeSnapshot(std::string_view bytes);

// Decodes either type of configuration change; DataLoss if it is malformed.
// REQUIRES: entry.type is not kNormal
StatusOr<ConfChangeV2> DecodeConfChangeEntry(const Entry& entry);

}  // namespace strata::raft
