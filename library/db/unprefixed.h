#pragma once

#include <string>

#include "strata/db.h"

namespace strata::api {

// Finds the underlying Db of a wrapper that Prefixed or Db::By has returned,
// and the prefix that the wrappers add. For any other Db, it finds that Db
// itself.
struct Unprefixed {
  static Unprefixed Of(Db* outer) {
    Unprefixed found = {.db = outer};
    Db* next = outer->ForwardsTo(&found.prefix);
    while (next != nullptr && next != found.db) {
      found.db = next;
      next = next->ForwardsTo(&found.prefix);
    }
    found.keys_are_exact = next != nullptr;
    return found;
  }

  Db* db = nullptr;
  std::string prefix = {};  // that the outer Db adds to each key
  // Whether `prefix` is all that is done to a key. False for a program's own
  // subclass of Db, which may change the keys further.
  bool keys_are_exact = false;
};

}  // namespace strata::api
