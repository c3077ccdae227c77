#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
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

  // `endpoint` is k3s's --datastore-endpoint, or the path of an SQLite file.
  // Notes the table's state. FailedPrecondition if the table is missing or is
  // not kine's. Calls that wait fail once `stop` is set.
  static StatusOr<std::unique_ptr<KineTable>> Open(const std::string& endpoint,
                                                   const postgres::Event* stop);
  virtual ~KineTable() = default;

  // The highest revision that kine may have given out, as of Open.
  Revision revision() const { return opened_.revision; }

  // Why the table may be outdated; usually empty.
  virtual std::string Warning() const { return ""; }

  // FailedPrecondition if the table has changed since Open, a transaction is
  // changing it, or a kine uses it.
  Status CheckUnused();

  // Visits the keys as kine's clients see them, in the order of their
  // mod_revision. Holds a few megabytes at a time, or one larger value.
  Status ForEachKey(const Visitor& visit);

 protected:
  static constexpr std::string_view kCompactRow = "compact_rev_key";

  struct State {
    Revision revision = {};
    int64_t compacted = 0;

    friend bool operator==(const State&, const State&) = default;
  };
  struct Row {
    int64_t id = 0;
    std::string_view name = {};
    std::string_view value = {};
    int64_t created = 0;
    int64_t create_revision = 0;
    int64_t lease = 0;
    bool is_valid = false;  // kine may have written it
  };
  using RowVisitor = std::function<Status(const Row&)>;
  // The types by the columns' names; empty if the database does not enforce
  // one.
  using Columns = std::map<std::string, std::string>;

  static Status NotKineError(const std::string& why);
  static Status InUseError(const std::string& why);
  static Status CheckColumns(const Columns& columns);
  // From the highest id, and the prev_revision of kCompactRow.
  static StatusOr<State> StateOf(int64_t highest_id,
                                 std::optional<int64_t> compacted);

  // Connects, and checks the columns.
  virtual Status Connect() = 0;
  virtual StatusOr<State> ReadState() = 0;
  virtual Status CheckNoSessions() = 0;
  // The last row of each name, unless it is a deletion, in the order of the
  // ids.
  virtual Status ForEachCurrentRow(const RowVisitor& visit) = 0;

 private:
  State opened_;
};

std::unique_ptr<KineTable> NewPostgresKineTable(const std::string& url,
                                                const postgres::Event* stop);
std::unique_ptr<KineTable> NewSqliteKineTable(const std::string& path);

}  // namespace strata::utl
