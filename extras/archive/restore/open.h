#pragma once

#include <memory>
#include <utility>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/store/open.h"
#include "strata/archive_options.h"

namespace strata::archive {

// An Archive with the store that it uses.
struct OpenedArchive {
  std::unique_ptr<ObjectStore> store;
  Archive archive;
};

// Uses the URL, the S3 options and the key file. Contacts no server.
inline StatusOr<OpenedArchive> OpenArchive(const ArchiveOptions& options,
                                           const StoreDeps& deps) {
  ASSIGN_OR_RETURN(Keys keys, Keys::Load(deps.env, options.key_file));
  ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> store,
                   OpenObjectStore(options.url, options.s3, deps));
  Archive archive(store.get(), std::move(keys));
  return OpenedArchive{std::move(store), std::move(archive)};
}

}  // namespace strata::archive
