#include "engine/backends/btree_backend.h"

#include <utility>

#include "engine/btree/database.h"
#include "engine/btree/zstd/compressed_backend.h"

namespace strata::engine {

StatusOr<std::unique_ptr<Backend>> OpenBtreeBackend(Env* env,
                                                    const std::string& path,
                                                    const BtreeOptions& options,
                                                    Logger* logger,
                                                    Compression compression) {
  ASSIGN_OR_RETURN(auto file, btree::OpenDatabase(env, path, options, logger));
  return btree::WithCompression(std::move(file), compression, logger);
}

}  // namespace strata::engine
