#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "raft/types.h"

// A sole member's log that is not synced at all for a while. Its segments are
// then released before the kernel has written them, so a write reaches the disk
// once, in the database, and not twice.
//
//   synced    The log is durable before the database has its entries.
//     | DeferSyncs: syncs the log, and then makes the marker durable
//   deferred  The database may be ahead of the durable log. A process crash
//     |       loses nothing. A power loss may take any sector or segment that
//     |       was written since, and releases need no durable snapshot.
//     | Sync, Forget: sync every segment, and then remove the marker
//   synced
//
// The marker is on the disk whenever the log may be incomplete or behind the
// database. An open that finds it trusts the database, and replaces the log
// with the entries that follow the database's last one without a gap.
namespace strata::wal {

// A Wal that can defer its syncs. Write and StartSegment then sync nothing.
class DeferrableLog {
 public:
  // Does nothing if the marker cannot be written, or a Forget is pending.
  // REQUIRES: no records are buffered; the log's term does not change, and the
  // database has an entry of that term
  virtual void DeferSyncs() = 0;
  // Any thread. If true, the database may take the entries written so far.
  virtual bool defers_syncs() const = 0;
  // Like Append and Write for the next entry, but with one copy and no system
  // call. Returns Wal::Stats::bytes_written. Returns 0 unless syncs are
  // deferred and the last Write has left room; the caller then uses those two.
  virtual uint64_t TryWrite(const raft::Entry& entry) = 0;

 protected:
  ~DeferrableLog() = default;
};

// In the log's directory.
inline constexpr char kUnsyncedMarker[] = "unsynced";

// What can be read of a log with a marker.
struct UnsyncedLog {
  std::string metadata = {};
  raft::HardState state = {};  // its commit is the last entry that was synced
  std::vector<raft::Entry> entries = {};  // consecutive
};

// The contents of the marker.
std::string EncodeUnsyncedMarker(std::string_view metadata,
                                 const raft::HardState& state);

// Reads the entries after `applied`, up to the first that a crash has taken.
// Nothing if there is no marker, or if a program that ignores it has written a
// later term. DataLoss for damage that no crash explains, and NotFound if the
// log begins after those entries. Changes nothing.
StatusOr<std::optional<UnsyncedLog>> ReadUnsyncedLog(
    Env* env, const std::string& directory, LogIndex applied);

// Replaces all segments by one with a snapshot record at `applied`, and the
// entries of `log`. ReadUnsyncedLog finds those after a crash at any point.
Status ReplaceUnsyncedLog(Env* env, const std::string& directory,
                          const UnsyncedLog& log, LogIndex applied,
                          const raft::ConfState& conf_state);

// Syncs the segments as they are, for a caller that cannot replace them.
Status SyncSegments(Env* env, const std::string& directory);

// REQUIRES: the log is complete and durable
Status RemoveUnsyncedMarker(Env* env, const std::string& directory);

}  // namespace strata::wal
