#ifndef STRATA_INCLUDE_STRATA_C_UNDO_H_
#define STRATA_INCLUDE_STRATA_C_UNDO_H_

#include "strata/c.h"

// Undo in the C API. The structs have the fields of those in <strata/undo.h>.

#ifdef __cplusplus
extern "C" {
#endif

enum { STRATA_DRY_RUN = 0x4000, STRATA_KEEP_NEW = 0x8000 };

typedef struct strata_undo_change {
  // "create", "change", "delete", "keep", "lease_gone", "expired" or "unknown"
  const char* action;
  // "written", "conflict", "too_large", "lease_gone", "expired" or ""
  const char* outcome;
  strata_bytes key;
  // `data` is NULL where there is no value.
  strata_bytes before;
  strata_bytes after;
  const char* gap;
} strata_undo_change;

typedef struct strata_undo_result {
  int64_t to_revision;
  int64_t from_revision;
  const strata_undo_change* changes;
  size_t count;
  uint64_t written;
  int complete;
} strata_undo_result;

// Puts the scan's keys back to their state at the scan's revision. Its `flags`:
// STRATA_DRY_RUN, STRATA_KEEP_NEW. A `max_bytes` of 0 is 1 GiB.
const strata_error* strata_undo(strata_db* db, const strata_scan* scan,
                                uint64_t max_bytes,
                                const strata_undo_result** result);
// The same for a time. The scan's revision must be 0.
const strata_error* strata_undo_at(strata_db* db, const strata_scan* scan,
                                   int64_t time_us, uint64_t max_bytes,
                                   const strata_undo_result** result);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_UNDO_H_
