#include "archive/store/open.h"

#include "archive/store/file_store.h"
#include "archive/store/url.h"

namespace strata::archive {

StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(std::string_view url,
                                                       const S3Options& /*s3*/,
                                                       const StoreDeps& deps) {
  ASSIGN_OR_RETURN(const ArchiveUrl parsed, ParseArchiveUrl(url));
  if (!parsed.bucket.empty()) {
    return UnimplementedError("s3:// archives are not supported yet");
  }
  return NewFileStore(deps.env, parsed.directory, deps.clock, deps.random_seed);
}

}  // namespace strata::archive
