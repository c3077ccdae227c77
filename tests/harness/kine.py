"""kine's table in PostgreSQL, with the rows that kine writes for each request.

The layout and the meaning of the rows are those of pkg/drivers/pgsql, pkg/drivers/generic and pkg/logstructured
in github.com/k3s-io/kine. `old` gives the narrower types and the rows of its release 0.9.
"""
from collections.abc import Callable


class KineTable:
    """Creates the table through `sql`, which runs statements and returns their rows. Changes return their revision."""

    def __init__(self, sql: Callable[[str], str], old: bool = False) -> None:
        self.sql = sql
        self.old = old
        serial, name, number = ("serial", "varchar(630)", "int") if old else ("bigserial", 'text COLLATE "C"', "bigint")
        sql(f"CREATE TABLE kine (id {serial} PRIMARY KEY, name {name}, created int, deleted int, "
            f"create_revision {number}, prev_revision {number}, lease int, value bytea, old_value bytea, "
            "UNIQUE (name, prev_revision))")
        self.put("compact_rev_key", b"")
        self.put("/registry/health", b'{"health":"true"}')

    def _append(self, key: str, columns: str) -> int:
        """`columns` are those from `created` to `value`, and may refer to the key's previous row."""
        name = "'" + key.replace("'", "''") + "'"
        return int(self.sql(
            "INSERT INTO kine (name, created, deleted, create_revision, prev_revision, lease, value, old_value) "
            f"SELECT {name}, {columns}, previous.value FROM (SELECT) AS one "
            f"LEFT JOIN (SELECT * FROM kine WHERE name = {name} ORDER BY id DESC LIMIT 1) AS previous ON true "
            "RETURNING id"))

    def put(self, key: str, value: bytes, ttl: int = 0) -> int:
        return self._append(
            key, "coalesce(deleted, 1), 0, CASE WHEN created = 1 THEN id WHEN deleted = 0 THEN create_revision "
            f"ELSE 0 END, coalesce(id, 0), {ttl}, '\\x{value.hex()}'::bytea")

    def delete(self, key: str) -> int:
        return self._append(key, "0, 1, create_revision, id, lease, value" if self.old else "0, 1, 0, id, 0, NULL")

    def fill_gap(self) -> int:
        """What kine writes in place of an id that a failed insert has used."""
        return int(self.sql("INSERT INTO kine SELECT id, 'gap-' || id, 0, 1, 0, 0, 0, NULL, NULL "
                            "FROM nextval('kine_id_seq') AS id RETURNING id"))

    def compact(self, revision: int) -> None:
        self.sql(f"DELETE FROM kine WHERE (deleted = 1 AND id <= {revision}) OR id IN "
                 f"(SELECT prev_revision FROM kine WHERE id <= {revision} AND name <> 'compact_rev_key'); "
                 f"UPDATE kine SET prev_revision = {revision} WHERE name = 'compact_rev_key'")
