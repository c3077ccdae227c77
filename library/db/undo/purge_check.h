#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "strata/db.h"

namespace strata::undo {

// Keeps a purged value from coming back. Say a plan has read an old password,
// and the key is purged while the user reads the plan. The purge does not
// change the key's present, so no compare of a transaction can notice it. This
// check therefore runs just before the write. Used by one thread, for one
// write.
class PurgeCheck {
 public:
  // The plan was made from this store, at the revision `planned`.
  PurgeCheck(Db* db, Revision planned) : db_(*db), planned_(planned) {}

  // Takes each key that the plan puts, and the revision at which it had that
  // value. Aborted if the value was purged.
  Status Check(const std::string& key, Revision past);

 private:
  Db& db_;
  const Revision planned_;
  // Whether the store has compacted since the plan was made. Every purge
  // compacts, so otherwise no key needs to be read.
  std::optional<bool> compacted_;
};

}  // namespace strata::undo
