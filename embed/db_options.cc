#include "embed/db_options.h"

#include <cmath>
#include <cstdint>

#include "base/utf8.h"
#include "server/replication/local_replicator.h"

namespace strata::embed {
namespace {

// The address space of a process on 64-bit Linux.
constexpr uint64_t kMmapBytesMax = uint64_t{1} << 47;

Status Require(bool holds, const std::string& field, const std::string& what) {
  if (holds) return Status::Ok();
  return InvalidArgumentError("DbOptions::" + field + " must be " + what);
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
  return RequireEnum(btree.freelist_type, FreelistType::kMap,
                     "btree.freelist_type");
}

Status CheckDbOptions(const DbOptions& options) {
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
  RETURN_IF_ERROR(Require(options.max_request_bytes >= 1024 &&
                              options.max_request_bytes <=
                                  server::LocalReplicator::kMaxProposalBytes,
                          "max_request_bytes", "from 1 KiB to 512 MiB"));
  RETURN_IF_ERROR(Require(options.max_txn_ops > 0, "max_txn_ops", "positive"));
  RETURN_IF_ERROR(Require(!std::isnan(options.shrink.free_fraction),
                          "shrink.free_fraction", "a number"));
  RETURN_IF_ERROR(RequireEnum(options.backend, BackendKind::kMem, "backend"));
  RETURN_IF_ERROR(RequireEnum(options.durability.mode, DurabilityMode::kNone,
                              "durability.mode"));
  return options.backend == BackendKind::kBtree
             ? CheckBtreeOptions(options.btree)
             : Status::Ok();
}

}  // namespace

StatusOr<server::NodeOptions> ToNodeOptions(const std::string& directory,
                                            const DbOptions& options) {
  if (directory.empty() || directory.find('\0') != std::string::npos) {
    return InvalidArgumentError(
        "the store's directory is empty or has a NUL character");
  }
  RETURN_IF_ERROR(CheckDbOptions(options));
  return server::NodeOptions{
      .name = options.name,
      .data_dir = directory,
      .level = options.level,
      .initial_advertise_peer_urls = {options.initial_advertise_peer_url},
      .advertise_client_urls = {options.advertise_client_url},
      .backend = options.backend,
      .btree = options.btree,
      .leveldb = options.leveldb,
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
}

}  // namespace strata::embed
