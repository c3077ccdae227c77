#ifndef STRATA_DB_UNDO_PURGE_CHECK_H_
#define STRATA_DB_UNDO_PURGE_CHECK_H_

#include <optional>
#include <string>

#include "base/status.h"
#include "strata/db.h"

namespace strata::undo {

// Keeps a plan from writing back a value that was purged after it had read it.
// No compare of a transaction can guard the past, so this is asked just before
// the write. Used by one thread, for one write.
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
  std::optional<bool> compacted_;  // since the plan, as any purge would have
};

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_PURGE_CHECK_H_
