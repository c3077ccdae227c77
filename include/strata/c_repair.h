#ifndef STRATA_INCLUDE_STRATA_C_REPAIR_H_
#define STRATA_INCLUDE_STRATA_C_REPAIR_H_

#include "strata/c.h"

// Repair in the C API. The structs mirror those in <strata/repair.h>.

#ifdef __cplusplus
extern "C" {
#endif

typedef struct strata_repair_key {
  strata_bytes key;
  int64_t revision;
} strata_repair_key;

typedef struct strata_repair_revisions {
  int64_t first;
  int64_t last;
} strata_repair_revisions;

typedef struct strata_repair_report {
  int complete;
  int64_t revision;
  uint64_t keys;
  uint64_t lost_key_count;
  const strata_repair_key* lost_keys;
  size_t lost_keys_size;
  uint64_t uncertain_key_count;
  const strata_repair_key* uncertain_keys;
  size_t uncertain_keys_size;
  const strata_repair_revisions* lost_revisions;
  size_t lost_revisions_size;
  const strata_repair_revisions* uncertain_revisions;
  size_t uncertain_revisions_size;
  // Each of these ends with NULL.
  const char* const* incomplete_tables;
  const char* const* warnings;
  const char* const* faults;
  // From 1.3 on.
  int64_t complete_revision;
  int64_t complete_time_us;  // 0: unknown
  uint64_t lost_version_count;
  const strata_repair_key* lost_versions;
  size_t lost_versions_size;
  uint64_t uncertain_deadline_count;
  const strata_repair_key* uncertain_deadlines;
  size_t uncertain_deadlines_size;
} strata_repair_report;

// Returns 0 to cancel the call. It runs on another thread.
typedef int (*strata_repair_watch)(void* context, const char* step,
                                   uint64_t done, uint64_t total);
// Creates a store in `directory` from all that is intact in the closed store
// `damaged`, which is only read. `watch` may be NULL.
const strata_error* strata_repair(const char* damaged, const char* directory,
                                  const char* const* options,
                                  strata_repair_watch watch, void* context,
                                  const strata_repair_report** report);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_REPAIR_H_
