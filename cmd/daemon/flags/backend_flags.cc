#include <bit>
#include <cstdint>
#include <string>

#include "base/byte_size.h"
#include "base/cli/numbers.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

constexpr uint64_t kMinPageBytes = 1024;
constexpr uint64_t kMaxPageBytes = 65536;

Status TakePageSize(uint64_t bytes, BtreeOptions* btree) {
  if (bytes != 0 && (!std::has_single_bit(bytes) || bytes < kMinPageBytes ||
                     bytes > kMaxPageBytes)) {
    return InvalidArgumentError(
        "must be 0 or a power of two from 1024 to 65536");
  }
  btree->page_size = static_cast<uint32_t>(bytes);
  return Status::Ok();
}

Status TakeFillPercent(uint64_t percent, BtreeOptions* btree) {
  if (percent < 10 || percent > 100) {
    return InvalidArgumentError("must be from 10 to 100");
  }
  btree->fill_fraction = static_cast<double>(percent) / 100;
  return Status::Ok();
}

Status TakeShrinkPercent(uint64_t percent, ShrinkOptions* shrink) {
  if (percent > 100) return InvalidArgumentError("must be from 0 to 100");
  shrink->free_fraction = percent == 0 ? 1 : static_cast<double>(percent) / 100;
  return Status::Ok();
}

Status TakeIndexValueBytes(const std::string& text, node::NodeOptions* node) {
  node->index_value_bytes.reset();
  if (text.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(text));
  if (bytes > UINT16_MAX) return InvalidArgumentError("must be at most 65535");
  node->index_value_bytes = static_cast<uint16_t>(bytes);
  return Status::Ok();
}

// Adds the flags for the file of --backend=btree.
void AddBtreeFlags(node::NodeOptions* node, line::Flags* flags) {
  BtreeOptions* const btree = &node->btree;
  flags->Add("backend-freelist-sync", &btree->freelist_sync,
             "Strata only: store the freelist in each commit, so that startup "
             "need not scan for free pages.");
  WithByteUnits(AddChecked("backend-page-size", btree, "0",
                           "Strata only: page size of a new database file in "
                           "bytes (0: 4096).",
                           TakePageSize, flags));
  AddChecked("backend-fill-percent", btree, "100",
             "Strata only: percentage to which pages are filled when they "
             "split, 10 to 100.",
             TakeFillPercent, flags);
  flags->AddSize("backend-initial-mmap-size", &btree->initial_mmap_bytes,
                 "Strata only: address space reserved for the database file to "
                 "grow into; uses no memory. If not set, it covers the quota.");
  flags->AddCustom(
      "backend-mmap-populate", "off",
      "Strata only: preload the database and its index at startup: on, off, or "
      "auto (each file that fits in half of the available memory).",
      line::Store(&btree->mmap_populate,
                  OneOf<MmapPopulate>({{"off", MmapPopulate::kOff},
                                       {"on", MmapPopulate::kOn},
                                       {"auto", MmapPopulate::kAuto}})));
  flags->AddCustom(
      "backend-compression", "none",
      "Strata only: compression of all values: none, or zstd (which etcd "
      "cannot read).",
      line::Store(&node->compression,
                  OneOf<Compression>({{"none", Compression::kNone},
                                      {"zstd", Compression::kZstd}})));
  ShrinkOptions* const shrink = &node->shrink;
  AddChecked("backend-auto-shrink-percent", shrink, "30",
             "Strata only: shrink the database file when this percentage of it "
             "is free (0: only on Defragment).",
             TakeShrinkPercent, flags);
  flags->AddSize("backend-auto-shrink-bytes", &shrink->free_bytes,
                 "Strata only: minimum free bytes for an automatic shrink.");
}

}  // namespace

void AddBackendFlags(StratadOptions* options, line::Flags* flags) {
  node::NodeOptions* const node = &options->node;
  flags->Group("Backend");
  flags->Add("backend-batch-interval", &node->batch_interval,
             "Maximum time before changes are flushed to the backend.");
  line::Flag* const batch_limit =
      flags->Add("backend-batch-limit", &node->batch_changes,
                 "Number of changes that triggers a flush to the backend.");
  // As in etcd, a negative limit writes after every change.
  batch_limit->set = [exact = batch_limit->set](const std::string& value) {
    const auto number = line::ParseSigned(value);
    return exact(number.ok() && *number < 0 ? "1" : value);
  };
  flags->AddSize("quota-backend-bytes", &node->quota_backend_bytes,
                 "Raise the NOSPACE alarm when live data exceeds this size (0: "
                 "2 GiB, negative: no limit).");
  flags->Add(
      "auto-compaction-mode", &options->compaction_mode,
      "How --auto-compaction-retention is interpreted: periodic or revision.");
  flags->Add("auto-compaction-retention", &options->compaction_retention,
             "History that auto-compaction keeps: hours or a duration "
             "(8, 90m), or a number of revisions; 0 keeps all.");
  for (const char* flag : {"experimental-backend-bbolt-freelist-type",
                           "backend-bbolt-freelist-type"}) {
    AddWord(flag, &node->btree.freelist_type, "map",
            {{"map", FreelistType::kMap}, {"array", FreelistType::kArray}},
            "In-memory freelist type: map or array.", &options->warnings,
            flags);
  }
  for (const char* flag : {"experimental-bootstrap-defrag-threshold-megabytes",
                           "bootstrap-defrag-threshold-megabytes"}) {
    flags->Add(flag, &options->defrag_at_start_megabytes,
               "Shrink the database file at startup if at least this many "
               "megabytes are free (0: never).");
  }
  flags->AddSize("scrub-bytes-per-second", &node->scrub.bytes_per_second,
                 "Strata only: rate at which the backend's checksums are "
                 "verified in the background (0: disabled).");
  flags->Add("scrub-pause", &node->scrub.pause,
             "Strata only: pause between background checksum passes.");
  AddBtreeFlags(node, flags);
  flags->AddCustom(
      "index-value-bytes", "",
      "Strata only: largest value that the index also stores, which makes "
      "ranges faster and writes slower; at most 65535. If not set: 128, or 0 "
      "with compression.",
      [node](const std::string& text) {
        return TakeIndexValueBytes(text, node);
      },
      line::Kind::kSize);
  flags->AddCustom(
      "backend", "btree",
      "Strata only: storage backend: btree (etcd's file format), leveldb "
      "(which etcd cannot read) or mem (only the WAL is on disk).",
      line::Store(&node->backend,
                  OneOf<BackendKind>({{"btree", BackendKind::kBtree},
                                      {"leveldb", BackendKind::kLevelDb},
                                      {"mem", BackendKind::kMem}})));
}

}  // namespace strata::daemon
