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
  return btree::WithCompression(std::move(file), compression,
                                {env, options.read_only ? "" : path}, logger);
}

Status ReplaceBtreeFile(Env* env, const std::string& from,
                        const std::string& to) {
  RETURN_IF_ERROR(btree::DictionaryFiles(env, to).RemoveAllBut({}));
  RETURN_IF_ERROR(env->Rename(from, to));
  return env->SyncDir(DirName(to));
}

}  // namespace strata::engine
