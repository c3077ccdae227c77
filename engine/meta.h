#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"

// The records of the meta table that the store keeps, by etcd's names.
namespace strata::engine::meta {

// The last log entry whose effects are in the backend: 8 bytes, big-endian.
inline constexpr std::string_view kConsistentIndex = "consistent_index";
// Its term, the same way; not at every level.
inline constexpr std::string_view kTerm = "term";
// The last compaction that was requested, and the last that finished: the key
// of {revision, sub 0} in the key table.
inline constexpr std::string_view kScheduledCompact = "scheduledCompactRev";
inline constexpr std::string_view kFinishedCompact = "finishedCompactRev";
// The cluster's version, "3.6.0", from 3.6 on: whose records are in the tables.
// The node writes it.
inline constexpr std::string_view kStorageVersion = "storageVersion";

// Raft's configuration, as JSON (EncodeConfStateJson). etcd writes it from 3.5
// on, and Strata at every level, because a member that receives the database
// reads the voters from it.
inline constexpr std::string_view kConfState = "confState";

// Strata only: the files of the key index (engine/store/index_files.h).
inline constexpr std::string_view kIndexFile = "strataIndexFile";
// Strata only, while a compaction is unfinished: how far it has come
// (engine/background/compactor.h), and the number of rows after each index
// file.
inline constexpr std::string_view kCompactionProgress = "strataCompaction";
inline constexpr std::string_view kRowCounts = "strataRowCounts";
// Strata only: the history's identity and the running checksum
// (node/cluster/lineage/README.md).
inline constexpr std::string_view kHistory = "strataHistory";
inline constexpr std::string_view kChecksum = "strataChecksum";

inline std::string EncodeNumber(uint64_t number) {
  std::string bytes;
  AppendBig64(&bytes, number);
  return bytes;
}

}  // namespace strata::engine::meta
