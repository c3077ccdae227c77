#include "plugins/postgres/statements.h"

#include <chrono>
#include <string_view>
#include <utility>

namespace strata::postgres {
namespace {

constexpr std::string_view kDescribe = R"(
SELECT pg_backend_pid(),
       current_setting('transaction_isolation') = 'read committed')";

constexpr std::string_view kTimeline = R"(
SELECT ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint)";

// Only for a session that no other client shares. The planner is confined to
// the primary keys, so that a plan made for an empty table stays good. The TCP
// settings let the server drop a vanished instance. There is no
// statement_timeout, which would include the time to send the result.
constexpr std::string_view kConfigureSession = R"(
SET default_transaction_isolation = 'read committed';
SET statement_timeout = 0;
SELECT set_config('transaction_timeout', '0', false)
 WHERE current_setting('transaction_timeout', true) IS NOT NULL;
SET lock_timeout = '1s';
SET client_min_messages = warning;
SELECT set_config('synchronous_commit', {commit_level}, false);
SET strata.configured = on;
SET tcp_keepalives_idle = 10;
SET tcp_keepalives_interval = 5;
SET tcp_user_timeout = '30s';
SET enable_seqscan = off;
SET enable_bitmapscan = off;
SET jit = off;
SET plan_cache_mode = force_generic_plan)";

constexpr std::string_view kCommitLevel = R"(
CASE current_setting('synchronous_commit')
WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END)";

// A condition that is always true, and is evaluated before the statement takes
// a row lock. It makes the commit wait for the synchronous standbys, and warn
// if it did not, and confines the plans of NAME_write. The settings end with
// the transaction. A session that has run kConfigureSession has them already,
// and need not set them each time.
constexpr std::string_view kDurably = R"(
CASE current_setting('strata.configured', true) WHEN 'on' THEN true ELSE
(SELECT set_config('synchronous_commit', {commit_level}, true)
     || set_config('client_min_messages', 'warning', true)
     || set_config('lock_timeout', '1s', true)
     || CASE WHEN current_setting('transaction_timeout', true) IS NULL THEN ''
        ELSE set_config('transaction_timeout', '0', true) END
     || set_config('enable_seqscan', 'off', true)
     || set_config('jit', 'off', true)
     || set_config('plan_cache_mode', 'force_generic_plan', true) IS NOT NULL)
END)";

constexpr std::string_view kHasStandbys =
    "current_setting('synchronous_standby_names') <> ''";

// A transfer takes as long as it needs, but must not stall. PostgreSQL 17 has
// added transaction_timeout.
constexpr std::string_view kTransferLimits = R"(
SET LOCAL statement_timeout = 0;
SET LOCAL idle_in_transaction_session_timeout = '60s';
SELECT set_config('transaction_timeout', '0', true)
 WHERE current_setting('transaction_timeout', true) IS NOT NULL)";

constexpr std::string_view kBeginUpload = R"(
BEGIN ISOLATION LEVEL READ COMMITTED;
{transfer_limits};
SELECT {durably})";

// The lock comes before the first query, whose rows a DROP TABLE must not take.
constexpr std::string_view kBeginDownload = R"(
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
LOCK TABLE "{name}_snapshot" IN ACCESS SHARE MODE;
{transfer_limits})";

constexpr std::string_view kLast = R"(
coalesce((SELECT max(log_index) FROM "{name}_log"),
         (SELECT max(log_index) FROM "{name}_snapshot"), 0))";

// This is a function because its INSERT must see what committed while it waited
// for the lock, which a single statement does not.
constexpr std::string_view kCreateWrite = R"(
CREATE OR REPLACE FUNCTION "{name}_write"(
  entries bytea[], OUT previous bigint, OUT previous_at timestamptz)
LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    RAISE invalid_transaction_state
      USING MESSAGE = 'the default isolation level has changed';
  END IF;
  PERFORM FROM "{name}_meta" WHERE format = {format} FOR UPDATE;
  IF NOT FOUND THEN
    RAISE undefined_object USING MESSAGE = '{name}_meta has changed';
  END IF;
  SELECT log_index, appended_at INTO previous, previous_at
    FROM "{name}_log" ORDER BY log_index DESC LIMIT 1;
  IF NOT FOUND THEN
    previous := {last};
  END IF;
  IF cardinality(entries) = 1 THEN
    INSERT INTO "{name}_log" VALUES (previous + 1, now(), entries[1]);
  ELSE
    INSERT INTO "{name}_log"
      SELECT previous + n, now(), e
        FROM unnest(entries) WITH ORDINALITY AS batch (e, n);
  END IF;
END $$)";

// Gives the new table `target` the owner and the privileges of `source`.
constexpr std::string_view kCopyRights = R"(
  FOR statement IN
    SELECT format('ALTER TABLE %s OWNER TO %s', target, relowner::regrole)
      FROM pg_class WHERE oid = source
    UNION ALL
    SELECT format('GRANT %s ON %s TO %s', privilege_type, target,
             CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
      FROM pg_class, aclexplode(relacl) WHERE oid = source
  LOOP
    EXECUTE statement;
  END LOOP;)";

// Unlogged, so that it reaches no standby and no publication.
constexpr std::string_view kCreateAlive = R"(
DO $$
DECLARE
  source regclass := '"{name}_leader"';
  target text := '"{name}_alive"';
  statement text;
BEGIN
  CREATE UNLOGGED TABLE IF NOT EXISTS "{name}_alive" (
    expires_at timestamptz,
    instance uuid,
    renewed_at timestamptz NOT NULL,
    announcement bytea,
    PRIMARY KEY (expires_at, instance));
  {copy_rights}
END $$)";

// Earlier releases delete old chunks by ctid, which is unique only in one
// table. They would also delete chunks of the newest snapshot.
constexpr std::string_view kCreateKeep = R"(
CREATE OR REPLACE FUNCTION "{name}_keep"() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
  IF (OLD.log_index, OLD.upload) < ({newest_snapshot}) THEN
    RETURN OLD;
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER keep BEFORE DELETE ON "{name}_snapshot"
  FOR EACH ROW EXECUTE FUNCTION "{name}_keep"())";

constexpr std::string_view kHasKeep = R"(
EXISTS (SELECT FROM pg_trigger
         WHERE tgrelid = '"{name}_snapshot"'::regclass AND tgname = 'keep'))";

// 1.4.0 needs NAME_leader and the trigger `keep`.
constexpr std::string_view kCreateTables = R"(
SET LOCAL lock_timeout = '1s';
CREATE TABLE "{name}_meta" (
  format integer NOT NULL,
  first_schema_only boolean NOT NULL DEFAULT true);
ALTER TABLE "{name}_meta" REPLICA IDENTITY FULL;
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
ALTER TABLE "{name}_leader" REPLICA IDENTITY FULL;
INSERT INTO "{name}_leader" VALUES (NULL, '-infinity', '-infinity');
{create_write};
{create_alive};
{create_keep})";

constexpr std::string_view kLocate = R"(
SELECT nspname::text, current_schema()::text,
       EXISTS (SELECT FROM pg_attribute
                WHERE attrelid = c.oid AND attname = 'first_schema_only')
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
 WHERE c.oid = '"{name}_meta"'::regclass)";

// Another store, later in the search_path, may have been upgraded already.
constexpr std::string_view kUpgradeState = R"(
SELECT coalesce(has_function_privilege(
         to_regprocedure('"{name}_write"(bytea[])'), 'EXECUTE'), false),
       bool_and(relreplident <> 'd'), bool_and(pg_has_role(relowner, 'USAGE')),
       (SELECT bool_and(has_table_privilege(alive.oid, p))
          FROM pg_class meta JOIN pg_class alive USING (relnamespace),
               unnest('{SELECT, INSERT, UPDATE, DELETE}'::text[]) AS p
         WHERE meta.oid = '"{name}_meta"'::regclass
           AND alive.relname = '{name}_alive'),
       {has_keep}
  FROM pg_class
 WHERE oid IN ('"{name}_meta"'::regclass, '"{name}_leader"'::regclass))";

// Other instances queue behind an ALTER TABLE, so it waits only briefly. An
// upgrade that a failover loses is repeated. New objects go next to the tables.
constexpr std::string_view kBeginUpgrade = R"(
SET LOCAL lock_timeout = '200ms';
SET LOCAL synchronous_commit = local;
SELECT set_config('search_path', relnamespace::regnamespace::text, true)
  FROM pg_class WHERE oid = '"{name}_meta"'::regclass;)";

constexpr std::string_view kAppend = R"(
SELECT previous, previous_at, now(), {has_standbys}
  FROM "{name}_write"($1::bytea[]) WHERE {durably})";

// A statement commits when the protocol's Sync message, or a COMMIT, arrives.
// An instance that stalls just before that keeps its locks. An upload holds
// none that others need; txid_current marks its statement.
constexpr std::string_view kEndStalledSessions = R"(
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
 WHERE datname = current_database() AND starts_with(query, '{tag}')
   AND query NOT LIKE '%txid_current%'
   AND wait_event = 'ClientRead' AND backend_xid IS NOT NULL
   AND query_start < now() - interval '1s')";

constexpr std::string_view kHead = R"(
SELECT {last} AS last,
       (SELECT appended_at FROM "{name}_log" WHERE log_index = $1) AS marked_at,
       {has_standbys} AS has_standbys,
       current_setting('transaction_read_only') = 'on' AS read_only)";

// Locking a row writes to the write-ahead log, so the commit waits for the
// standbys, which receive that log in order. The lock is exclusive so that only
// one session at a time is stuck while they are away. The row of NAME_meta,
// which delays appends, is locked only if the log has no row.
constexpr std::string_view kProve = R"(
WITH head AS MATERIALIZED ({head})
SELECT head.*, coalesce(
         (SELECT true FROM "{name}_log" WHERE log_index = head.last FOR UPDATE),
         (SELECT true FROM "{name}_meta" FOR UPDATE))
  FROM head WHERE {durably})";

// octet_length does not fetch a large value.
constexpr std::string_view kRead = R"(
WITH head AS MATERIALIZED ({head})
SELECT head.*, log_index, e.appended_at, entry FROM head LEFT JOIN (
  SELECT *, sum(octet_length(entry)) OVER (ORDER BY log_index)
            - octet_length(entry) AS bytes_before
    FROM "{name}_log" WHERE log_index > $2 AND log_index <= $2 + 1024
) AS e ON bytes_before < $3 ORDER BY log_index)";

constexpr std::string_view kTrimSome = R"(
DELETE FROM "{name}_log" WHERE {durably} AND log_index <= least(
  $1, (SELECT coalesce(max(log_index), 0) FROM "{name}_snapshot"),
  (SELECT min(log_index) + 511 FROM "{name}_log")))";

// A lease also ends if the clock is set back to before its renewal. The index
// skips the expired rows, even if a long transaction keeps them from vacuum.
constexpr std::string_view kFindLeader = R"(
SELECT (SELECT instance FROM "{name}_alive"
         WHERE expires_at > now() AND renewed_at <= clock_timestamp()
           AND announcement IS NULL
         ORDER BY instance LIMIT 1),
       pg_postmaster_start_time(),
       EXISTS (SELECT FROM "{name}_leader"
                WHERE clock_timestamp() BETWEEN renewed_at AND expires_at))";

constexpr std::string_view kDeletePrevious = R"(
previous AS (DELETE FROM "{name}_alive" WHERE instance = $1 AND expires_at = $2))";

constexpr std::string_view kLead = R"(
WITH {delete_previous}
INSERT INTO "{name}_alive"
VALUES (now() + interval '{leader_ttl_ms} ms', $1, now(), NULL)
RETURNING expires_at)";

// It takes the lock of an append, so it succeeds only when an append would.
constexpr std::string_view kAnnounce = R"(
WITH {delete_previous}, own AS (
  INSERT INTO "{name}_alive"
  SELECT now() + interval '5s', $1, now(), $3::bytea
    FROM (SELECT FROM "{name}_meta" WHERE {durably} FOR UPDATE) AS meta
  RETURNING expires_at)
SELECT own.expires_at, {has_standbys}, other.announcement,
       (1e6 * greatest(0, extract(epoch FROM now() - other.renewed_at)))::bigint
  FROM own LEFT JOIN "{name}_alive" AS other
    ON other.expires_at > now() AND other.announcement IS NOT NULL
   AND other.instance <> $1 AND other.renewed_at <= clock_timestamp()
 LIMIT 1024)";

constexpr std::string_view kLeave = R"(
DELETE FROM "{name}_alive" WHERE instance = $1 AND expires_at > now())";

constexpr std::string_view kDeleteExpired = R"(
DELETE FROM "{name}_alive" WHERE (expires_at, instance) IN (
  SELECT expires_at, instance FROM "{name}_alive" WHERE expires_at < now()
     FOR UPDATE SKIP LOCKED))";

constexpr std::string_view kNewestSnapshot = R"(
SELECT log_index, upload FROM "{name}_snapshot"
 ORDER BY log_index DESC, upload DESC LIMIT 1)";

constexpr std::string_view kUploadTable = R"(
(SELECT format('%s.%I', relnamespace::regnamespace,
               '{name}_snapshot_' || txid_current())
   FROM pg_class WHERE oid = '"{name}_snapshot"'::regclass))";

// A rollback frees the files of a table that its transaction has created. The
// subscribers of a publication would not have that table.
constexpr std::string_view kCreateUpload = R"(
LOCK TABLE ONLY "{name}_snapshot" IN ROW EXCLUSIVE MODE;
DO $$
DECLARE
  source regclass := '"{name}_snapshot"';
  target text := {upload_table};
  statement text;
BEGIN
  PERFORM set_config('default_tablespace', coalesce(
      (SELECT spcname FROM pg_tablespace t WHERE t.oid = reltablespace), ''), true)
     FROM pg_class
    WHERE oid = source AND pg_has_role(relowner, 'USAGE') AND {has_keep}
      AND NOT EXISTS (SELECT FROM pg_publication_tables
                       WHERE tablename = '{name}_snapshot'
                         AND quote_ident(schemaname) =
                             relnamespace::regnamespace::text);
  IF NOT FOUND THEN
    RETURN;
  END IF;
  EXECUTE format(
    'CREATE TABLE %s (LIKE %s INCLUDING INDEXES INCLUDING STORAGE)',
    target, source);
  EXECUTE format('CREATE TRIGGER keep BEFORE DELETE ON %s FOR EACH ROW '
                 'EXECUTE FUNCTION "{name}_keep"()', target);
  {copy_rights}
EXCEPTION WHEN insufficient_privilege THEN
  RETURN;
END $$)";

// An autovacuum of the parent gives way after deadlock_timeout, a second.
constexpr std::string_view kCommitUpload = R"(
SET LOCAL lock_timeout = '3s';
DO $$
BEGIN
  IF to_regclass({upload_table}) IS NOT NULL THEN
    EXECUTE format('ALTER TABLE %s INHERIT "{name}_snapshot"', {upload_table});
  END IF;
END $$;
COMMIT)";

constexpr std::string_view kSelectChunk = R"(
SELECT is_last, octet_length(bytes),
       substr(bytes, $4::bigint::integer + 1, $5::bigint::integer)
  FROM "{name}_snapshot"
 WHERE log_index = $1 AND upload = $2 AND chunk = $3)";

// A table that is attached while this runs is in pg_inherits, but its rows are
// not in the query's plan. So only older rows, or an empty file, count.
constexpr std::string_view kListReplaced = R"(
SELECT c.oid::regclass::text FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid
 WHERE inhparent = '"{name}_snapshot"'::regclass
   AND pg_has_role(relowner, 'USAGE')
   AND relname ~ '^{name}_snapshot_[0-9]+$'
   AND (pg_relation_size(c.oid) = 0 OR c.oid IN (
         SELECT tableoid FROM "{name}_snapshot"
          WHERE (log_index, upload) < (
            SELECT log_index, upload FROM "{name}_snapshot"
             ORDER BY log_index DESC, upload DESC LIMIT 1))))";

// Every query of the log queues behind this, so it waits only briefly.
constexpr std::string_view kDropTable = R"(
SET LOCAL lock_timeout = '100ms';
SET LOCAL synchronous_commit = local;
DROP TABLE IF EXISTS {table})";

// The tables that this role can drop are left for that.
constexpr std::string_view kDeleteSomeOldChunks = R"(
DELETE FROM "{name}_snapshot"
 WHERE {durably} AND (log_index, upload, chunk) IN (
  SELECT log_index, upload, chunk FROM "{name}_snapshot"
   WHERE (log_index, upload) < ({newest_snapshot})
     AND tableoid::regclass::text NOT IN ({list_replaced})
   LIMIT 16 FOR UPDATE SKIP LOCKED))";

// Without a snapshot, the age is that of the log.
constexpr std::string_view kUsage = R"(
SELECT pg_total_relation_size('"{name}_log"'),
       pg_total_relation_size('"{name}_snapshot"') + (
         SELECT coalesce(sum(pg_total_relation_size(inhrelid)), 0)::bigint
           FROM pg_inherits WHERE inhparent = '"{name}_snapshot"'::regclass),
       (SELECT greatest(0, extract(epoch FROM now() - appended_at))::bigint
          FROM "{name}_log" WHERE log_index >= (
            SELECT coalesce(max(log_index), 0) FROM "{name}_snapshot")
         ORDER BY log_index LIMIT 1))";

std::string Milliseconds(Duration duration) {
  return std::to_string(duration / std::chrono::milliseconds(1));
}

// Replaces the placeholders, and tags the statement with the log's name.
std::string Expand(std::string_view text, const PostgresOptions& options) {
  // A replacement may contain the placeholders that follow it.
  const std::pair<std::string_view, std::string> replacements[] = {
      {"{create_write}", std::string(kCreateWrite)},
      {"{create_alive}", std::string(kCreateAlive)},
      {"{create_keep}", std::string(kCreateKeep)},
      {"{copy_rights}", std::string(kCopyRights)},
      {"{has_keep}", std::string(kHasKeep)},
      {"{delete_previous}", std::string(kDeletePrevious)},
      {"{upload_table}", std::string(kUploadTable)},
      {"{list_replaced}", std::string(kListReplaced)},
      {"{begin_upgrade}", std::string(kBeginUpgrade)},
      {"{transfer_limits}", std::string(kTransferLimits)},
      {"{head}", std::string(kHead)},
      {"{durably}", std::string(kDurably)},
      {"{commit_level}", std::string(kCommitLevel)},
      {"{has_standbys}", std::string(kHasStandbys)},
      {"{last}", std::string(kLast)},
      {"{newest_snapshot}", std::string(kNewestSnapshot)},
      {"{tag}", "/* strata {name} */"},
      {"{name}", options.name},
      {"{format}", std::to_string(kFormat)},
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

// A publication refuses updates of a table that has no key, unless it has this.
std::string SetIdentity(const std::string& table,
                        const PostgresOptions& options) {
  return Expand("{begin_upgrade} ALTER TABLE \"{name}_" + table +
                    "\" REPLICA IDENTITY FULL",
                options);
}

}  // namespace

Statements::Statements(const PostgresOptions& options)
    : describe(Expand(kDescribe, options)),
      timeline(Expand(kTimeline, options)),
      configure_session(Expand(kConfigureSession, options)),
      begin(Expand("BEGIN ISOLATION LEVEL READ COMMITTED", options)),
      end_stalled_sessions(Expand(kEndStalledSessions, options)),
      create_tables(Expand(kCreateTables, options)),
      format(Expand(R"(SELECT format FROM "{name}_meta")", options)),
      locate(Expand(kLocate, options)),
      upgrade_state(Expand(kUpgradeState, options)),
      create_write(Expand("{begin_upgrade} {create_write}", options)),
      create_alive(Expand("{begin_upgrade} {create_alive}", options)),
      create_keep(Expand("{begin_upgrade} {create_keep}", options)),
      set_identities{SetIdentity("leader", options),
                     SetIdentity("meta", options)},
      append(Expand(kAppend, options)),
      head(Expand(kHead, options)),
      prove(Expand(kProve, options)),
      read(Expand(kRead, options)),
      trim_some(Expand(kTrimSome, options)),
      new_instance_id(Expand("SELECT gen_random_uuid()", options)),
      find_leader(Expand(kFindLeader, options)),
      lead(Expand(kLead, options)),
      announce(Expand(kAnnounce, options)),
      leave(Expand(kLeave, options)),
      delete_expired(Expand(kDeleteExpired, options)),
      begin_upload(Expand(kBeginUpload, options)),
      begin_download(Expand(kBeginDownload, options)),
      newest_snapshot(Expand(kNewestSnapshot, options)),
      create_upload(Expand(kCreateUpload, options)),
      upload_table(Expand("SELECT to_regclass({upload_table})::text", options)),
      insert_chunk(
          Expand("INSERT INTO {table} VALUES ($1, txid_current(), $2, $3, $4)",
                 options)),
      commit_upload(Expand(kCommitUpload, options)),
      select_chunk(Expand(kSelectChunk, options)),
      list_replaced(Expand(kListReplaced, options)),
      drop_table(Expand(kDropTable, options)),
      delete_some_old_chunks(Expand(kDeleteSomeOldChunks, options)),
      snapshot_table("\"" + options.name + "_snapshot\""),
      vacuum(Expand("VACUUM (SKIP_LOCKED) " + snapshot_table, options)),
      usage(Expand(kUsage, options)) {}

std::string ForTable(std::string sql, std::string_view table) {
  constexpr std::string_view kPlaceholder = "{table}";
  return sql.replace(sql.find(kPlaceholder), kPlaceholder.size(), table);
}

}  // namespace strata::postgres
