#pragma once

#include <optional>
#include <string_view>

#include "base/wire.h"
#include "extras/readable/schema.h"
#include "extras/readable/tree.h"

namespace strata::readable {

// As in protobuf, the last occurrence counts. Without one, it has no bytes.
wire::Field FieldOf(std::string_view message, uint32_t number);
// Of the object in an envelope, or else of Schema::kAnyKind.
const MessageSchema& MessageOf(std::string_view envelope, const Schema& schema);

// Decodes Kubernetes' envelope, runtime.Unknown, into the JSON that the API
// server gives for the object in it. Fields that `schema` lacks are named by
// their numbers. Nullopt if it is malformed or too large. The depth of JSON
// that the object embeds is not checked.
std::optional<Tree> DecodeEnvelope(std::string_view envelope,
                                   const Schema& schema);

}  // namespace strata::readable
