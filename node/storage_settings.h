#pragma once

#include <cstdint>
#include <string>

#include "base/logger.h"
#include "engine/backend.h"
#include "node/common/options.h"

namespace strata::node {

// Returns the size of the largest value that the member's index keeps a copy
// of.
uint16_t IndexValueBytes(const NodeOptions& options);

// The storage options that are in effect, as text for the log and the metrics.
// An option that the backend does not have is empty.
struct StorageSettings {
  static StorageSettings Of(const NodeOptions& options,
                            const engine::BackendSizes& database);
  void Log(Logger* logger) const;

  std::string backend = {};
  std::string compression = {};
  std::string index_value_bytes = {};
  std::string page_size = {};
  std::string freelist_type = {};
  std::string freelist_sync = {};
  std::string mmap_populate = {};
  std::string mlock = {};
};

// Logs a warning for each option that is set, and has no effect on this store.
void WarnOfIgnoredOptions(const NodeOptions& options,
                          const engine::BackendSizes& database, Logger* logger);

}  // namespace strata::node
