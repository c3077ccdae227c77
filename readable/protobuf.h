#ifndef STRATA_READABLE_PROTOBUF_H_
#define STRATA_READABLE_PROTOBUF_H_

#include <optional>
#include <string_view>

#include "readable/schema.h"
#include "readable/tree.h"

namespace strata::readable {

// Decodes Kubernetes' envelope, runtime.Unknown, into the JSON that the API
// server gives for the object in it. Fields that `schema` lacks are named by
// their numbers. Nullopt if it is malformed or too large. The depth of JSON
// that the object embeds is not checked.
std::optional<Tree> DecodeEnvelope(std::string_view envelope,
                                   const Schema& schema);

}  // namespace strata::readable

#endif  // STRATA_READABLE_PROTOBUF_H_
