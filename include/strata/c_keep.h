#ifndef STRATA_INCLUDE_STRATA_C_KEEP_H_
#define STRATA_INCLUDE_STRATA_C_KEEP_H_

#include "strata/c.h"

// Kept history in the C API, as in <strata/keep.h>. Gets, views, iterators,
// histories, changes and diffs read it; strata_execute and watches do not.
// While a member is etcd or a Strata before 1.2, changes of rules and purges
// fail with the reason "keep_unsupported".

// A rule whose `max_bytes` is this number, or any larger one, has no limit on
// the disk space of its kept history.
#define STRATA_KEEP_BYTES_UNLIMITED ((uint64_t)1 << 62)

#ifdef __cplusplus
extern "C" {
#endif

// The fields of strata::KeptPrefix.
typedef struct strata_keep_rule {
  strata_bytes prefix;
  int64_t age_ms;
  uint64_t max_bytes;  // the budget in force; 0 if the rule keeps nothing
  int64_t oldest_revision;
  int64_t oldest_time_us;  // 0: unknown
  uint64_t bytes;
  uint64_t versions;
  int cut_short;
  int lost;
} strata_keep_rule;

typedef struct strata_keep_rule_list {
  const strata_keep_rule* rules;
  size_t count;
} strata_keep_rule_list;

// The fields of strata::HistoryGap.
typedef struct strata_gap {
  strata_bytes begin;
  strata_bytes end;   // empty: no bound
  const char* cause;  // "no_rule", "too_old", "purged" or "lost"
  strata_bytes prefix;
  int64_t oldest_revision;
  int64_t oldest_time_us;  // 0: unknown
  const char* description;
} strata_gap;

typedef struct strata_gap_list {
  const strata_gap* gaps;
  size_t count;
  int more;  // there may be others, from the last one's `end` on
} strata_gap_list;

// Adds or replaces the rule that says how long the keys under `prefix` keep
// their old versions. An `age_ms` of 0 keeps nothing, and with INT64_MAX no
// version is discarded for its age. `max_bytes` limits the disk space even
// then, unless it is STRATA_KEEP_BYTES_UNLIMITED. With 0 a rule keeps its
// budget; a new one has 1 GiB, or no limit if its age is INT64_MAX.
const strata_error* strata_keep(strata_db* db, strata_bytes prefix,
                                int64_t age_ms, uint64_t max_bytes);
const strata_error* strata_remove_keep_rule(strata_db* db, strata_bytes prefix);
const strata_error* strata_keep_rules(strata_db* db,
                                      const strata_keep_rule_list** list);
// Lists the keys that cannot be read at the scan's revision (0: the first).
const strata_error* strata_gaps(strata_db* db, const strata_scan* scan,
                                const strata_gap_list** list);
// Forgets the past versions of a key, and then works like
// strata_erase_compacted. `flags`: STRATA_PREFIX.
const strata_error* strata_purge(strata_db* db, strata_bytes key,
                                 unsigned flags, strata_erase_watch watch,
                                 void* context,
                                 const strata_erase_result** result);
// The same for up to 1,000 keys and prefixes, with one erasure.
const strata_error* strata_purge_many(strata_db* db, const strata_bytes* keys,
                                      size_t key_count,
                                      const strata_bytes* prefixes,
                                      size_t prefix_count,
                                      strata_erase_watch watch, void* context,
                                      const strata_erase_result** result);
// As Db::PurgedRevision.
const strata_error* strata_purged_revision(strata_db* db, int64_t* revision);
// Reads the `age_ms` of strata_keep from "30d", "90y", "forever" or seconds.
// Refuses "6M", which may mean months or minutes.
const strata_error* strata_parse_age(const char* text, int64_t* age_ms);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_KEEP_H_
