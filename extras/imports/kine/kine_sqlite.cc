#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/format.h"
#include "extras/imports/kine/kine_table.h"
#include "extras/imports/kine/sqlite_file.h"

namespace strata::utl {
namespace {

constexpr char kSqliteState[] = R"(
    SELECT (SELECT max(id) FROM kine), count(prev_revision), max(prev_revision)
    FROM kine WHERE name = 'compact_rev_key')";

constexpr char kSqliteRows[] = R"(
    SELECT id, name, value, created, create_revision, lease,
           id > 0 AND name NOT IN ('', x'') AND deleted = 0
             AND created IN (0, 1) AND create_revision BETWEEN 0 AND id
             AND typeof(lease) = 'integer'
    FROM kine
    WHERE id IN (SELECT max(id) FROM kine GROUP BY name) AND deleted IS NOT 1
    ORDER BY id)";

class SqliteKineTable final : public KineTable {
 public:
  explicit SqliteKineTable(std::string path) : path_(std::move(path)) {}

  // kine always has a write-ahead log, which only a clean exit removes.
  std::string Warning() const override {
    if (HasSqliteLog(path_)) return "";
    return Format(
        "there is no {}-wal. If the file was copied without it, the latest "
        "writes are missing; import a copy of the whole directory then",
        path_);
  }

 private:
  Status Connect() override {
    RETURN_IF_ERROR(CheckNoSessions());
    Columns columns;
    RETURN_IF_ERROR(QuerySqlite(path_, "PRAGMA table_info(kine)",
                                [&](const SqliteRow& row) {
                                  columns.emplace(row.Bytes(1), "");
                                  return Status::Ok();
                                }));
    return CheckColumns(columns);
  }

  StatusOr<State> ReadState() override {
    int64_t highest_id = 0;
    std::optional<int64_t> compacted;
    RETURN_IF_ERROR(QuerySqlite(path_, kSqliteState, [&](const SqliteRow& row) {
      highest_id = row.Integer(0);
      if (row.Integer(1) > 0) compacted = row.Integer(2);
      return Status::Ok();
    }));
    return StateOf(highest_id, compacted);
  }

  Status CheckNoSessions() override {
    ASSIGN_OR_RETURN(const bool in_use, IsSqliteInUse(path_));
    return in_use ? InUseError(Format("another process has {} open", path_))
                  : Status::Ok();
  }

  Status ForEachCurrentRow(const RowVisitor& visit) override {
    return QuerySqlite(path_, kSqliteRows, [&](const SqliteRow& row) {
      return visit({.id = row.Integer(0),
                    .name = row.Bytes(1),
                    .value = row.Bytes(2),
                    .created = row.Integer(3),
                    .create_revision = row.Integer(4),
                    .lease = row.Integer(5),
                    .is_valid = row.Integer(6) != 0});
    });
  }

  const std::string path_;
};

}  // namespace

std::unique_ptr<KineTable> NewSqliteKineTable(const std::string& path) {
  return std::make_unique<SqliteKineTable>(path);
}

}  // namespace strata::utl
