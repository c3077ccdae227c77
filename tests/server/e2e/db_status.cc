// Prints the output of `etcdctl snapshot status -w json` for a db file, using
// Strata's own reader and file check: db_status FILE
#include <iostream>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/env.h"
#include "base/logger.h"
#include "engine/backend.h"
#include "engine/backends/btree_backend.h"

namespace strata {
namespace {

// In the order of their names, as a walk over the file's root meets them.
constexpr engine::Table kTables[] = {
    engine::Table::kAlarm,          engine::Table::kAuth,
    engine::Table::kAuthRoles,      engine::Table::kAuthUsers,
    engine::Table::kCluster,        engine::Table::kKey,
    engine::Table::kLease,          engine::Table::kMembers,
    engine::Table::kMembersRemoved, engine::Table::kMeta,
    engine::Table::kDeadlines,      engine::Table::kKept,
    engine::Table::kLimits,         engine::Table::kTimes,
};

struct DbStatus {
  uint32_t hash = 0;
  uint64_t revision = 0;
  uint64_t keys = 0;
};

// Adds one table: the hash is over its name and all keys and values.
Status Add(const engine::View& view, engine::Table table, DbStatus* status) {
  const auto walk = view.NewIterator(table);
  walk->SeekToFirst();
  // A side table's bucket is created with its first row.
  if (engine::IsSideTable(table) && !walk->Valid()) return walk->status();
  status->hash = crc32c::Extend(status->hash, engine::TableName(table));
  for (; walk->Valid(); walk->Next()) {
    status->hash = crc32c::Extend(status->hash, walk->key());
    status->hash = crc32c::Extend(status->hash, walk->value());
    if (table == engine::Table::kKey)
      status->revision = LoadBig64(walk->key().data());
    ++status->keys;
  }
  return walk->status();
}

Status Print(const std::string& path) {
  BtreeOptions options;
  options.read_only = true;
  ASSIGN_OR_RETURN(
      const std::unique_ptr<engine::Backend> backend,
      engine::OpenBtreeBackend(Env::Posix(), path, options, Logger::Null()));
  bool whole = true;
  RETURN_IF_ERROR(backend->Check([&whole](const std::string& fault) {
    std::cerr << fault << "\n";
    whole = false;
  }));
  if (!whole) return DataLossError(path + ": damaged");
  ASSIGN_OR_RETURN(const std::shared_ptr<const engine::View> view,
                   backend->NewView());
  DbStatus status;
  for (const engine::Table table : kTables) {
    RETURN_IF_ERROR(Add(*view, table, &status));
  }
  std::cout << "{\"hash\":" << status.hash
            << ",\"revision\":" << status.revision
            << ",\"totalKey\":" << status.keys
            << ",\"totalSize\":" << backend->Sizes().file_bytes << "}\n";
  return {};
}

}  // namespace
}  // namespace strata

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: db_status FILE\n";
    return 2;
  }
  const strata::Status status = strata::Print(argv[1]);
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
