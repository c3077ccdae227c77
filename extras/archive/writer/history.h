#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "extras/archive/format/segment.h"
#include "extras/archive/writer/backlog.h"
#include "extras/archive/writer/source.h"
#include "raft/types.h"

namespace strata::archive {

// A proof compares at most this many entries.
inline constexpr uint64_t kMaxProofEntries = 256;

// The checksums that any release may have archived for an entry of the log.
struct LocalChecksums {
  bool Has(uint32_t checksum) const {
    return archived.Has(checksum) || logged.Has(checksum);
  }

  EntryChecksums archived = {};
  EntryChecksums logged = {};  // differs only if the log has a password
};

// What a proof needs to know about an entry.
struct EntryDigest {
  LocalChecksums checksums = {};
  Revision revision = {};  // 0: unknown
  // The entry has a request id or a nonce, so no other history has the same
  // one.
  bool unique = false;
};

// The entries that this member can still upload or compare: those that it
// applied before it was started come from the write-ahead log, and later ones
// from the backlog. The log has no times or revisions, so its entries get the
// time of the start, and only the last one has a revision. An instance of a
// shared log has only the backlog. Used by one thread.
class History {
 public:
  // The pointers must outlive this object.
  History(const Backlog* backlog, const Source* source, Env* env,
          std::string wal_dir, Logger* logger)
      : backlog_(backlog),
        source_(source),
        env_(env),
        wal_dir_(std::move(wal_dir)),
        logger_(logger) {}

  LogIndex last() const { return backlog_->last().position.index; }
  // Entries up to this one come from the write-ahead log.
  LogIndex opened() const { return backlog_->opened().position.index; }
  LogIndex CompleteAfter() const { return backlog_->CompleteAfter(); }
  // As Backlog::Read, but with hashes in place of passwords in clear text.
  void Read(LogIndex from, const EntryVisitor& visit);
  std::optional<EntryDigest> Digest(LogIndex index);
  // As much of it as is known, also if the entry itself is gone.
  Fingerprint FingerprintAt(LogIndex index) const;
  // The newest entry that has a request id, if a proof would reach it.
  std::optional<LogIndex> NewestUnique();
  // The write-ahead log is not needed again.
  void ForgetLog();

 private:
  // Visits the entries as the log has them.
  void ReadLogged(LogIndex from, const EntryVisitor& visit);
  // Whether window_ has an entry at or after `from`.
  bool LoadWindow(LogIndex from);

  const Backlog* const backlog_;
  const Source* const source_;
  Env* const env_;
  const std::string wal_dir_;
  Logger* const logger_;
  bool log_forgotten_ = false;
  // The log's entries from window_from_ on, as far as they were read.
  std::vector<raft::Entry> window_;
  std::optional<LogIndex> window_from_;
};

}  // namespace strata::archive
