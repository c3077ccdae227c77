#pragma once

// The names in the directory of a group's member (README.md).
namespace strata::raft::layout {

inline constexpr char kIdentity[] = "raft-member";
inline constexpr char kLock[] = "raft-member.lock";
inline constexpr char kWal[] = "wal";
inline constexpr char kSnap[] = "snap";

}  // namespace strata::raft::layout
