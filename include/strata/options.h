#ifndef STRATA_INCLUDE_STRATA_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "strata/archive_options.h"
#include "strata/env.h"
#include "strata/level.h"
#include "strata/logger.h"
#include "strata/replication.h"
#include "strata/status.h"
#include "strata/storage_options.h"
#include "strata/types.h"

namespace strata {

// How much history automatic compaction keeps. If all are zero, there is no
// automatic compaction. With keep_age and keep_revisions, a revision is kept as
// long as either one requires it. None may be negative.
//
// More may be kept for a while: a compaction may visit every key, so it waits
// until there is one revision to discard for every ten keys, until the data has
// grown by an eighth, or for five minutes. It also runs a second after Open,
// before the quota refuses a write, and in Close(), which spends up to a second
// on freeing the space. So a program that runs only briefly is compacted too.
// Close() begins no compaction in a Member or with `replication`. A ReadView or
// Iterator stays readable.
struct AutoCompactionOptions {
  // Keeps every revision that was current within this time, by the system
  // clock. Time counts while the store is closed. Revisions without a time
  // (WatchedChange::time) count as written when this option first saw them, or
  // with the next one that has a time.
  Duration keep_age = Duration::zero();
  // Keeps the current revision and this many before it.
  int64_t keep_revisions = 0;
  // Keeps at most about this many bytes of overwritten and deleted records,
  // before compression, whatever the other two require. The oldest also go
  // before the quota would refuse a write of this Db, and as the disk fills.
  int64_t keep_bytes = 0;
};

struct DbOptions {
  // The values of limits that are not set. No program would choose these
  // numbers, so any other value counts as set.
  static constexpr uint64_t kDefaultRequestBytes = (64 << 20) - 65'539;
  static constexpr uint64_t kDefaultTxnOps = 999'999'893;
  static constexpr int64_t kDefaultQuota = (int64_t{2} << 30) + 65'539;

  // The identity of the member if a server later serves this directory. An
  // existing directory keeps its own.
  std::string name = "default";
  std::string initial_advertise_peer_url = "http://localhost:2380";
  std::string advertise_client_url = "http://localhost:2379";

  // The etcd version whose behavior and file formats are used. Unset: that of
  // the directory, or 3.5 for a new one.
  std::optional<Level> level = std::nullopt;
  // The storage backend. etcd can read only kBtree. An existing directory must
  // be opened with its own backend. Only the chosen backend's options are used,
  // and setting another's causes a warning.
  BackendKind backend = BackendKind::kBtree;
  BtreeOptions btree = {};
  LeveldbOptions leveldb = {};
  // The rate at which a background scrub verifies the file's checksums.
  ScrubOptions scrub = {.bytes_per_second = kScrubBytesPerSecond};
  // Writes are flushed from memory to the backend, in the background, after
  // this interval or this many changes, whichever comes first.
  Duration batch_interval = std::chrono::milliseconds(100);
  uint64_t batch_changes = 10000;
  // Writes block while this many bytes are not yet flushed to the backend
  // (backpressure). Must be positive.
  uint64_t max_tail_bytes = 256 << 20;
  ShrinkOptions shrink = {};
  // What an acknowledged write survives: a power loss (kEachWrite), a power
  // loss once the interval has passed (kInterval), or only a crash of the
  // process (kNone).
  Durability durability = {};

  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
  // Called once if the disk fails in a way that leaves it unknown which writes
  // are durable. With or without it, every later write returns the same error
  // until the store is reopened. It may run on any thread, and must not destroy
  // the Db. If it throws, that is logged.
  std::function<void(const Status&)> on_fatal = nullptr;

  // A write that would take the data and its history past this is refused with
  // ResourceExhausted, whose hint gives the bytes of each and the remedy.
  // 0: 2 GiB, as in etcd; negative: no limit. By default, a store on disk that
  // is not replicated gets its size plus a quarter of the free space at Open,
  // and at least 2 GiB. Other stores get 2 GiB.
  //
  // Past half of it, a store that is mostly history, and has neither
  // auto_compaction nor replicas, logs a warning; without a `logger`, to
  // stderr.
  int64_t quota_bytes = kDefaultQuota;

  // The largest write, from 1 KiB to 512 MiB: its keys and values, plus up to
  // 64 bytes for the call and about 10 for each operation. And the most
  // operations in a batch or transaction; at least 1. By default, a store on
  // disk that is not replicated takes 64 MiB less 64 KiB, and any number of
  // operations. Other stores have etcd's limits of 1.5 MiB and 128.
  // A directory opens with any limits, whatever those were when it was written.
  //
  // A write beyond a limit is InvalidArgument, with etcd's message. Its hint,
  // which ToString() includes, gives the name and value of the option.
  uint64_t max_request_bytes = kDefaultRequestBytes;
  uint64_t max_txn_ops = kDefaultTxnOps;

  // Opens an existing store for reading only, also while a program or stratad
  // writes to it. The Db changes no file, needs no write permission, and never
  // blocks the writer. It shows one revision until Db::Refresh is called. That
  // revision has every write that was acknowledged before the Open or Refresh,
  // and perhaps writes that were in flight; in a cluster member's directory,
  // the writes that its log records as committed; with `replication`, those
  // that were flushed (batch_interval).
  //
  // Writes, lease changes and renewals, Compact and Shrink return
  // FailedPrecondition, as does a Txn with a write in either branch. A watch
  // returns the changes up to the current revision, and more after each
  // Refresh. A lease has its full TTL left, as only the writer counts it down.
  // Snapshot writes a backup of the revision that is shown.
  //
  // The writer cannot reuse the space of a revision that is still shown, so
  // refresh or close a reader that lives long. Open returns NotFound if there
  // is no store, and FailedPrecondition if the backend is leveldb, or etcd or
  // an older Strata has the directory open. Reads fail if etcd writes to it
  // later. Of the other options only `env`, `logger`, `level`, `max_txn_ops`
  // and `btree.mmap_populate` are used.
  bool read_only = false;

  // If false, Open returns NotFound, and creates nothing, when the directory
  // holds no store.
  bool create_if_missing = true;
  // If true, Open returns AlreadyExists when the directory holds a store.
  bool error_if_exists = false;
  // If true, the store is new and empty, lives in memory, and is lost at Close.
  // It has no log and touches no file, except the one that Snapshot() writes.
  // Compaction frees its memory. The directory, `backend` and `durability` are
  // ignored, and the directory may be empty. Requires create_if_missing.
  bool in_memory = false;
  AutoCompactionOptions auto_compaction = {};

  // If set, writes are ordered by this shared log, and the directory is a local
  // copy of the state. Each Db needs its own object, and stops it at Close; an
  // Open that fails may stop it too. Requires the btree backend; `durability`
  // is ignored. See docs/replication.md.
  std::shared_ptr<Replication> replication = nullptr;
  // For a replicated store (`replication`, or a Member). If true, reads use the
  // local copy without checking that it is current, so they may be stale.
  // Transactions and GetLease are not affected.
  bool local_reads = false;
  // How long a call waits for `replication`; from 1 ms to one hour.
  Duration replication_timeout = std::chrono::seconds(5);
  // The leader stores a snapshot when the log has grown by this much, and by
  // half of the database. It then trims up to the snapshot before.
  uint64_t replication_snapshot_bytes = 64 << 20;

  // Continuous backup. Requires the btree backend, and cannot be combined with
  // in_memory or read_only. Close uploads the remaining changes, for up to ten
  // seconds; it succeeds even if that fails.
  // Failures are logged as warnings; without a `logger`, to stderr.
  ArchiveOptions archive = {};

  // With kZstd, values are compressed in the database file, and etcd and older
  // versions of Strata refuse the directory. Existing values are compressed in
  // the background, or by Shrink(). Either setting opens any store. Snapshots,
  // the archive and quota_bytes use the uncompressed data. Requires the btree
  // backend. See docs/compression.md.
  Compression compression = Compression::kNone;

  // How long Open waits while another Db or process has the directory open,
  // before it returns Unavailable. Duration::max() waits without limit.
  Duration lock_timeout = Duration::zero();
  // The permissions of the files and directories that the store creates,
  // whatever the umask is. Existing ones are not changed. The owner needs full
  // access. A directory_mode of 0 is file_mode, plus search permission for
  // those who may read. A custom `env` ignores both.
  uint32_t file_mode = 0600;
  uint32_t directory_mode = 0;

  // Lets any number of processes on this machine use the directory together.
  // All must set it. Options that are left at their default are adopted from
  // the processes that have the store open. The Db also works in a forked
  // child. Requires the btree backend and the default `env`, and cannot be
  // combined with in_memory, read_only or replication. See docs/processes.md.
  bool shared = false;
  // How long a call waits for a process that is stopped, before it returns
  // DeadlineExceeded and names it. At least half a second.
  Duration shared_timeout = std::chrono::seconds(5);
  // With `shared`: the options that are not adopted although they have their
  // default value, by their names in docs/c.md, such as "keep_age".
  std::vector<std::string> given_options = {};

  // The most memory for what gets and iterators remember: where they found
  // values in the file and, with compression or kept history, the decompressed
  // values. It is taken as they read. Negative: none. All stores of a process
  // that leave it at 0 share an eighth of the memory.
  int64_t cache_bytes = 0;

  // The largest value that the index also stores, in key order; at most 65,535.
  // A scan reads these copies one after another, and each other value from its
  // own place in the database. The copies are not compressed, and make writes
  // slower. Unset: 128, or 0 with `compression`.
  //
  // A store can be opened with any limit, whichever limit it was written with.
  // If the option is set, the existing index files are rewritten for it in the
  // background, or by Shrink(). If it is not set, larger copies remain until
  // their files are merged. Ignored with in_memory. See docs/tuning.md.
  std::optional<uint64_t> index_value_bytes = std::nullopt;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_OPTIONS_H_
