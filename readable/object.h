#ifndef STRATA_READABLE_OBJECT_H_
#define STRATA_READABLE_OBJECT_H_

#include <optional>
#include <string_view>

#include "readable/schema.h"
#include "readable/tree.h"

namespace strata::readable {

// Decodes a Kubernetes object from protobuf, JSON or CBOR. The result has the
// strings apiVersion and kind, and the object metadata. Nullopt for all other
// values, and beyond the limits of tree.h.
std::optional<Tree> DecodeObject(std::string_view value,
                                 const Schema& schema = Schema::BuiltIn());

bool IsSecret(const Tree& object);
// Replaces a Secret's values, and those of its annotations, where tools keep
// copies. The replacement says if `previous`, which may be null, had another.
void HideSecretValues(const Tree& previous, Tree* secret);

}  // namespace strata::readable

#endif  // STRATA_READABLE_OBJECT_H_
