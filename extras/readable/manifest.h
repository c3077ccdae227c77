#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata::readable {

struct Manifest {
  std::string yaml = {};
  // The fields that have a value but no descriptor, such as "spec.41".
  std::vector<std::string> omitted = {};
};

// A stored object as `kubectl apply` takes it, whether or not it still exists.
// It hides nothing. FailedPrecondition if the value cannot be decoded.
StatusOr<Manifest> ManifestOf(std::string_view value);
// The same for `kubectl replace`, which sends a whole object. So it has the
// owners, finalizers and assigned fields. The API server refuses it if the
// object has changed since `resource_version`.
StatusOr<Manifest> UpdateOf(std::string_view value, int64_t resource_version);

}  // namespace strata::readable
