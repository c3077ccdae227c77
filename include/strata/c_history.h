#ifndef STRATA_INCLUDE_STRATA_C_HISTORY_H_
#define STRATA_INCLUDE_STRATA_C_HISTORY_H_

#include "strata/c.h"
#include "strata/c_keep.h"

// Selections of changes, and reads of a past that is partly unknown, in the C
// API. With STRATA_SKIP_GAPS in its scan, strata_iterator_new, a diff or a list
// of changes leaves out what is unknown, instead of returning STRATA_COMPACTED.

#ifdef __cplusplus
extern "C" {
#endif

// The fields of strata::ChangesOptions that a strata_scan lacks.
typedef struct strata_selection {
  int64_t after;
  int64_t limit;           // 0: none
  strata_bytes by;         // with NULL `data`: any author
  strata_bytes user;       // likewise
  const char* page_token;  // NULL or "": the first page
  // Libraries up to 1.3.0 refuse a selection that sets any of the next three
  // fields, with STRATA_INVALID_ARGUMENT.
  const strata_bytes* component;      // NULL or empty: all keys
  const strata_bytes* skip_prefixes;  // an array of at most 64
  size_t skip_prefix_count;
  int64_t reserved[1];
} strata_selection;

// The scan's `flags`: STRATA_PREVIOUS, STRATA_DESCENDING (the newest first),
// STRATA_NO_PUTS, STRATA_KEYS_ONLY, STRATA_SKIP_GAPS. Either struct may be
// NULL.
const strata_error* strata_changes_select(strata_db* db,
                                          const strata_scan* scan,
                                          const strata_selection* selection,
                                          strata_changes** changes);
// After the last change: the token of the next page if the limit was reached,
// and otherwise "". It is freed with `changes`. Before the last change, returns
// STRATA_FAILED_PRECONDITION.
const strata_error* strata_changes_page_token(strata_changes* changes,
                                              const char** token);

// Like strata_view_new and strata_view_new_at, as in Db::NewPartialView.
const strata_error* strata_view_new_partial(strata_db* db, int64_t revision,
                                            strata_view** view);
const strata_error* strata_view_new_partial_at(strata_db* db, int64_t time_us,
                                               strata_view** view);

// These list the keys that were left out. The first two return
// STRATA_FAILED_PRECONDITION before the last record.
const strata_error* strata_changes_gaps(strata_changes* changes,
                                        const strata_gap_list** list);
const strata_error* strata_diff_gaps(strata_diff* diff,
                                     const strata_gap_list** list);
const strata_error* strata_iterator_gaps(strata_iterator* iterator,
                                         const strata_gap_list** list);
const strata_error* strata_view_gaps(strata_view* view, const strata_scan* scan,
                                     const strata_gap_list** list);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_HISTORY_H_
