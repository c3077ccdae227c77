#pragma once

#include <string_view>

// A log's metadata record shows what the log is for. These are the metadata of
// a program's own log (strata/wal.h) and of a Raft group's log. A store's log
// has the IDs of its member and its cluster there instead.
namespace strata::wal {

inline constexpr std::string_view kProgramLog = "strata log 1";
inline constexpr std::string_view kGroupLog = "strata raft group 1";

inline bool IsStoreLog(std::string_view metadata) {
  return metadata != kProgramLog && metadata != kGroupLog;
}

}  // namespace strata::wal
