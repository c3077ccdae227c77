#pragma once

#include <string>

#include "base/wire_fields.h"

// Adds and removes the proxy's key prefix (--namespace) in the messages of
// node/proto/strata.proto, which have no generated code. The schema of a
// message says which of its fields are keys. Both functions return false if the
// message is malformed.
namespace strata::proxy {

// Both functions edit the encoded message in place, and return false if it is
// malformed. AddPrefixToFields also returns false for a string field that
// `schema` lacks. Such a field, from a later release, may be a key, so the
// request must not be forwarded as it is.
bool AddPrefixToFields(const std::string& prefix, wire::Schema schema,
                       std::string* request);
bool RemovePrefixFromFields(const std::string& prefix, wire::Schema schema,
                            std::string* response);

}  // namespace strata::proxy
