#include "library/embedded/db_options.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/utf8.h"
#include "engine/backends/backend_dir.h"
#include "engine/history/cache_budget.h"
#include "node/directory/data_dir.h"
#include "node/replication/replicator.h"

namespace strata::embed {
namespace {

// The address space of a process on 64-bit Linux.
constexpr uint64_t kMmapBytesMax = uint64_t{1} << 47;
// An in-memory store returns its free pages to the system from this size on.
constexpr uint64_t kMemoryShrinkBytes = 1 << 20;
constexpr uint64_t kLogSegmentBytes = 16 << 20;
// Each raft snapshot costs several syncs, and no follower needs frequent ones.
constexpr uint64_t kSnapshotEntries = 100'000;
// Leaves space for the headers of a log entry and of a raft message, so that
// the store can still become a cluster.
constexpr uint64_t kLibraryRequestBytes =
    limits::kMaxLogRecordBytes - (64 << 10);

Status Require(bool holds, const std::string& field, const std::string& what) {
  if (holds) return Status::Ok();
  return InvalidArgumentError(Format("DbOptions::{} must be {}", field, what));
}

template <typename Enum>
Status RequireEnum(Enum value, Enum last, const std::string& field) {
  return Require(value >= Enum{} && value <= last, field,
                 "one of its enumerators");
}

Status CheckBtreeOptions(const BtreeOptions& btree) {
  RETURN_IF_ERROR(Require(!btree.read_only, "btree.read_only",
                          "false; set DbOptions::read_only instead"));
  RETURN_IF_ERROR(
      Require(btree.fill_fraction >= 0.1 && btree.fill_fraction <= 1,
              "btree.fill_fraction", "from 0.1 to 1"));
  RETURN_IF_ERROR(Require(btree.initial_mmap_bytes < kMmapBytesMax,
                          "btree.initial_mmap_bytes", "below 128 TiB"));
  RETURN_IF_ERROR(RequireEnum(btree.mmap_populate, MmapPopulate::kAuto,
                              "btree.mmap_populate"));
  return RequireEnum(btree.freelist_type, FreelistType::kMap,
                     "btree.freelist_type");
}

Status CheckPageSize(const DbOptions& options) {
  const uint32_t size = options.btree.page_size;
  return Require(
      options.backend != BackendKind::kBtree || size == 0 ||
          (std::has_single_bit(size) && size >= 1024 && size <= 65536),
      "btree.page_size",
      Format("a power of two from 1024 to 65536, and not {}", size));
}

Status CheckReplicationOptions(const DbOptions& options) {
  RETURN_IF_ERROR(
      Require(options.backend == BackendKind::kBtree || options.in_memory,
              "backend", "kBtree with DbOptions::replication"));
  RETURN_IF_ERROR(Require(options.replication_snapshot_bytes > 0,
                          "replication_snapshot_bytes", "positive"));
  return Require(options.replication_timeout >= std::chrono::milliseconds(1) &&
                     options.replication_timeout <= std::chrono::hours(1),
                 "replication_timeout", "from 1 ms to one hour");
}

// archive::Service checks the rest.
Status CheckArchiveUse(const DbOptions& options) {
  if (options.archive.url.empty()) return Status::Ok();
  RETURN_IF_ERROR(Require(!options.in_memory, "archive.url",
                          "empty with in_memory; use Db::Snapshot instead"));
  return Require(!options.read_only, "archive.url",
                 "empty with read_only; only the writer archives");
}

Status CheckDirectoryOptions(const DbOptions& options) {
  RETURN_IF_ERROR(Require(options.lock_timeout >= Duration::zero(),
                          "lock_timeout", "zero or positive"));
  RETURN_IF_ERROR(Require(
      (options.file_mode & ~0177U) == 0600, "file_mode",
      "an octal mode that lets the owner read and write, such as 0640"));
  return Require(
      options.directory_mode == 0 || (options.directory_mode & ~03077U) == 0700,
      "directory_mode",
      "0, or an octal mode that gives the owner full access, such as 0750");
}

Status CheckSharedUse(const DbOptions& options) {
  if (!options.shared) return Status::Ok();
  RETURN_IF_ERROR(Require(
      !options.read_only, "shared",
      "false with read_only, which also opens a store that others share"));
  RETURN_IF_ERROR(Require(
      !options.in_memory && options.replication == nullptr &&
          options.backend == BackendKind::kBtree,
      "shared",
      "false with in_memory, replication, or a backend other than btree"));
  return Require(options.shared_timeout >= std::chrono::milliseconds(500),
                 "shared_timeout", "at least half a second");
}

Status CheckDbOptions(const DbOptions& options) {
  RETURN_IF_ERROR(CheckSharedUse(options));
  RETURN_IF_ERROR(CheckDirectoryOptions(options));
  RETURN_IF_ERROR(CheckArchiveUse(options));
  if (options.replication != nullptr) {
    RETURN_IF_ERROR(CheckReplicationOptions(options));
  }
  RETURN_IF_ERROR(Require(options.env != nullptr, "env", "non-null"));
  RETURN_IF_ERROR(Require(options.logger != nullptr, "logger",
                          "non-null; Logger::Null() discards the log"));
  // They are stored as JSON.
  RETURN_IF_ERROR(Require(IsUtf8(options.name), "name", "valid UTF-8"));
  RETURN_IF_ERROR(Require(IsUtf8(options.initial_advertise_peer_url),
                          "initial_advertise_peer_url", "valid UTF-8"));
  RETURN_IF_ERROR(Require(IsUtf8(options.advertise_client_url),
                          "advertise_client_url", "valid UTF-8"));
  RETURN_IF_ERROR(Require(options.max_tail_bytes > 0, "max_tail_bytes",
                          "positive, or every write would wait forever"));
  // The lower bound leaves space for the store's own requests.
  RETURN_IF_ERROR(
      Require(options.max_request_bytes >= 1024 &&
                  options.max_request_bytes <= node::kMaxProposalBytes,
              "max_request_bytes", "from 1 KiB to 512 MiB"));
  RETURN_IF_ERROR(Require(options.max_txn_ops > 0, "max_txn_ops", "positive"));
  RETURN_IF_ERROR(Require(options.index_value_bytes.value_or(0) <= UINT16_MAX,
                          "index_value_bytes", "at most 65535"));
  RETURN_IF_ERROR(Require(!std::isnan(options.shrink.free_fraction),
                          "shrink.free_fraction", "a number"));
  RETURN_IF_ERROR(RequireEnum(options.backend, BackendKind::kMem, "backend"));
  RETURN_IF_ERROR(
      RequireEnum(options.compression, Compression::kZstd, "compression"));
  RETURN_IF_ERROR(RequireEnum(options.durability.mode, DurabilityMode::kNone,
                              "durability.mode"));
  RETURN_IF_ERROR(Require(options.auto_compaction.keep_age >= Duration::zero(),
                          "auto_compaction.keep_age", "zero or positive"));
  RETURN_IF_ERROR(Require(options.auto_compaction.keep_revisions >= 0,
                          "auto_compaction.keep_revisions",
                          "zero or positive"));
  RETURN_IF_ERROR(Require(options.auto_compaction.keep_bytes >= 0,
                          "auto_compaction.keep_bytes", "zero or positive"));
  RETURN_IF_ERROR(Require(options.create_if_missing || !options.in_memory,
                          "create_if_missing", "true for an in-memory store"));
  RETURN_IF_ERROR(Require(
      !options.read_only || !(options.in_memory || options.error_if_exists),
      "read_only", "false with in_memory or error_if_exists"));
  return options.backend == BackendKind::kBtree || options.in_memory
             ? CheckBtreeOptions(options.btree)
             : Require(options.compression == Compression::kNone, "compression",
                       "kNone unless the backend is kBtree");
}

// The memory is read once, so that an Open reads no file for it.
engine::CacheBudget* ProcessCacheBudget() {
  static engine::CacheBudget budget(AvailableMemoryBytes() / 8);
  return &budget;
}

// The files of an in-memory store are in an Env of its own.
void KeepInMemory(node::NodeOptions* node) {
  node->data_dir = "/memory";
  node->backend = BackendKind::kBtree;
  node->durability = {};
  node->fsync = false;
  node->keep_log = false;
  node->index_file.write_on_close = false;
  node->index_file.value_bytes = 0;
  node->index_value_bytes.reset();
  node->shrink.free_bytes =
      std::min(node->shrink.free_bytes, kMemoryShrinkBytes);
}

}  // namespace

StatusOr<bool> HasStore(Env* env, const node::DataPaths& paths) {
  const Status listed = env->List(paths.wal).status();
  if (!listed.ok() && listed.code() != Code::kNotFound) return listed;
  if (Wal::Exists(env, paths.wal)) return true;
  ASSIGN_OR_RETURN(const auto backend, engine::FindBackend(env, paths.snap));
  return backend.has_value();
}

DbOptions WithEtcdLimits(DbOptions options) {
  if (options.max_request_bytes == DbOptions::kDefaultRequestBytes) {
    options.max_request_bytes = limits::kMaxRequestBytes;
  }
  if (options.max_txn_ops == DbOptions::kDefaultTxnOps) {
    options.max_txn_ops = limits::kMaxTxnOps;
  }
  if (options.quota_bytes == DbOptions::kDefaultQuota) options.quota_bytes = 0;
  return options;
}

// kDefaultTxnOps stays: it is more than fit into any write. kDefaultQuota
// stays until StoreQuota knows the size of the store.
DbOptions WithDefaultLimits(DbOptions options) {
  if (options.in_memory || options.replication != nullptr) {
    return WithEtcdLimits(std::move(options));
  }
  if (options.max_request_bytes == DbOptions::kDefaultRequestBytes) {
    options.max_request_bytes = kLibraryRequestBytes;
  }
  return options;
}

void KeepLogShort(node::NodeOptions* node) {
  node->wal_segment_bytes = kLogSegmentBytes;
  node->snapshot_bytes = 2 * kLogSegmentBytes;
  node->snapshot_count = kSnapshotEntries;
  node->snapshot_catch_up_entries = 1;
  node->max_wals = 1;
}

Status CheckExistence(Env* env, const node::NodeOptions& node,
                      const DbOptions& options) {
  if (env->Exists(node.data_dir) &&
      env->Open(node.data_dir, OpenMode::kReadOnly).ok()) {
    return InvalidArgumentError(
        Format("{} is a file, but a store is a directory", node.data_dir));
  }
  // An existing store has a page size already, and ignores the option.
  Status page_size = CheckPageSize(options);
  if (options.create_if_missing && !options.error_if_exists && page_size.ok())
    return Status::Ok();
  ASSIGN_OR_RETURN(const bool exists, HasStore(env, node::DataPaths(node)));
  if (exists && options.error_if_exists) {
    return Status(
        Code::kAlreadyExists,
        Format("{} already holds a store, and DbOptions::error_if_exists is "
               "set; choose another directory",
               node.data_dir));
  }
  if (exists) return Status::Ok();
  if (options.create_if_missing) return page_size;
  return NotFoundError(Format(
      "{} holds no store; check the path, or set DbOptions::create_if_missing",
      node.data_dir));
}

StatusOr<node::NodeOptions> ToNodeOptions(const std::string& directory,
                                          const DbOptions& options) {
  if (!options.in_memory && (directory.empty() || directory.contains('\0'))) {
    return InvalidArgumentError(
        "the store's directory is empty or has a NUL character");
  }
  RETURN_IF_ERROR(CheckDbOptions(options));
  ASSIGN_OR_RETURN(std::string absolute, AbsolutePath(options.env, directory));
  node::NodeOptions node{
      .name = options.name,
      .data_dir = std::move(absolute),
      .level = options.level,
      .initial_advertise_peer_urls = {options.initial_advertise_peer_url},
      .advertise_client_urls = {options.advertise_client_url},
      .backend = options.backend,
      .btree = options.btree,
      .leveldb = options.leveldb,
      .compression = options.compression,
      .batch_interval = options.batch_interval,
      .batch_changes = options.batch_changes,
      .scrub = options.scrub,
      .shrink = options.shrink,
      .max_request_bytes = options.max_request_bytes,
      .durability = options.durability,
      // The Db enforces both limits itself: the quota without raising an alarm,
      // which a program could not clear, and the memtable's by blocking.
      .quota_backend_bytes = -1,
      .max_memtable_bytes = UINT64_MAX};
  node.checkpoint_on_stop = true;
  if (options.replication != nullptr) {
    node.snapshot_bytes = options.replication_snapshot_bytes;
    node.replication_timeout = options.replication_timeout;
  }
  node.index_file.write_on_close = true;
  if (options.index_value_bytes) {
    node.index_value_bytes = static_cast<uint16_t>(*options.index_value_bytes);
  }
  node.cache_bytes = std::max<int64_t>(0, options.cache_bytes);
  if (options.cache_bytes == 0) node.cache_budget = ProcessCacheBudget();
  node.reserve_follows_requests =
      options.max_request_bytes == kLibraryRequestBytes;
  if (options.in_memory) KeepInMemory(&node);
  return node;
}

}  // namespace strata::embed
