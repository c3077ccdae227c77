#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"

// The argument checks that all object stores share.
namespace strata::archive {

bool IsObjectName(std::string_view name);

// InvalidArgument unless ObjectStore allows the name, and this many bytes.
Status CheckObject(std::string_view name, uint64_t bytes = 0);
// InvalidArgument unless `folder` is empty, or a name followed by "/".
Status CheckFolder(std::string_view folder);

}  // namespace strata::archive
