#pragma once

#include "strata/requests.h"

namespace strata::engine {

// The ascending order of a sorted range.
inline bool SortsBefore(SortTarget target, const KeyValue& a,
                        const KeyValue& b) {
  switch (target) {
    case SortTarget::kVersion:
      return a.version < b.version;
    case SortTarget::kCreate:
      return a.create_revision < b.create_revision;
    case SortTarget::kMod:
      return a.mod_revision < b.mod_revision;
    case SortTarget::kValue:
      return a.value < b.value;
    case SortTarget::kKey:
      break;
  }
  return a.key < b.key;
}

}  // namespace strata::engine
