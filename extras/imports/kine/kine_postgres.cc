#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "extras/imports/kine/kine_table.h"
#include "plugins/postgres/connection.h"
#include "plugins/postgres/conninfo.h"
#include "plugins/postgres/libpq.h"
#include "plugins/postgres/primary.h"

namespace strata::utl {
namespace {

constexpr Duration kConnectTimeout = std::chrono::seconds(10);
// To find the current rows, the database reads the whole table. TCP keepalives
// notice a dead server sooner.
constexpr Duration kQueryTimeout = std::chrono::hours(1);
constexpr uint64_t kFetchBytes = 4 << 20;

// A limit of the role must not end the import, nor a policy hide rows.
constexpr char kBeginReading[] =
    "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; "
    "SET LOCAL statement_timeout = 0; "
    "SET LOCAL idle_in_transaction_session_timeout = 0; "
    "SET LOCAL max_parallel_workers_per_gather = 0; "  // see kSelectOwnScans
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

// Every kine reads the compacted revision when it polls, once a second. That
// row's name is always a parameter here. The statements of other roles are
// hidden, but their locks are not.
constexpr char kSelectSessions[] = R"(
    SELECT pid::text FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()
      AND query_start > $1::timestamptz AND strpos(query, $2::text) > 0
      AND $3::boolean
    UNION ALL
    SELECT coalesce(pid::text, 'of a prepared transaction') FROM pg_locks
    WHERE relation = 'kine'::regclass AND mode = 'RowExclusiveLock'
      AND database = (SELECT oid FROM pg_database
                      WHERE datname = current_database()))";

// A statement's text does not say which schema's table it reads, but the
// statistics show whether others scan this one.
constexpr char kSelectScans[] = R"(
    SELECT (seq_scan + coalesce(idx_scan, 0))::int8,
           current_setting('track_counts')::boolean AND (
             SELECT count(*) > 1 FROM pg_tables WHERE tablename = 'kine')
    FROM pg_stat_all_tables WHERE relid = 'kine'::regclass)";

// Those of this session that are not in the statistics yet.
constexpr char kSelectOwnScans[] = R"(
    SELECT (seq_scan + coalesce(idx_scan, 0))::int8
    FROM pg_stat_xact_all_tables WHERE relid = to_regclass('kine'))";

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

int64_t Signed(const postgres::Rows& rows, int row, int column) {
  return static_cast<int64_t>(rows.Number(row, column));
}

// The parameters that only kine's driver, pgx, and its pool understand.
bool IsDriverParameter(std::string_view name) {
  return name.starts_with("pool_") || name.starts_with("statement_cache_") ||
         name == "description_cache_capacity" ||
         name == "default_query_exec_mode" ||
         name == "prefer_simple_protocol" || name == "min_read_buffer_size" ||
         name == "krbspn";
}

// In libpq's options, a space or a backslash needs a backslash. Both strings
// are percent-encoded, and for pgx a + is a space.
std::string AsOption(std::string_view name, std::string_view value) {
  std::string option = "%20-c" + std::string(name) + "%3D";
  for (size_t i = 0; i < value.size(); ++i) {
    const std::string_view code = value.substr(i, 3);
    if (value[i] == '+' || code == "%20" || code == "%5C" || code == "%5c")
      option += "%5C";
    if (value[i] == '+' || value[i] == '=') {
      option += value[i] == '+' ? "%20" : "%3D";
    } else {
      option += value[i];
    }
  }
  return option;
}

// pgx sends the parameters that it does not know to the server, as settings.
std::string QueryForLibpq(std::string_view query) {
  std::string kept;
  std::string options;
  std::string settings;
  for (const std::string& parameter : postgres::SplitAt(query, '&')) {
    const size_t equals = parameter.find('=');
    const std::string name = parameter.substr(0, equals);
    if (parameter.empty() || IsDriverParameter(name)) continue;
    if (equals != std::string::npos && name == "options") {
      options = parameter.substr(equals + 1);
    } else if (equals == std::string::npos || postgres::IsLibpqKeyword(name)) {
      kept += parameter + "&";
    } else {
      settings +=
          AsOption(name, std::string_view(parameter).substr(equals + 1));
    }
  }
  if (!options.empty() || !settings.empty())
    kept += "options=" + options + settings + "&";
  if (!kept.empty()) kept.pop_back();
  return kept;
}

// The connection strings to try: with the database that kine takes the URL's
// to be, and then with the one that libpq does.
std::vector<std::string> ConnectionStringsOf(const std::string& url) {
  if (!postgres::IsUri(url)) return {url};
  const size_t login_end = url.find_first_of("@/", url.find("://") + 3);
  const bool has_login =
      login_end != std::string::npos && url[login_end] == '@';
  const size_t host = has_login ? login_end : url.find("://") + 3;
  const size_t query = std::min(url.find('?', host), url.size());
  const size_t path = std::min(url.find('/', host), query);
  std::string database = url.substr(path, query - path);
  std::ranges::transform(database, database.begin(), [](unsigned char c) {
    return static_cast<char>(std::tolower(c));
  });
  if (database.size() <= 1) database = "/kubernetes";
  const std::string parameters =
      query == url.size() ? "" : "?" + QueryForLibpq(url.substr(query + 1));
  return {url.substr(0, path) + database + parameters,
          url.substr(0, query) + parameters};
}

class PostgresKineTable final : public KineTable {
 public:
  PostgresKineTable(std::string url, const postgres::Event* stop)
      : url_(std::move(url)), stop_(stop) {}

 private:
  Status Connect() override;
  StatusOr<State> ReadState() override;
  Status CheckNoSessions() override;
  Status ForEachCurrentRow(const RowVisitor& visit) override {
    return InTransaction([&] { return VisitCurrentRows(visit); });
  }

  Status Dial();
  StatusOr<postgres::Rows> Query(const std::string& sql,
                                 postgres::Parameters parameters = {});
  // Runs `work` in a read-only transaction that sees one state.
  Status InTransaction(const std::function<Status()>& work);
  Status VisitCurrentRows(const RowVisitor& visit);
  Status VisitRows(const std::string& ids, const RowVisitor& visit);

  const std::string url_;
  const postgres::Event* const stop_;
  postgres::Primary primary_;
  std::optional<postgres::Connection> connection_;
  std::string opened_at_;     // by the database's clock
  uint64_t known_scans_ = 0;  // those before Connect, and this session's
};

StatusOr<postgres::Rows> PostgresKineTable::Query(
    const std::string& sql, postgres::Parameters parameters) {
  StatusOr<postgres::Rows> rows = connection_->Run(sql, parameters);
  if (rows.ok()) return rows;
  return rows.status().WithContext("cannot read kine's table");
}

Status PostgresKineTable::InTransaction(const std::function<Status()>& work) {
  const auto run = [this](const std::string& script) {
    return connection_->RunScript(script).WithContext(
        "cannot read kine's table");
  };
  RETURN_IF_ERROR(run(kBeginReading));
  ASSIGN_OR_RETURN(const auto before, Query(kSelectOwnScans));
  RETURN_IF_ERROR(work());
  ASSIGN_OR_RETURN(const auto after, Query(kSelectOwnScans));
  known_scans_ += after.Number(0, 0) - before.Number(0, 0);
  return run("COMMIT");
}

Status PostgresKineTable::Dial() {
  RETURN_IF_ERROR(postgres::LoadLibpq());
  Status opened;
  for (const std::string& candidate : ConnectionStringsOf(url_)) {
    RETURN_IF_ERROR(
        postgres::CheckConnectionString(candidate).WithContext("KINE_URL"));
    opened = connection_.emplace(candidate, kConnectTimeout, &primary_, stop_)
                 .Open();
    if (opened.ok() || opened.code() == Code::kUnavailable) break;
  }
  RETURN_IF_ERROR(opened.WithContext("cannot connect to kine's database"));
  connection_->SetLimits(kQueryTimeout, stop_);
  return connection_->Adopt(/*timeline=*/0);
}

Status PostgresKineTable::Connect() {
  RETURN_IF_ERROR(Dial());
  return InTransaction([this] {
    ASSIGN_OR_RETURN(const auto rows, Query(kSelectColumns));
    Columns columns;
    for (int i = 0; i < rows.size(); ++i)
      columns.emplace(rows.Bytes(i, 0), rows.Bytes(i, 1));
    RETURN_IF_ERROR(CheckColumns(columns));
    ASSIGN_OR_RETURN(const auto scans, Query(kSelectScans));
    known_scans_ = scans.Number(0, 0);
    ASSIGN_OR_RETURN(const auto now, Query("SELECT clock_timestamp()"));
    opened_at_ = now.Bytes(0, 0);
    return Status::Ok();
  });
}

StatusOr<KineTable::State> PostgresKineTable::ReadState() {
  postgres::Rows rows;
  RETURN_IF_ERROR(InTransaction([&] {
    ASSIGN_OR_RETURN(rows, Query(kSelectState, {kCompactRow}));
    return Status::Ok();
  }));
  return StateOf(Signed(rows, 0, 0), rows.IsNull(0, 1)
                                         ? std::nullopt
                                         : std::optional(Signed(rows, 0, 1)));
}

Status PostgresKineTable::CheckNoSessions() {
  return InTransaction([this] {
    ASSIGN_OR_RETURN(const auto scans, Query(kSelectScans));
    const bool may_be_polled =
        scans.Number(0, 1) == 0 || scans.Number(0, 0) > known_scans_;
    ASSIGN_OR_RETURN(
        const auto sessions,
        Query(kSelectSessions, {opened_at_, kCompactRow,
                                std::string(1, may_be_polled ? '\1' : '\0')}));
    if (sessions.size() == 0) return Status::Ok();
    return InUseError(Format("PostgreSQL's process {} polls or writes it",
                             sessions.Bytes(0, 0)));
  });
}

Status PostgresKineTable::VisitCurrentRows(const RowVisitor& visit) {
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

Status PostgresKineTable::VisitRows(const std::string& ids,
                                    const RowVisitor& visit) {
  ASSIGN_OR_RETURN(const auto rows, Query(kSelectRows, {ids}));
  for (int i = 0; i < rows.size(); ++i) {
    RETURN_IF_ERROR(visit({.id = Signed(rows, i, 0),
                           .name = rows.Bytes(i, 1),
                           .value = rows.Bytes(i, 2),
                           .created = Signed(rows, i, 3),
                           .create_revision = Signed(rows, i, 4),
                           .lease = Signed(rows, i, 5),
                           .is_valid = rows.Number(i, 6) != 0}));
  }
  return Status::Ok();
}

}  // namespace

std::unique_ptr<KineTable> NewPostgresKineTable(const std::string& url,
                                                const postgres::Event* stop) {
  return std::make_unique<PostgresKineTable>(url, stop);
}

}  // namespace strata::utl
