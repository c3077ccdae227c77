#ifndef STRATA_INCLUDE_STRATA_WAL_H_
#define STRATA_INCLUDE_STRATA_WAL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "strata/env.h"
#include "strata/logger.h"
#include "strata/status.h"

// Strata's write-ahead log, for a program's own records (docs/wal.md). Link
// //:strata_wal in Bazel, strata-wal in pkg-config, or Strata::wal in CMake.
namespace strata {

struct WriteAheadLogOptions {
  // The size of each of the log's files, from 64 KiB to 1 GiB. Space is freed
  // in whole files.
  uint64_t segment_bytes = 64 << 20;
  // `env` and `logger` must outlive the log.
  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
};

// A durable sequence of records in a directory. The first record ever appended
// has the position 1, and each further one the next number. Thread-safe.
//
// On a full disk (Reason::kDiskFull), the records stay buffered for the next
// Sync, and Replay and DropBefore still work. After any other failure of a
// write or a sync, every call returns that error. Open the log again, and
// next() tells which records it has.
class WriteAheadLog {
 public:
  // Replay calls this for each record. If it returns an error, Replay stops and
  // returns that error.
  using Visitor =
      std::function<Status(uint64_t position, std::string_view record)>;

  static constexpr uint64_t kMaxRecordBytes = 64 << 20;

  // Opens or creates the log, and verifies its records. It saves and removes a
  // torn end: the half-written records that a crash has left after the last
  // Sync. If synced records are damaged or missing, it changes nothing, and
  // returns DataLoss with the file and the offset. One process at a time can
  // have a log open; another gets Reason::kLockHeld.
  static StatusOr<std::unique_ptr<WriteAheadLog>> Open(
      const std::string& directory, const WriteAheadLogOptions& options = {});

  // Syncs, but cannot report an error. Call Sync first.
  virtual ~WriteAheadLog() = default;

  // Buffers the record, and returns its position. Append itself syncs only when
  // 4 MiB of records are buffered.
  virtual StatusOr<uint64_t> Append(std::string_view record) = 0;
  // Makes all records durable that were appended before the call. Threads that
  // call this together share one write and one sync.
  virtual Status Sync() = 0;

  // Syncs, and then visits the records from `position` to the last in order.
  // OutOfRange unless `position` is from first() to next(). `visit` may call
  // the log, and does not see the records that are appended meanwhile. On a
  // full disk, this visits the durable records, and then returns the error of
  // the sync.
  virtual Status Replay(uint64_t position, const Visitor& visit) = 0;
  // Durably drops the records before `position`, which is at most next().
  virtual Status DropBefore(uint64_t position) = 0;

  // The log has the records from first() to next() - 1.
  virtual uint64_t first() const = 0;
  virtual uint64_t next() const = 0;
  // Describes the half-written end that Open has removed from the log, as text
  // for a message. Empty if Open has removed nothing.
  virtual const std::string& torn_end() const = 0;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_WAL_H_
