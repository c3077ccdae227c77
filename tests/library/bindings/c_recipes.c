// Transactions, prefixes, locks and elections through the C API.
#include <stddef.h>
#include <stdint.h>

#include "tests/library/bindings/c_check.h"

static void retries(strata_db* db) {
  const strata_op all = {.type = STRATA_RANGE, .flags = STRATA_PREFIX};
  const strata_op put = {.type = STRATA_PUT, .key = B("b"), .value = B("2")};
  const strata_op nested = {.type = STRATA_TXN};
  const strata_op sorted = {
      .type = STRATA_RANGE, .key = B("a"), .sort_by = STRATA_VALUE};
  strata_transaction* txn;
  strata_commit commit;
  const strata_result* r;
  int64_t sum;
  INVALID(strata_transaction_new(db, -1, &txn));
  OK(strata_transaction_new(db, 0, &txn));
  INVALID(strata_transaction_execute(txn, &nested, NULL));
  INVALID(strata_transaction_execute(txn, &sorted, &r));
  INVALID(strata_transaction_execute(txn, &all, NULL));
  INVALID(strata_transaction_execute(txn, NULL, &r));
  INVALID(strata_transaction_require(txn, NULL));
  INVALID(strata_transaction_commit(txn, 0, NULL));
  OK(strata_transaction_execute(txn, &put, NULL));
  OK(strata_transaction_execute(txn, &all, &r));
  RECORDS("b=2 ", r);
  OK(strata_increment(db, B("a"), 5, 0, NULL));
  OK(strata_transaction_commit(txn, -1, &commit));
  EXPECT(commit.state == STRATA_RETRY);

  OK(strata_transaction_increment(txn, B("a"), 2, 0, &sum));
  INVALID(strata_transaction_increment(txn, B("a"), 2, -1, NULL));
  OK(strata_transaction_commit(txn, -1, &commit));
  EXPECT(sum == 7 && commit.state == STRATA_COMMITTED && commit.revision == 3);
  FAILS(STRATA_FAILED_PRECONDITION, strata_transaction_commit(txn, 0, &commit));
  OK(strata_execute(db, &all, &r));
  RECORDS("a=7 ", r);
  strata_free(db);
  FAILS(STRATA_CLOSED, strata_transaction_commit(txn, 0, &commit));
  strata_free(txn);
}

static void own_writes(strata_db* db) {
  strata_transaction* txn;
  strata_commit commit;
  uint64_t attempt;
  OK(strata_transaction_new(db, 0, &txn));
  INVALID(strata_transaction_attempt(txn, NULL));
  OK(strata_transaction_attempt(txn, &attempt));
  EXPECT(strata_set_attempt(attempt) == 0);
  OK(strata_transaction_clear(txn, B("old/")));
  OK(strata_transaction_increment(txn, B("a"), 1, 0, NULL));
  FAILS(STRATA_FAILED_PRECONDITION, strata_put(db, B("a"), B("1")));
  EXPECT(strata_set_attempt(attempt | STRATA_OUTSIDE_TRANSACTION) == attempt);
  OK(strata_put(db, B("log"), B("1")));
  // The commit is no write past the transaction.
  strata_set_attempt(attempt);
  OK(strata_transaction_commit(txn, -1, &commit));
  EXPECT(commit.state == STRATA_COMMITTED && strata_set_attempt(0) == attempt);
  strata_free(txn);
}

static void write_in(strata_transaction* txn, int type, strata_bytes key) {
  strata_op op = {.type = type, .key = key};
  if (type == STRATA_PUT) op.value = B("new");
  OK(strata_transaction_execute(txn, &op, NULL));
}

static void iterators_see_writes(strata_db* db) {
  const strata_scan past = {.revision = 1};
  strata_transaction* txn;
  strata_iterator* it;
  const strata_result* r;
  OK(strata_put(db, B("a"), B("1")));
  OK(strata_put(db, B("c"), B("3")));
  OK(strata_put(db, B("e"), B("5")));
  OK(strata_transaction_new(db, 0, &txn));
  INVALID(strata_transaction_iterator(txn, &past, &it));
  OK(strata_transaction_iterator(txn, NULL, &it));
  OK(strata_iterator_next(it, 1, &r));
  RECORDS("a=1 ", r);
  write_in(txn, STRATA_PUT, B("b"));
  INVALID(strata_iterator_next(it, 0, &r));
  OK(strata_iterator_next(it, 2, &r));
  RECORDS("b=new c=3 ", r);
  OK(strata_iterator_seek_for_prev(it, B("c")));
  write_in(txn, STRATA_DELETE, B("c"));
  OK(strata_iterator_prev(it, 9, &r));
  RECORDS("b=new a=1 ", r);
  OK(strata_iterator_rewind(it));
  OK(strata_iterator_prev(it, 1, &r));
  RECORDS("e=5 ", r);
  strata_free(txn);
  FAILS(STRATA_FAILED_PRECONDITION, strata_iterator_prev(it, 1, &r));
  strata_free(it);
}

static int give_up(void* context) { return context == NULL; }

static void exclusive(strata_db* db) {
  strata_transaction *txn, *second;
  strata_iterator* it;
  strata_commit commit;
  const strata_result* r;
  uint64_t attempt;
  OK(strata_transaction_new_exclusive(db, &txn));
  strata_set_interrupt(give_up, NULL);
  FAILS(STRATA_CANCELED, strata_transaction_new_exclusive(db, &second));
  strata_set_interrupt(NULL, NULL);
  OK(strata_transaction_attempt(txn, &attempt));
  strata_set_attempt(attempt);
  FAILS(STRATA_FAILED_PRECONDITION, strata_put(db, B("a"), B("1")));
  strata_set_attempt(0);
  write_in(txn, STRATA_PUT, B("a"));
  OK(strata_transaction_commit(txn, 0, &commit));
  EXPECT(commit.state == STRATA_COMMITTED);

  // Neither a committed one nor the iterator of a freed one keeps the turn.
  OK(strata_transaction_new_exclusive(db, &second));
  write_in(second, STRATA_DELETE, B("a"));
  OK(strata_transaction_iterator(second, NULL, &it));
  strata_free(second);
  OK(strata_put(db, B("b"), B("2")));
  OK(strata_get(db, B("a"), 0, &r));
  RECORDS("a=new ", r);
  strata_free(it);
  strata_free(txn);
}

static void deletes_within(strata_db* db) {
  const struct {
    strata_bytes begin, end;
    const char* left;
  } cases[] = {{B("b"), B(""), "a=1 "},
               {B(""), B("b"), "b=2 c=3 "},
               {B(""), B(""), ""},
               {B("\0"), B("\0"), "a=1 b=2 c=3 "},
               {B("c"), B("a"), "a=1 b=2 c=3 "}};
  const strata_op all = {.type = STRATA_RANGE, .flags = STRATA_PREFIX};
  for (size_t i = 0; i < 3 * (sizeof(cases) / sizeof(cases[0])); ++i) {
    const strata_op op = {.type = STRATA_DELETE,
                          .flags = STRATA_WITHIN,
                          .key = cases[i / 3].begin,
                          .end = cases[i / 3].end};
    strata_batch* batch = NULL;
    strata_transaction* txn = NULL;
    strata_commit commit;
    const strata_result* r;
    OK(strata_put(db, B("a"), B("1")));
    OK(strata_put(db, B("b"), B("2")));
    OK(strata_put(db, B("c"), B("3")));
    if (i % 3 == 0) {
      OK(strata_execute(db, &op, NULL));
    } else if (i % 3 == 1) {
      OK(strata_batch_new(&batch));
      INVALID(
          strata_batch_delete(batch, op.key, op.end, op.flags | STRATA_PREFIX));
      OK(strata_batch_delete(batch, op.key, op.end, op.flags));
      OK(strata_write(db, batch, 0, NULL));
    } else {
      OK(strata_transaction_new(db, 0, &txn));
      OK(strata_transaction_execute(txn, &op, NULL));
      OK(strata_transaction_commit(txn, -1, &commit));
    }
    OK(strata_execute(db, &all, &r));
    RECORDS(cases[i / 3].left, r);
    strata_free(batch);
    strata_free(txn);
  }
}

static void prefixes(strata_db* db) {
  strata_db *outer, *inner;
  const strata_result* r;
  OK(strata_prefixed(db, B("a/"), &outer));
  OK(strata_prefixed(outer, B("b/"), &inner));
  OK(strata_put(inner, B("k"), B("v")));
  strata_free(inner);
  OK(strata_get(outer, B("b/k"), 0, &r));
  RECORDS("b/k=v ", r);
  OK(strata_get(db, B("a/b/k"), 0, &r));
  RECORDS("a/b/k=v ", r);
  strata_free(db);
  FAILS(STRATA_CLOSED, strata_put(outer, B("k"), B("v")));
  strata_free(outer);
}

static void elections(strata_db* db) {
  strata_lock *first, *second;
  strata_poller* poller;
  strata_compare fence;
  const strata_op fenced = {
      .type = STRATA_TXN, .compares = &fence, .compare_count = 1};
  const strata_result* r;
  int64_t token, later;
  uint64_t tag;
  size_t count;
  int held;
  INVALID(strata_lock_new(db, B(""), 1000, &first));
  INVALID(strata_lock_new(db, B("e"), 0, &first));
  OK(strata_lock_new(db, B("e"), 1000, &first));
  OK(strata_campaign(db, B("e"), B("second"), 1000, &second));
  OK(strata_lock_wait(first, 0, &token));
  OK(strata_lock_wait(second, 1, &later));
  EXPECT(token > 0 && later == 0);
  FAILS(STRATA_FAILED_PRECONDITION, strata_lock_fence(second, &fence));
  FAILS(STRATA_FAILED_PRECONDITION, strata_proclaim(second, B("early")));

  OK(strata_lock_fence(first, &fence));
  OK(strata_poller_new(&poller));
  OK(strata_poller_arm_lock(poller, second, 7));
  OK(strata_lock_release(first));
  OK(strata_poller_wait(poller, -1, &tag, 1, &count));
  OK(strata_lock_wait(second, 0, &later));
  OK(strata_lock_held(first, &held));
  EXPECT(tag == 7 && later > token && !held);
  OK(strata_execute(db, &fenced, &r));
  EXPECT(!r->succeeded);
  strata_free(r);

  OK(strata_proclaim(second, B("new")));
  OK(strata_leader(db, B("e"), &r));
  EXPECT(r->records[0].create_revision == later);
  EXPECT(r->records[0].value.size == 3);
  strata_free(r);
  strata_free(first);
  OK(strata_lock_new(db, B("e"), 1000, &first));
  strata_free(db);  // while one is held, and one waits
  FAILS(STRATA_CLOSED, strata_lock_wait(first, -1, &token));
  strata_free(first);
  strata_free(second);
  strata_free(poller);
}

static void units(strata_db* db) {
  const char* const options[] = {"quota_bytes=4GiB", "compression=ZSTD",
                                 "in_memory=1", "keep_age=2 Days", NULL};
  const char* const negative[] = {"max_tail_bytes=-1KiB", NULL};
  int64_t nanoseconds;
  OK(strata_parse_duration("ttl", "1m 30s", &nanoseconds));
  EXPECT(nanoseconds == 90000000000);
  INVALID(strata_parse_duration("ttl", "soon", &nanoseconds));
  INVALID(strata_parse_duration("ttl", NULL, &nanoseconds));
  INVALID(strata_open(test_path("other"), negative, &db));
  OK(strata_open("", options, &db));
  strata_free(db);
}

void run_recipe_tests(void) {
  RUN(retries);
  RUN(own_writes);
  RUN(iterators_see_writes);
  RUN(exclusive);
  RUN(deletes_within);
  RUN(prefixes);
  RUN(elections);
  RUN(units);
}
