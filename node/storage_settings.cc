#include "node/storage_settings.h"

#include "engine/backends/backend_dir.h"

namespace strata::node {
namespace {

// Calls visit(name, stratad's flag, whether it is set) for each option of one
// backend.
void ForEachOption(const BtreeOptions& given, const auto& visit) {
  const BtreeOptions usual;
  visit("page_size", "--backend-page-size", given.page_size != usual.page_size);
  visit("fill_fraction", "--backend-fill-percent",
        given.fill_fraction != usual.fill_fraction);
  visit("freelist_type", "--backend-bbolt-freelist-type",
        given.freelist_type != usual.freelist_type);
  visit("freelist_sync", "--backend-freelist-sync",
        given.freelist_sync != usual.freelist_sync);
  visit("initial_mmap_bytes", "--backend-initial-mmap-size",
        given.initial_mmap_bytes != usual.initial_mmap_bytes);
  visit("mmap_populate", "--backend-mmap-populate",
        given.mmap_populate != usual.mmap_populate);
  visit("mlock", "--memory-mlock", given.mlock != usual.mlock);
}

void ForEachOption(const LeveldbOptions& given, const auto& visit) {
  const LeveldbOptions usual;
  visit("leveldb.write_buffer_bytes", "",
        given.write_buffer_bytes != usual.write_buffer_bytes);
  visit("leveldb.block_cache_bytes", "",
        given.block_cache_bytes != usual.block_cache_bytes);
  visit("leveldb.compress", "", given.compress != usual.compress);
}

}  // namespace

uint16_t IndexValueBytes(const NodeOptions& options) {
  if (options.backend == BackendKind::kMem) return 0;
  if (options.index_value_bytes) return *options.index_value_bytes;
  // Uncompressed copies would take the space that compression has saved.
  const bool compresses = options.compression != Compression::kNone;
  return compresses ? 0 : options.index_file.value_bytes;
}

StorageSettings StorageSettings::Of(const NodeOptions& options,
                                    const engine::BackendSizes& database) {
  StorageSettings settings = {
      .backend = std::string(engine::BackendName(options.backend)),
      .index_value_bytes = std::to_string(IndexValueBytes(options))};
  if (options.backend != BackendKind::kBtree) return settings;
  const BtreeOptions& btree = options.btree;
  settings.compression =
      options.compression == Compression::kZstd ? "zstd" : "none";
  settings.page_size = std::to_string(database.page_bytes);
  settings.freelist_type =
      btree.freelist_type == FreelistType::kMap ? "map" : "array";
  settings.freelist_sync = btree.freelist_sync ? "true" : "false";
  settings.mmap_populate = btree.mmap_populate == MmapPopulate::kOn     ? "on"
                           : btree.mmap_populate == MmapPopulate::kAuto ? "auto"
                                                                        : "off";
  settings.mlock = btree.mlock ? "true" : "false";
  return settings;
}

void StorageSettings::Log(Logger* logger) const {
  logger->Info("storage settings", {{"backend", backend},
                                    {"compression", compression},
                                    {"index-value-bytes", index_value_bytes},
                                    {"page-size", page_size},
                                    {"freelist-type", freelist_type},
                                    {"freelist-sync", freelist_sync},
                                    {"mmap-populate", mmap_populate},
                                    {"mlock", mlock}});
}

void WarnOfIgnoredOptions(const NodeOptions& options,
                          const engine::BackendSizes& database,
                          Logger* logger) {
  const auto warn = [&](const char* name, const char* flag, bool is_set) {
    if (!is_set) return;
    logger->Warn("the backend ignores an option",
                 {{"backend", engine::BackendName(options.backend)},
                  {"option", name},
                  {"flag", flag},
                  {"advice", "remove the option"}});
  };
  if (options.backend != BackendKind::kLevelDb) {
    ForEachOption(options.leveldb, warn);
  }
  if (options.backend == BackendKind::kMem) {
    warn("index_value_bytes", "--index-value-bytes",
         options.index_value_bytes.has_value());
  }
  if (options.backend != BackendKind::kBtree) {
    return ForEachOption(options.btree, warn);
  }
  const uint32_t wanted = options.btree.page_size;
  if (wanted == 0 || wanted == database.page_bytes) return;
  logger->Warn("an existing database keeps its page size",
               {{"page-size", database.page_bytes},
                {"ignored", wanted},
                {"advice",
                 "remove the option page_size or --backend-page-size, which "
                 "applies only to a new store"}});
}

}  // namespace strata::node
