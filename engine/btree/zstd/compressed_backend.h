#pragma once

#include <memory>

#include "base/logger.h"
#include "engine/backend.h"
#include "engine/btree/zstd/dictionary_files.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// Returns a backend whose views and snapshots have the plain rows of `file`,
// and which writes new rows of the key table with `compression`. That is `file`
// itself if it is plain and stays so. With kZstd it is Convertible, and a purge
// finishes the conversion; the first commit changes the file's version, and
// etcd then refuses it. DataLoss if a dictionary is damaged.
// It keeps `copies` up to date.
// REQUIRES: OpenDatabase() returned `file`
StatusOr<std::unique_ptr<Backend>> WithCompression(
    std::unique_ptr<Backend> file, Compression compression,
    const DictionaryFiles& copies, Logger* logger);

}  // namespace strata::engine::btree
