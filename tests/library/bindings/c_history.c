// Times, diffs, TTLs, kept history, authors and undo.
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "tests/library/bindings/c_check.h"

static const int64_t kHourMs = 3600 * 1000;

// The time of the key's last change.
static int64_t written_at(strata_db* db, strata_bytes key) {
  const strata_result* result;
  OK(strata_history(db, key, 0, 1, &result));
  const strata_stamp stamp = result->stamps[0];
  EXPECT(stamp.time_us > 0 && stamp.user.size == 0 && stamp.user.data != NULL);
  strata_free(result);
  return stamp.time_us;
}

// The record's deadline, in whole hours from its put; 0 if it has none.
static int64_t hours_to_live(strata_db* db, strata_bytes key) {
  const strata_result* result;
  int64_t deadline;
  OK(strata_get_with_deadline(db, key, 0, &deadline, &result));
  EXPECT(result->record_count == 1);
  strata_free(result);
  if (deadline == 0) return 0;
  return ((deadline - written_at(db, key)) / 1000 + kHourMs / 2) / kHourMs;
}

static void read_by_time(strata_db* db) {
  const strata_result* result;
  strata_view* view;
  int64_t revision;
  OK(strata_put(db, B("a"), B("1")));
  OK(strata_revision_at(db, INT64_MIN, &revision));
  EXPECT(revision == 1);
  OK(strata_revision_at(db, INT64_MAX, &revision));
  EXPECT(revision == 2);
  OK(strata_view_new_at(db, written_at(db, B("a")), &view));
  OK(strata_put(db, B("a"), B("2")));
  OK(strata_view_get(view, B("a"), &result));
  EXPECT(result->stamps == NULL);
  RECORDS("a=1 ", result);
  INVALID(strata_view_get_deadlines(view, NULL, 1, &revision));
  INVALID(strata_result_expiries(NULL, NULL));
  strata_free(view);
  OK(strata_parse_time("1970-01-01 00:01Z", 0, &revision));
  EXPECT(revision == 60000000);
  INVALID(strata_parse_time("2200-01-01 00:00Z", 0, &revision));
  OK(strata_parse_time("2200-01-01 00:00Z", 1, &revision));
  int64_t day_end;
  OK(strata_parse_day("2024-01-10", &revision, &day_end));
  EXPECT(day_end - revision == 86400000000);
  OK(strata_parse_day("2024-01-10 00:00", &revision, &day_end));
  EXPECT(revision == 0 && day_end == 0);
  INVALID(strata_parse_day("someday", &revision, &day_end));
  INVALID(strata_parse_day("today", &revision, NULL));
  OK(strata_compact(db, 3));
  FAILS(STRATA_COMPACTED, strata_view_new_at(db, 0, &view));
  INVALID(strata_revision_at(db, 0, NULL));
}

static void diffs(strata_db* db) {
  const strata_result* result;
  strata_diff* diff;
  int64_t from;
  int64_t to;
  OK(strata_put(db, B("b"), B("1")));
  OK(strata_put(db, B("c"), B("1")));
  OK(strata_write_key(db, B("d"), B("1"), 0, 0, &from));
  OK(strata_put(db, B("a"), B("2")));
  OK(strata_delete(db, B("b")));
  OK(strata_put(db, B("c"), B("2")));
  OK(strata_put(db, B("d"), B("1")));
  OK(strata_diff_new(db, NULL, from, &diff));
  OK(strata_diff_to(diff, &to));
  EXPECT(to == from + 4);
  OK(strata_diff_next(diff, 2, &result));
  EXPECT(result->records[0].previous == NULL);
  EXPECT(result->records[1].previous->value.data[0] == '1');
  RECORDS("a=2 b- ", result);
  OK(strata_diff_next(diff, 2, &result));
  RECORDS("c=2 ", result);
  OK(strata_diff_next(diff, 2, &result));
  RECORDS("", result);
  strata_free(diff);
  INVALID(strata_diff_next(diff, 2, &result));

  strata_scan scan = {.begin = B("c"), .flags = STRATA_REWRITTEN};
  OK(strata_diff_new(db, &scan, from, &diff));
  OK(strata_diff_next(diff, 10, &result));
  RECORDS("c=2 d=1 ", result);
  strata_free(diff);
  FAILS(STRATA_OUT_OF_RANGE, strata_diff_new(db, NULL, to + 1, &diff));
  scan.flags = STRATA_PREVIOUS;
  INVALID(strata_diff_new(db, &scan, from, &diff));
}

static void ttls(strata_db* db) {
  strata_batch* batch;
  strata_op put = {.type = STRATA_PUT, .key = B("d"), .ttl_ms = 4 * kHourMs};
  const strata_op txn = {
      .type = STRATA_TXN, .success = &put, .success_count = 1};
  OK(strata_put_ttl(db, B("a"), B("1"), kHourMs));
  OK(strata_write_key_ttl(db, B("b"), B("1"), 2 * kHourMs, 0, STRATA_SYNC,
                          NULL));
  OK(strata_batch_new(&batch));
  OK(strata_batch_put_ttl(batch, B("c"), B("1"), 3 * kHourMs, 0));
  INVALID(strata_batch_put_ttl(batch, B("c"), B("1"), 0, 0));
  OK(strata_write(db, batch, 0, NULL));
  strata_free(batch);
  INVALID(strata_execute(db, &txn, NULL));  // without the flag
  put.flags = STRATA_TTL;
  OK(strata_execute(db, &txn, NULL));
  EXPECT(hours_to_live(db, B("a")) == 1 && hours_to_live(db, B("b")) == 2);
  EXPECT(hours_to_live(db, B("c")) == 3 && hours_to_live(db, B("d")) == 4);
  OK(strata_put(db, B("a"), B("2")));
  EXPECT(hours_to_live(db, B("a")) == 0);

  put.ttl_ms = 0;
  INVALID(strata_execute(db, &put, NULL));
  INVALID(strata_put_ttl(db, B("a"), B("1"), 0));
  INVALID(strata_put_ttl(db, B("a"), B("1"), -1));
  INVALID(strata_put_ttl(db, B("a"), B("1"), INT64_MAX));
}

static void kept_history(strata_db* db) {
  const strata_result* result;
  const strata_keep_rule_list* rules;
  const strata_gap_list* gaps;
  const strata_erase_result* erased;
  const strata_scan scan = {.begin = B("a"), .revision = 2};
  INVALID(strata_keep(db, B("a"), INT64_MIN, 0));
  OK(strata_keep(db, B("a"), INT64_MAX, 1 << 20));
  OK(strata_put(db, B("ab"), B("1")));
  OK(strata_put(db, B("ab"), B("2")));
  OK(strata_compact(db, 3));
  OK(strata_get(db, B("ab"), 2, &result));
  RECORDS("ab=1 ", result);
  FAILS(STRATA_COMPACTED, strata_get(db, B("b"), 2, &result));

  INVALID(strata_purge(db, B("a"), STRATA_SYNC, NULL, NULL, &erased));
  OK(strata_purge(db, B("a"), STRATA_PREFIX, NULL, NULL, &erased));
  EXPECT(erased->count == 0 && erased->exact && erased->versions == 1);
  strata_free(erased);
  const strata_bytes name = B("ab");
  INVALID(strata_purge_many(db, NULL, 1, NULL, 0, NULL, NULL, &erased));
  OK(strata_purge_many(db, &name, 1, NULL, 0, NULL, NULL, &erased));
  EXPECT(erased->unmatched_count == 1 && erased->unmatched[0].size == 2);
  strata_free(erased);
  int64_t number = 0;
  OK(strata_purged_revision(db, &number));
  EXPECT(number == 2);
  INVALID(strata_purged_revision(db, NULL));
  INVALID(strata_parse_age("6M", &number));
  OK(strata_parse_age("forever", &number));
  EXPECT(number == INT64_MAX);
  OK(strata_gaps(db, &scan, &gaps));
  OK(strata_keep_rules(db, &rules));
  OK(strata_remove_keep_rule(db, B("a")));
  FAILS(STRATA_NOT_FOUND, strata_remove_keep_rule(db, B("a")));
  OK(strata_close(db));
  EXPECT(gaps->count == 2 && !gaps->more && gaps->gaps[1].end.size == 0);
  EXPECT(strcmp(gaps->gaps[0].cause, "purged") == 0);
  EXPECT(strstr(gaps->gaps[0].description, "the key \"ab\"") != NULL);
  EXPECT(rules->count == 1 && rules->rules[0].prefix.data[0] == 'a');
  EXPECT(rules->rules[0].age_ms == INT64_MAX);
  EXPECT(rules->rules[0].max_bytes == 1 << 20);
  strata_free(gaps);
  strata_free(rules);
}

static int interfere(void* db, const strata_undo_result* plan) {
  OK(strata_put(db, B("b"), B("")));
  return plan->atomic;
}

// Revision 3 has deleted a, and ann has restored it.
static void revert_and_confirm(strata_db* db) {
  const strata_revert_result* done;
  const strata_undo_result* undone;
  strata_revert_options options = {.revision = 3, .flags = STRATA_SKIP_CONFLICTS};
  INVALID(strata_revert(db, NULL, &done));
  OK(strata_revert(db, &options, &done));
  EXPECT(done->skipped_count == 1 && done->skipped[0].changed == 4);
  strata_free(done);
  options = (strata_revert_options){.made_by = B("ann")};
  OK(strata_revert(db, &options, &done));
  EXPECT(done->revision == 5 && done->reverted[0] == 4 && done->count == 1);
  EXPECT(done->partial_count == 0 && done->uncertain_count == 0);
  strata_free(done);
  const strata_scan scan = {.revision = 2, .flags = STRATA_ATOMIC};
  OK(strata_undo_confirmed(db, &scan, NULL, 0, interfere, db, &undone));
  EXPECT(!undone->complete && undone->conflict_count == 1);
  strata_free(undone);
}

static void authors_and_undo(strata_db* db) {
  strata_db* ann;
  const strata_result* result;
  const strata_bytes* authors;
  const strata_undo_result* undone;
  strata_scan scan = {.prefix = B("a"), .revision = 2, .flags = STRATA_DRY_RUN};
  OK(strata_by(db, B("ann"), &ann));
  OK(strata_put(db, B("a"), B("1")));
  const int64_t then = written_at(db, B("a"));
  OK(strata_delete(db, B("a")));
  INVALID(strata_undo(db, NULL, 0, &undone));
  INVALID(strata_undo_at(db, &scan, then, 0, &undone));
  OK(strata_undo(db, &scan, 0, &undone));
  EXPECT(undone->count == 1 && undone->written == 0 && undone->complete);
  EXPECT(strcmp(undone->changes[0].action, "create") == 0);
  EXPECT(undone->changes[0].before.data == NULL);
  strata_free(undone);
  OK(strata_undo_at(ann, NULL, then, 0, &undone));
  strata_free(undone);
  strata_free(ann);
  OK(strata_history(db, B("a"), 0, 0, &result));
  OK(strata_result_authors(result, &authors));
  EXPECT(authors[0].size == 3 && memcmp(authors[0].data, "ann", 3) == 0);
  EXPECT(authors[2].size == 0 && result->stamps[0].user.size == 0);
  RECORDS("a=1 a- a=1 ", result);
  revert_and_confirm(db);
}

static void selections_and_gaps(strata_db* db) {
  strata_changes *first, *next;
  strata_view* view;
  const strata_result* result;
  const strata_gap_list* gaps;
  strata_scan scan = {.flags = STRATA_DESCENDING | STRATA_SKIP_GAPS};
  strata_selection selection = {.limit = 2, .by = B("")};
  OK(strata_keep(db, B("a"), INT64_MAX, 0));
  OK(strata_put(db, B("a"), B("1")));
  OK(strata_put(db, B("b"), B("1")));
  OK(strata_delete(db, B("a")));
  OK(strata_put(db, B("b"), B("2")));
  OK(strata_compact(db, 4));
  OK(strata_changes_select(db, &scan, &selection, &first));
  FAILS(STRATA_FAILED_PRECONDITION,
        strata_changes_page_token(first, &selection.page_token));
  OK(strata_changes_next(first, 9, &result));
  RECORDS("b=2 a- ", result);
  OK(strata_changes_page_token(first, &selection.page_token));
  OK(strata_changes_select(db, &scan, &selection, &next));
  strata_free(first);
  OK(strata_changes_next(next, 9, &result));
  RECORDS("a=1 ", result);
  OK(strata_changes_gaps(next, &gaps));
  EXPECT(gaps->count == 2 && gaps->gaps[1].oldest_revision == 4);
  strata_free(gaps);
  strata_free(next);
  selection.page_token = "damaged";
  INVALID(strata_changes_select(db, &scan, &selection, &next));

  OK(strata_view_new_partial(db, 2, &view));
  FAILS(STRATA_COMPACTED, strata_view_get(view, B("b"), &result));
  OK(strata_view_gaps(view, NULL, &gaps));
  EXPECT(gaps->count == 2);
  strata_free(gaps);
  strata_free(view);
}

static void expect_selected(strata_db* db, const strata_selection* selection,
                            const char* records) {
  const strata_scan scan = {.prefix = B("k/")};
  strata_changes* changes;
  const strata_result* result;
  OK(strata_changes_select(db, &scan, selection, &changes));
  OK(strata_changes_next(changes, 9, &result));
  RECORDS(records, result);
  strata_free(changes);
}

static void selections_by_part_of_the_key(strata_db* db) {
  strata_changes* changes;
  const strata_bytes skipped[65] = {B("events/"), B("leases/")};
  strata_selection selection = {.component = &B("shop")};
  OK(strata_put(db, B("k/pods/shop/a"), B("1")));
  OK(strata_put(db, B("k/pods/shops/b"), B("2")));
  OK(strata_put(db, B("k/leases/shop"), B("3")));
  expect_selected(db, &selection, "k/pods/shop/a=1 k/leases/shop=3 ");
  selection.skip_prefixes = skipped;
  selection.skip_prefix_count = 2;
  expect_selected(db, &selection, "k/pods/shop/a=1 ");
  selection.component = NULL;
  expect_selected(db, &selection, "k/pods/shop/a=1 k/pods/shops/b=2 ");

  selection.skip_prefix_count = 64;
  expect_selected(db, &selection, "");  // an empty prefix skips every key
  selection.skip_prefix_count = 65;
  INVALID(strata_changes_select(db, NULL, &selection, &changes));
  selection.skip_prefix_count = SIZE_MAX;
  INVALID(strata_changes_select(db, NULL, &selection, &changes));
  selection = (strata_selection){.skip_prefix_count = 1};
  INVALID(strata_changes_select(db, NULL, &selection, &changes));
  selection = (strata_selection){.component = &(strata_bytes){NULL, 1}};
  INVALID(strata_changes_select(db, NULL, &selection, &changes));
  selection = (strata_selection){.reserved = {1}};
  INVALID(strata_changes_select(db, NULL, &selection, &changes));
}

// Programs that were compiled for an earlier release pass and index these.
static void layouts(strata_db* db) {
  (void)db;
  if (sizeof(void*) != 8) return;
  EXPECT(sizeof(strata_record) == 80 && sizeof(strata_op) == 200);
  EXPECT(offsetof(strata_result, response_count) == 56);
  EXPECT(sizeof(strata_stamp) == 24 && sizeof(strata_result) == 72);
  EXPECT(offsetof(strata_selection, page_token) == 48);
  EXPECT(sizeof(strata_selection) == 88);
}

void run_history_tests(void) {
  RUN(read_by_time);
  RUN(diffs);
  RUN(ttls);
  RUN(kept_history);
  RUN(authors_and_undo);
  RUN(selections_and_gaps);
  RUN(selections_by_part_of_the_key);
  RUN(layouts);
}
