#include "plugins/postgres/statements.h"

#include <chrono>
#include <string_view>
#include <utility>

namespace strata::postgres {
namespace {

// The planner is confined to the primary keys, so that a plan made for an empty
// table stays good. The TCP settings let the server drop a vanished instance.
constexpr std::string_view kConfigureSession = R"(
SELECT set_config('synchronous_commit',
                  CASE WHEN mode IN ('off', 'local') THEN 'on' ELSE mode END,
                  false)
  FROM current_setting('synchronous_commit') AS mode;
SET default_transaction_isolation = 'read committed';
SET statement_timeout = {timeout_ms};
SET lock_timeout = '1s';
SET idle_in_transaction_session_timeout = '60s';
SET tcp_keepalives_idle = 10;
SET tcp_keepalives_interval = 5;
SET tcp_user_timeout = '30s';
SET enable_seqscan = off;
SET enable_bitmapscan = off;
SET jit = off;
SET plan_cache_mode = force_generic_plan)";

constexpr std::string_view kLast = R"(
coalesce((SELECT max(log_index) FROM "{name}_log"),
         (SELECT max(log_index) FROM "{name}_snapshot"), 0))";

// Append is a function because its INSERT must see what committed while it
// waited for the lock, which a single statement does not.
constexpr std::string_view kCreateTables = R"(
CREATE TABLE "{name}_meta" (format integer NOT NULL);
INSERT INTO "{name}_meta" VALUES ({format});
CREATE TABLE "{name}_log" (
  log_index bigint PRIMARY KEY,
  appended_at timestamptz NOT NULL,
  entry bytea NOT NULL);
ALTER TABLE "{name}_log" ALTER entry SET STORAGE EXTERNAL;
CREATE TABLE "{name}_snapshot" (
  log_index bigint,
  upload bigint,
  chunk bigint,
  is_last boolean NOT NULL,
  bytes bytea NOT NULL,
  PRIMARY KEY (log_index, upload, chunk));
ALTER TABLE "{name}_snapshot" ALTER bytes SET STORAGE EXTERNAL;
CREATE TABLE "{name}_leader" (
  instance uuid,
  renewed_at timestamptz NOT NULL,
  expires_at timestamptz NOT NULL);
INSERT INTO "{name}_leader" VALUES (NULL, '-infinity', '-infinity');
CREATE OR REPLACE FUNCTION "{name}_append"(entries bytea[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM "{name}_meta" WHERE format = {format} FOR UPDATE;
  IF NOT FOUND THEN
    RAISE undefined_object USING MESSAGE = '{name}_meta has changed';
  END IF;
  INSERT INTO "{name}_log"
    SELECT {last} + n, now(), e
      FROM unnest(entries) WITH ORDINALITY AS batch (e, n);
  NOTIFY "{name}";
END $$)";

// A statement commits when the protocol's Sync message arrives. If an instance
// stalls just before it, no timeout of the server applies.
constexpr std::string_view kEndStalledSessions = R"(
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
 WHERE datname = current_database() AND starts_with(query, '{tag}')
   AND state = 'active' AND wait_event = 'ClientRead'
   AND backend_xid IS NOT NULL AND query_start < now() - interval '1s')";

constexpr std::string_view kLastIndex = R"(
SELECT {last}, (SELECT appended_at FROM "{name}_log" WHERE log_index = $1))";

// octet_length does not fetch a large value.
constexpr std::string_view kRead = R"(
WITH head AS MATERIALIZED ({last_index})
SELECT head.*, log_index, e.appended_at, entry FROM head LEFT JOIN (
  SELECT *, sum(octet_length(entry)) OVER (ORDER BY log_index)
            - octet_length(entry) AS bytes_before
    FROM "{name}_log" WHERE log_index > $2 AND log_index <= $2 + 1024
) AS e ON bytes_before < $3 ORDER BY log_index)";

constexpr std::string_view kTrimSome = R"(
DELETE FROM "{name}_log" WHERE log_index <= least(
  $1, (SELECT coalesce(max(log_index), 0) FROM "{name}_snapshot"),
  (SELECT min(log_index) + 511 FROM "{name}_log")))";

// The lease also ends if the clock is set back to before its renewal.
constexpr std::string_view kClaimLeadership = R"(
UPDATE "{name}_leader"
   SET instance = $1, renewed_at = clock_timestamp(),
       expires_at = clock_timestamp() + interval '{leader_ttl_ms} ms'
 WHERE instance = $1
    OR clock_timestamp() NOT BETWEEN renewed_at AND expires_at)";

constexpr std::string_view kNewestSnapshot = R"(
SELECT log_index, upload FROM "{name}_snapshot"
 ORDER BY log_index DESC, upload DESC LIMIT 1)";

constexpr std::string_view kInsertChunk = R"(
INSERT INTO "{name}_snapshot" VALUES ($1, txid_current(), $2, $3, $4))";

constexpr std::string_view kSelectChunk = R"(
SELECT is_last, bytes FROM "{name}_snapshot"
 WHERE log_index = $1 AND upload = $2 AND chunk = $3)";

constexpr std::string_view kDeleteSomeOldChunks = R"(
DELETE FROM "{name}_snapshot" WHERE ctid = ANY (ARRAY(
  SELECT ctid FROM "{name}_snapshot"
   WHERE (log_index, upload) < ({newest_snapshot})
   LIMIT 16 FOR UPDATE SKIP LOCKED)))";

std::string Milliseconds(Duration duration) {
  return std::to_string(duration / std::chrono::milliseconds(1));
}

// Replaces the placeholders, and tags the statement with the log's name.
std::string Expand(std::string_view text, const PostgresOptions& options) {
  // A replacement may contain the placeholders that follow it.
  const std::pair<std::string_view, std::string> replacements[] = {
      {"{last_index}", std::string(kLastIndex)},
      {"{last}", std::string(kLast)},
      {"{newest_snapshot}", std::string(kNewestSnapshot)},
      {"{tag}", "/* strata {name} */"},
      {"{name}", options.name},
      {"{format}", std::to_string(kFormat)},
      {"{timeout_ms}", Milliseconds(options.timeout)},
      {"{leader_ttl_ms}", Milliseconds(options.leader_ttl)}};
  std::string sql = "{tag}" + std::string(text);
  for (const auto& [placeholder, value] : replacements) {
    for (size_t at = sql.find(placeholder); at != std::string::npos;
         at = sql.find(placeholder, at + value.size())) {
      sql.replace(at, placeholder.size(), value);
    }
  }
  return sql;
}

}  // namespace

Statements::Statements(const PostgresOptions& options)
    : configure_session(Expand(kConfigureSession, options)),
      create_tables(Expand(kCreateTables, options)),
      listen(Expand(R"(LISTEN "{name}")", options)),
      format(Expand(R"(SELECT format FROM "{name}_meta")", options)),
      end_stalled_sessions(Expand(kEndStalledSessions, options)),
      append(Expand(R"(SELECT "{name}_append"($1::bytea[]))", options)),
      last_index(Expand(kLastIndex, options)),
      read(Expand(kRead, options)),
      trim_some(Expand(kTrimSome, options)),
      new_instance_id(Expand("SELECT gen_random_uuid()", options)),
      claim_leadership(Expand(kClaimLeadership, options)),
      newest_snapshot(Expand(kNewestSnapshot, options)),
      insert_chunk(Expand(kInsertChunk, options)),
      select_chunk(Expand(kSelectChunk, options)),
      delete_some_old_chunks(Expand(kDeleteSomeOldChunks, options)) {}

}  // namespace strata::postgres
