#pragma once

#include <string>

#include "base/env.h"

// The name of every entry of a data directory. They are a stored format. The
// module that owns an entry names the files below it.
namespace strata::node::layout {

// In the data directory. etcd knows the first two.
inline constexpr char kMember[] = "member";
inline constexpr char kFixtures[] = "fixtures";  // auto-TLS: server/tls.h
inline constexpr char kStandby[] =
    "standby";  // extras/archive/standby/directory.h
// Held while a library creates the store: library/embedded/directory.h.
inline constexpr char kCreationLock[] = "strata-creating.lock";
inline constexpr char kLostAndFound[] = "lost+found";  // a new ext4 volume's

// In its folder `member`. etcd knows the first two.
inline constexpr char kWal[] = "wal";      // unless there is a --wal-dir
inline constexpr char kSnap[] = "snap";    // the database, and raft snapshots
inline constexpr char kIndex[] = "index";  // derived from the database
// Exists if the directory is a copy of a plug-in's log.
inline constexpr char kSharedLog[] = "shared-log";
inline constexpr char kQuorum[] =
    "quorum";  // node/cluster/members/quorum_witness.h
inline constexpr char kReserve[] = "reserve";  // node/limits/space/
inline constexpr char kRetention[] =
    "retention";  // library/embedded/auto_compaction.h
inline constexpr char kHistorySizes[] = "history-sizes";  // likewise
inline constexpr char kProcesses[] = "processes";         // library/shared/
inline constexpr char kRejoin[] = "rejoin";  // node/cluster/rejoin/record.h
inline constexpr char kSessions[] =
    "sessions";  // library/embedded/session_times.h
inline constexpr char kRejoinLock[] = "rejoin.lock";
inline constexpr char kOrders[] = "recovery";  // node/cluster/rejoin/record.h
inline constexpr char kSetAside[] =
    "set-aside";  // node/cluster/rejoin/old_files.h
inline constexpr char kRestored[] = "restored";  // node/directory/staging.h
inline constexpr char kArchiveOrigin[] =
    "archive-origin";  // extras/archive/format/
inline constexpr char kArchiveBookmark[] = "archive-bookmark";  // its writer
inline constexpr char kArchiveUrl[] = "archive-url";            // likewise
inline constexpr char kDisputed[] = "disputed";  // server/sole_founder.h

// Work in progress (node/directory/staging.h): a folder in either of the
// above, or a suffix of the path that it will become.
inline constexpr char kRestoring[] = ".restoring";

// In the data directory of a store that a repair has created.
inline constexpr char kRepairReport[] = "repair-report.json";

// The path of an entry of `data_dir`/member.
inline std::string InMember(const std::string& data_dir, const char* entry) {
  return JoinPath(JoinPath(data_dir, kMember), entry);
}

// The path of the auto-TLS files of `port`: "client", "peer" or "proxy".
inline std::string FixturesOf(const std::string& data_dir, const char* port) {
  return JoinPath(JoinPath(data_dir, kFixtures), port);
}

inline std::string WithoutLastSlashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

// A --wal-dir may be on another file system, so its share of kSetAside and
// kRestored is next to it, in WAL_DIR.ENTRY.
inline std::string NextToLog(const std::string& wal_dir, const char* entry) {
  return WithoutLastSlashes(wal_dir) + "." + entry;
}

}  // namespace strata::node::layout
