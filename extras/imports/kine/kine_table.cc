#include "extras/imports/kine/kine_table.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "plugins/postgres/conninfo.h"

namespace strata::utl {
namespace {

// Where kine keeps the key compact_rev_key of its clients, as "VERSION|VALUE".
constexpr std::string_view kClientsCompactRow = "compact_rev_key_apiserver";

// Older releases of kine stored only the version.
KeyValue AsClientsCompactKey(KeyValue kv, std::string_view key) {
  std::from_chars(kv.value.data(), kv.value.data() + kv.value.size(),
                  kv.version);
  kv.version = std::max<int64_t>(kv.version, 1);
  const size_t bar = kv.value.find('|');
  kv.value = bar == std::string_view::npos ? "0" : kv.value.substr(bar + 1);
  kv.key = key;
  return kv;
}

// Empty if `endpoint` is for libpq.
StatusOr<std::string> SqlitePathOf(std::string_view endpoint) {
  constexpr std::string_view kScheme = "sqlite://";
  if (endpoint.starts_with(kScheme)) {
    endpoint.remove_prefix(kScheme.size());
    if (endpoint.starts_with("file:")) endpoint.remove_prefix(5);
    endpoint = endpoint.substr(0, endpoint.find('?'));
    if (!endpoint.empty()) return std::string(endpoint);
    return InvalidArgumentError(
        "KINE_URL names no file; k3s's is "
        "/var/lib/rancher/k3s/server/db/state.db");
  }
  if (postgres::IsUri(endpoint) || endpoint.find('=') < endpoint.find(':'))
    return std::string();
  if (!endpoint.contains(":/")) return std::string(endpoint);
  return InvalidArgumentError(
      "KINE_URL must begin with postgres:// or sqlite://, or be the path of an "
      "SQLite file");
}

}  // namespace

Status KineTable::NotKineError(const std::string& why) {
  return FailedPreconditionError(Format(
      "the table kine is not kine's: {}; check the database in KINE_URL", why));
}

Status KineTable::InUseError(const std::string& why) {
  return FailedPreconditionError(
      Format("kine's table is still in use: {}; stop every k3s server and "
             "kine, and run the import again",
             why));
}

StatusOr<std::unique_ptr<KineTable>> KineTable::Open(
    const std::string& endpoint, const postgres::Event* stop) {
  ASSIGN_OR_RETURN(const std::string path, SqlitePathOf(endpoint));
  std::unique_ptr<KineTable> table = path.empty()
                                         ? NewPostgresKineTable(endpoint, stop)
                                         : NewSqliteKineTable(path);
  RETURN_IF_ERROR(table->Connect());
  ASSIGN_OR_RETURN(table->opened_, table->ReadState());
  return table;
}

Status KineTable::CheckColumns(const Columns& columns) {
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
  if (columns.empty()) {
    return FailedPreconditionError(
        "the database has no table kine; check the database and the "
        "search_path in KINE_URL");
  }
  for (const auto& [name, type] : columns) {
    const auto column = expected.extract(name);
    if (column.empty() || (!type.empty() && column.mapped() != type)) {
      return NotKineError(
          Format("it has a column {}{}", Printable(name),
                 type.empty() ? "" : Format(" of type {}", Printable(type))));
    }
  }
  if (expected.empty()) return Status::Ok();
  return NotKineError(Format("it has no column {}", expected.begin()->first));
}

// A compaction may have removed the rows with the highest ids.
StatusOr<KineTable::State> KineTable::StateOf(
    int64_t highest_id, std::optional<int64_t> compacted) {
  if (!compacted) {
    return NotKineError(
        "it lacks the row compact_rev_key, which kine writes when it starts");
  }
  const int64_t highest = std::max(highest_id, *compacted);
  if (highest < 1 || highest > INT64_MAX / 2) {
    return NotKineError(Format("its revision is {}", highest));
  }
  return State{.revision = Revision(highest), .compacted = *compacted};
}

// The sessions come first: a writer that is gone by then has committed.
Status KineTable::CheckUnused() {
  RETURN_IF_ERROR(CheckNoSessions());
  ASSIGN_OR_RETURN(const State now, ReadState());
  if (now == opened_) return Status::Ok();
  return InUseError(
      Format("it has changed since the import began at revision {}",
             opened_.revision));
}

Status KineTable::ForEachKey(const Visitor& visit) {
  return ForEachCurrentRow([&](const Row& row) {
    if (row.name == kCompactRow) return Status::Ok();
    if (!row.is_valid) {
      return NotKineError(Format("its row {} is not a valid change", row.id));
    }
    const Revision id(row.id);
    if (id > opened_.revision) return InUseError("it has a new row");
    const bool created = row.created != 0 || row.create_revision == 0;
    const KeyValue kv = {
        .key = row.name,
        .create_revision = created ? id : Revision(row.create_revision),
        .mod_revision = id,
        .version = created ? 1 : 2,
        .value = row.value,
        .lease = LeaseId(std::max<int64_t>(row.lease, 0))};
    return visit(row.name == kClientsCompactRow
                     ? AsClientsCompactKey(kv, kCompactRow)
                     : kv);
  });
}

}  // namespace strata::utl
