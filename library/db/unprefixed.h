#pragma once

#include <string>

#include "library/db/author.h"
#include "strata/db.h"

namespace strata::api {

// Finds the underlying Db of a wrapper that Prefixed or Db::By has returned,
// and what the wrappers add. For any other Db, it finds that Db itself.
struct Unprefixed {
  static Unprefixed Of(Db* outer) {
    Unprefixed found = {.db = outer};
    Db* next = outer->ForwardsTo(&found.prefix);
    while (next != nullptr && next != found.db) {
      const auto* const by = dynamic_cast<const Authorship*>(found.db);
      if (by != nullptr && found.author == nullptr) found.author = &by->author;
      found.db = next;
      next = next->ForwardsTo(&found.prefix);
    }
    found.keys_are_exact = next != nullptr;
    return found;
  }
  // Null unless `db` itself offers one.
  static LocalStore* LocalStoreOf(Db* db) { return db->local_store(); }

  Db* db = nullptr;
  std::string prefix = {};              // that the outer Db adds to each key
  const std::string* author = nullptr;  // of its writes; a wrapper owns it
  // Whether `prefix` is all that is done to a key. False for a program's own
  // subclass of Db, which may change the keys further.
  bool keys_are_exact = false;
};

}  // namespace strata::api
