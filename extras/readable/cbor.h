#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "extras/readable/tree.h"

namespace strata::readable {

// Decodes CBOR (RFC 8949) as Kubernetes writes custom resources: with definite
// lengths, and with text in byte strings, which Tree::from_cbor refuses as
// names. Nullopt if it is malformed or too large.
std::optional<Tree> DecodeCbor(std::string_view bytes);
void AppendCbor(const Tree& tree, std::string* out);  // likewise

}  // namespace strata::readable
