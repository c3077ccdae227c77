#include "cmd/utl/kine_table.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <utility>

#include "base/bytes.h"
#include "plugins/postgres/conninfo.h"

namespace strata::utl {
namespace {

constexpr Duration kConnectTimeout = std::chrono::seconds(10);
// To find the current rows, the database reads the whole table. TCP keepalives
// notice a dead server sooner.
constexpr Duration kQueryTimeout = std::chrono::hours(1);
constexpr uint64_t kFetchBytes = 4 << 20;

// Always a parameter: a statement with this text is taken for kine's.
constexpr std::string_view kCompactRow = "compact_rev_key";
// Where kine keeps the key compact_rev_key of its clients, as "VERSION|VALUE".
constexpr std::string_view kClientsCompactRow = "compact_rev_key_apiserver";

// A limit of the role must not end the import, nor a policy hide rows.
constexpr char kBeginReading[] =
    "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; "
    "SET LOCAL statement_timeout = 0; "
    "SET LOCAL idle_in_transaction_session_timeout = 0; "
    "SET LOCAL row_security = off; "
    "SELECT set_config('transaction_timeout', '0', true) "
    "WHERE current_setting('transaction_timeout', true) IS NOT NULL";

// Older releases have narrower types.
constexpr char kSelectColumns[] = R"(
    SELECT attname::text,
           CASE WHEN atttypid IN ('int4'::regtype, 'int8'::regtype) THEN 'integer'
                WHEN atttypid = 'varchar'::regtype THEN 'text'
                ELSE atttypid::regtype::text END
    FROM pg_attribute
    WHERE attrelid = to_regclass('kine') AND attnum > 0 AND NOT attisdropped)";

constexpr char kSelectState[] = R"(
    SELECT (SELECT max(id) FROM kine)::int8,
           (SELECT max(prev_revision) FROM kine WHERE name = $1::text)::int8)";

// Every kine reads the compacted revision when it polls, once a second. The
// statements of other roles are hidden, but their locks are not.
constexpr char kSelectSessions[] = R"(
    SELECT pid::text FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()
      AND query_start > $1::timestamptz AND strpos(query, $2::text) > 0
    UNION ALL
    SELECT coalesce(pid::text, 'of a prepared transaction') FROM pg_locks
    WHERE relation = 'kine'::regclass AND mode = 'RowExclusiveLock'
      AND database = (SELECT oid FROM pg_database
                      WHERE datname = current_database()))";

// Only ids and sizes, so that the size of each transfer can be chosen.
constexpr char kDeclareCurrent[] = R"(
    DECLARE current_rows NO SCROLL CURSOR FOR
    SELECT id::int8,
           coalesce(octet_length(name), 0)::int8 + coalesce(octet_length(value), 0)
    FROM kine
    WHERE id IN (SELECT max(id) FROM kine GROUP BY name)
      AND deleted IS DISTINCT FROM 1
    ORDER BY id)";

constexpr char kSelectRows[] = R"(
    SELECT id::int8, convert_to(name, getdatabaseencoding()), value,
           created::int8, create_revision::int8, lease::int8,
           coalesce(id > 0 AND name <> '' AND deleted = 0 AND created IN (0, 1)
                    AND create_revision BETWEEN 0 AND id AND lease IS NOT NULL,
                    false)
    FROM kine WHERE id = ANY ($1::text::int8[]) ORDER BY id)";

Status NotKineError(const std::string& why) {
  return FailedPreconditionError("the table kine is not kine's: " + why +
                                 "; check the database in KINE_URL");
}

Status InUseError(const std::string& why) {
  return FailedPreconditionError(
      "kine's table is still in use: " + why +
      "; stop every k3s server and kine, and run the import again");
}

int64_t Signed(const postgres::Rows& rows, int row, int column) {
  return static_cast<int64_t>(rows.Number(row, column));
}

// Older releases of kine stored only the version.
KeyValue AsClientsCompactKey(KeyValue kv) {
  std::from_chars(kv.value.data(), kv.value.data() + kv.value.size(),
                  kv.version);
  kv.version = std::max<int64_t>(kv.version, 1);
  const size_t bar = kv.value.find('|');
  kv.value = bar == std::string_view::npos ? "0" : kv.value.substr(bar + 1);
  kv.key = kCompactRow;
  return kv;
}

}  // namespace

KineTable::KineTable(const std::string& url, const postgres::Event* stop)
    : url_(url),
      stop_(stop),
      connection_(url, kConnectTimeout, &primary_, stop) {}

StatusOr<postgres::Rows> KineTable::Query(const std::string& sql,
                                          postgres::Parameters parameters) {
  StatusOr<postgres::Rows> rows = connection_.Run(sql, parameters);
  if (rows.ok()) return rows;
  return rows.status().WithContext("cannot read kine's table");
}

Status KineTable::InTransaction(const std::function<Status()>& work) {
  const auto run = [this](const std::string& script) {
    return connection_.RunScript(script).WithContext(
        "cannot read kine's table");
  };
  RETURN_IF_ERROR(run(kBeginReading));
  RETURN_IF_ERROR(work());
  return run("COMMIT");
}

Status KineTable::Open() {
  RETURN_IF_ERROR(
      postgres::CheckConnectionString(url_).WithContext("KINE_URL"));
  RETURN_IF_ERROR(
      connection_.Open().WithContext("cannot connect to kine's database"));
  RETURN_IF_ERROR(connection_.Adopt(/*timeline=*/0));
  connection_.SetLimits(kQueryTimeout, stop_);
  return InTransaction([this] {
    RETURN_IF_ERROR(CheckColumns());
    ASSIGN_OR_RETURN(opened_, ReadState());
    ASSIGN_OR_RETURN(const auto now, Query("SELECT clock_timestamp()"));
    opened_at_ = now.Bytes(0, 0);
    return Status::Ok();
  });
}

Status KineTable::CheckColumns() {
  std::map<std::string_view, std::string_view> expected = {
      {"id", "integer"},
      {"name", "text"},
      {"created", "integer"},
      {"deleted", "integer"},
      {"create_revision", "integer"},
      {"prev_revision", "integer"},
      {"lease", "integer"},
      {"value", "bytea"},
      {"old_value", "bytea"}};
  ASSIGN_OR_RETURN(const auto columns, Query(kSelectColumns));
  if (columns.size() == 0) {
    return FailedPreconditionError(
        "the database has no table kine in its search_path; check the database "
        "in KINE_URL");
  }
  for (int i = 0; i < columns.size(); ++i) {
    const auto column = expected.extract(columns.Bytes(i, 0));
    if (column.empty() || column.mapped() != columns.Bytes(i, 1)) {
      return NotKineError("it has a column " + Printable(columns.Bytes(i, 0)) +
                          " of type " + Printable(columns.Bytes(i, 1)));
    }
  }
  if (expected.empty()) return Status::Ok();
  return NotKineError("it has no column " +
                      std::string(expected.begin()->first));
}

// A compaction may have removed the rows with the highest ids.
StatusOr<KineTable::State> KineTable::ReadState() {
  ASSIGN_OR_RETURN(const auto rows, Query(kSelectState, {kCompactRow}));
  if (rows.IsNull(0, 1)) {
    return NotKineError(
        "it lacks the row compact_rev_key, which kine writes when it starts");
  }
  const int64_t compacted = Signed(rows, 0, 1);
  const int64_t highest = std::max(Signed(rows, 0, 0), compacted);
  if (highest < 1 || highest > INT64_MAX / 2) {
    return NotKineError("its revision is " + std::to_string(highest));
  }
  return State{.revision = Revision(highest), .compacted = compacted};
}

Status KineTable::CheckNoSessions() {
  ASSIGN_OR_RETURN(const auto sessions,
                   Query(kSelectSessions, {opened_at_, kCompactRow}));
  if (sessions.size() == 0) return Status::Ok();
  return InUseError("PostgreSQL's process " +
                    std::string(sessions.Bytes(0, 0)) + " polls or writes it");
}

// The sessions come first: a writer that is gone by then has committed.
Status KineTable::CheckUnused() {
  RETURN_IF_ERROR(InTransaction([this] { return CheckNoSessions(); }));
  return InTransaction([this] {
    ASSIGN_OR_RETURN(const State now, ReadState());
    if (now == opened_) return Status::Ok();
    return InUseError("it has changed since the import began at revision " +
                      std::to_string(opened_.revision.value()));
  });
}

Status KineTable::ForEachKey(const Visitor& visit) {
  return InTransaction([&] { return VisitCurrentRows(visit); });
}

Status KineTable::VisitCurrentRows(const Visitor& visit) {
  RETURN_IF_ERROR(Query(kDeclareCurrent).status());
  while (true) {
    ASSIGN_OR_RETURN(const auto rows, Query("FETCH 2000 FROM current_rows"));
    if (rows.size() == 0) return Status::Ok();
    std::string ids;
    uint64_t bytes = 0;
    for (int i = 0; i < rows.size(); ++i) {
      ids += (ids.empty() ? "{" : ",") + std::to_string(Signed(rows, i, 0));
      bytes += rows.Number(i, 1);
      if (bytes < kFetchBytes && i + 1 < rows.size()) continue;
      RETURN_IF_ERROR(VisitRows(std::exchange(ids, "") + "}", visit));
      bytes = 0;
    }
  }
}

Status KineTable::VisitRows(const std::string& ids, const Visitor& visit) {
  ASSIGN_OR_RETURN(const auto rows, Query(kSelectRows, {ids}));
  for (int i = 0; i < rows.size(); ++i) {
    const Revision id(Signed(rows, i, 0));
    const std::string_view name = rows.Bytes(i, 1);
    if (name == kCompactRow) continue;
    if (rows.Number(i, 6) == 0) {
      return NotKineError("its row " + std::to_string(id.value()) +
                          " is not a valid change");
    }
    if (id > opened_.revision) return InUseError("it has a new row");
    const Revision created_at(Signed(rows, i, 4));
    const bool created = rows.Number(i, 3) != 0 || created_at == Revision();
    const KeyValue kv = {
        .key = name,
        .create_revision = created ? id : created_at,
        .mod_revision = id,
        .version = created ? 1 : 2,
        .value = rows.Bytes(i, 2),
        .lease = LeaseId(std::max<int64_t>(Signed(rows, i, 5), 0))};
    RETURN_IF_ERROR(
        visit(name == kClientsCompactRow ? AsClientsCompactKey(kv) : kv));
  }
  return Status::Ok();
}

}  // namespace strata::utl
