#pragma once

#include "cmd/ctl/command.h"

namespace strata::ctl {

// Whether a command that etcdctl has too may add a hint. In a script it must
// print what etcdctl prints, and send no other requests. Both streams count,
// because `value=$(stratactl get key)` leaves standard error on the terminal.
inline bool IsReadByPerson(const World& world) {
  return world.out_is_terminal && world.err_is_terminal;
}

// Returns the Db in which cmd/history/suggest.h looks for keys like a mistyped
// one, or null if there is no Db.
inline Db* DbForHints(Context& context) {
  const StatusOr<Db*> db = context.db();
  return db.ok() ? *db : nullptr;
}

}  // namespace strata::ctl
