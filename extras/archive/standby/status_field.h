#pragma once

#include <cstdint>

namespace strata::archive {

// The field of StatusResponse that says why archiving fails. etcd's clients
// skip it, whereas some treat a member with any entry in `errors` as unhealthy.
// node::StatusExtension has the numbers from 1001.
inline constexpr uint32_t kArchiveErrorField = 1100;

}  // namespace strata::archive
