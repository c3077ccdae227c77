#pragma once

#include <span>
#include <string>
#include <string_view>

#include "extras/readable/tree.h"

namespace strata::readable {

// Stored bytes, and what they decode to. Borrows both.
struct Original {
  std::string_view bytes = {};
  const Tree* tree = nullptr;
};

// Encodes `object` from the bytes of envelopes of its kind. A field is copied
// from the first one in which it has the wanted value, so that it need not have
// a descriptor. If none has, its own fields are spliced in the same way.
//
// Say `object` has an old Deployment's spec with today's replicas. Its status
// is copied whole from today's envelope, and its spec is assembled from the old
// template and selector and today's number.
//
// Only numbers and strings are encoded afresh, so the caller must check the
// result. REQUIRES: there is an original
std::string SpliceEnvelope(const Tree& object,
                           std::span<const Original> originals);

}  // namespace strata::readable
