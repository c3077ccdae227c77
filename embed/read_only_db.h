#ifndef STRATA_EMBED_READ_ONLY_DB_H_
#define STRATA_EMBED_READ_ONLY_DB_H_

#include <memory>
#include <string>

#include "base/status.h"
#include "strata/db.h"

namespace strata::embed {

// Db::Open with DbOptions::read_only.
StatusOr<std::unique_ptr<Db>> OpenReadOnly(const std::string& directory,
                                           const DbOptions& options);

}  // namespace strata::embed

#endif  // STRATA_EMBED_READ_ONLY_DB_H_
