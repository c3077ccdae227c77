#ifndef STRATA_DB_EMBED_SHARED_COMMON_OPTIONS_H_
#define STRATA_DB_EMBED_SHARED_COMMON_OPTIONS_H_

#include <string>

#include "base/status.h"
#include "strata/options.h"

// The options of a shared store, as opposed to those of one process. Any
// process may become the writer, so all take them from the first.
namespace strata::embed::shared {

StatusOr<std::string> EncodeCommonOptions(const DbOptions& options);

// Sets the options that `*own` does not give to the `encoded` ones. If it gives
// one that must be equal and is not, returns FailedPrecondition, with a message
// that continues "the store is open with".
Status AdoptCommonOptions(std::string encoded, DbOptions* own);

}  // namespace strata::embed::shared

#endif  // STRATA_DB_EMBED_SHARED_COMMON_OPTIONS_H_
