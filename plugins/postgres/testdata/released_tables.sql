/* The tables as release d6c9c407 creates them. Never change this file. */
CREATE TABLE "strata_meta" (format integer NOT NULL);
INSERT INTO "strata_meta" VALUES (1);
CREATE TABLE "strata_log" (
  log_index bigint PRIMARY KEY,
  appended_at timestamptz NOT NULL,
  entry bytea NOT NULL);
ALTER TABLE "strata_log" ALTER entry SET STORAGE EXTERNAL;
CREATE TABLE "strata_snapshot" (
  log_index bigint,
  upload bigint,
  chunk bigint,
  is_last boolean NOT NULL,
  bytes bytea NOT NULL,
  PRIMARY KEY (log_index, upload, chunk));
ALTER TABLE "strata_snapshot" ALTER bytes SET STORAGE EXTERNAL;
CREATE TABLE "strata_leader" (
  instance uuid,
  renewed_at timestamptz NOT NULL,
  expires_at timestamptz NOT NULL);
INSERT INTO "strata_leader" VALUES (NULL, '-infinity', '-infinity');
CREATE OR REPLACE FUNCTION "strata_append"(entries bytea[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM "strata_meta" WHERE format = 1 FOR UPDATE;
  IF NOT FOUND THEN
    RAISE undefined_object USING MESSAGE = 'strata_meta has changed';
  END IF;
  INSERT INTO "strata_log"
    SELECT coalesce((SELECT max(log_index) FROM "strata_log"),
         (SELECT max(log_index) FROM "strata_snapshot"), 0) + n, now(), e
      FROM unnest(entries) WITH ORDINALITY AS batch (e, n);
  NOTIFY "strata";
END $$
