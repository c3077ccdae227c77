#ifndef STRATA_CMD_UTL_KINE_TABLE_H_
#define STRATA_CMD_UTL_KINE_TABLE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "plugins/postgres/connection.h"
#include "plugins/postgres/primary.h"
#include "plugins/postgres/system.h"
#include "strata/requests.h"

namespace strata::utl {

// Reads the table in which kine (github.com/k3s-io/kine) keeps a store. It
// writes nothing, and blocks no writer. Used by one thread; calls block.
//
// Each row is one change, and its id is the revision. A key's row with the
// highest id is its current state, or has `deleted` set. Ids that were skipped
// are filled with deleted rows named gap-ID. The row compact_rev_key is no key:
// its prev_revision is the compacted revision. `lease` is a TTL in seconds,
// which kine also gives out as the lease's id. Keys have no version.
class KineTable {
 public:
  using Visitor = std::function<Status(const KeyValue&)>;

  // Calls fail once `stop` is set.
  KineTable(const std::string& url, const postgres::Event* stop);

  // Connects, and notes the table's state. FailedPrecondition if the table is
  // missing or is not kine's.
  Status Open();
  // The highest revision that kine may have given out, as of Open.
  Revision revision() const { return opened_.revision; }

  // FailedPrecondition if the table has changed since Open, a transaction is
  // changing it, or a kine has queried it since.
  Status CheckUnused();

  // Visits the keys as kine's clients see them, in the order of their
  // mod_revision. Holds a few megabytes at a time, or one larger value.
  Status ForEachKey(const Visitor& visit);

 private:
  struct State {
    Revision revision = {};
    int64_t compacted = 0;

    friend bool operator==(const State&, const State&) = default;
  };

  StatusOr<postgres::Rows> Query(const std::string& sql,
                                 postgres::Parameters parameters = {});
  // Runs `work` in a read-only transaction that sees one state.
  Status InTransaction(const std::function<Status()>& work);
  Status CheckColumns();
  StatusOr<State> ReadState();
  Status CheckNoSessions();
  Status VisitCurrentRows(const Visitor& visit);
  Status VisitRows(const std::string& ids, const Visitor& visit);

  const std::string url_;
  const postgres::Event* const stop_;
  postgres::Primary primary_;
  postgres::Connection connection_;
  State opened_;
  std::string opened_at_;  // by the database's clock
};

}  // namespace strata::utl

#endif  // STRATA_CMD_UTL_KINE_TABLE_H_
