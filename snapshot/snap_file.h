#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "raft/types.h"

namespace strata::snapshot {

// A raft snapshot as etcd keeps it: `member/snap/%016x-%016x.snap` (term,
// index), a CRC-checked message whose data is, up to etcd 3.5, the v2 store as
// JSON: the members and the cluster version live there.
struct RaftSnapshot {
  LogIndex index = {};
  Term term = {};
  raft::ConfState conf_state = {};
  std::string data = {};

  friend bool operator==(const RaftSnapshot&, const RaftSnapshot&) = default;
};

// Writes the file atomically and durably.
Status WriteSnapFile(Env* env, const std::string& directory,
                     const RaftSnapshot& snapshot);

// DataLoss, naming the file, if it is damaged.
StatusOr<RaftSnapshot> ReadSnapFile(Env* env, const std::string& path);

struct DamagedSnapFile {
  std::string path = {};
  Status error = {};  // names the file
};

// Returns the newest intact snapshot that `acceptable` allows (one that a log
// record names), or nullopt. Adds newer, damaged ones to `damaged`. Modifies no
// file.
StatusOr<std::optional<RaftSnapshot>> LoadNewestSnapFile(
    Env* env, const std::string& directory,
    const std::function<bool(Term, LogIndex)>& acceptable,
    std::vector<DamagedSnapFile>* damaged);

// Renames the files to `.broken`, as etcd does, and logs that. Call only once
// the remaining files are known to be sufficient.
Status SetAside(Env* env, const std::vector<DamagedSnapFile>& damaged,
                Logger* logger);

// Removes all but the newest `keep`; 0: none.
Status RemoveOldSnapFiles(Env* env, const std::string& directory,
                          uint64_t keep);

// A member as recorded in the v2 store and the members table.
struct MemberRecord {
  MemberId id = {};
  std::vector<std::string> peer_urls = {};
  bool is_learner = false;
  // Marks a learner that was added as a voter (node/state/new_voter.h). etcd
  // ignores this field.
  bool becomes_voter = false;
  std::string name = {};  // empty until it has started
  std::vector<std::string> client_urls = {};

  friend bool operator==(const MemberRecord&, const MemberRecord&) = default;
};

// The cluster state in a `.snap` file.
struct Membership {
  std::map<MemberId, MemberRecord> members = {};
  std::vector<MemberId> removed = {};
  std::string cluster_version = {};  // "3.4.0"; empty while unknown

  friend bool operator==(const Membership&, const Membership&) = default;
};

// Convert to and from the v2 store JSON that etcd 3.4 and 3.5 start from.
// `index` becomes the store's current index, and its event history is left
// empty. Decoding accepts etcd's output, but returns FailedPrecondition for
// unknown keys (v2 user data), which would be lost.
std::string EncodeV2Store(const Membership& membership, LogIndex index);
StatusOr<Membership> DecodeV2Store(std::string_view json);

// The JSON of the members table (key: the id in hexadecimal) and of a
// ConfChange's context, as etcd writes it. Decoding allows missing fields (it
// accepts just the attributes) and ignores unknown ones.
std::string EncodeMemberJson(const MemberRecord& member);
StatusOr<MemberRecord> DecodeMemberJson(std::string_view json);
// The raft configuration in the meta table, as etcd writes it:
// {"voters":[1],"auto_leave":false}.
std::string EncodeConfStateJson(const raft::ConfState& state);
StatusOr<raft::ConfState> DecodeConfStateJson(std::string_view json);
// The attributes that a member publishes: {"name":..,"clientURLs":[..]}.
// DecodeMemberJson reads it too.
std::string EncodeAttributesJson(const std::string& name,
                                 const std::vector<std::string>& client_urls);

}  // namespace strata::snapshot
