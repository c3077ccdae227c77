// The C API, used correctly. The Python tests cover the same functions on a
// cluster.
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "strata/c_many.h"
#include "tests/library/bindings/c_check.h"

static const strata_bytes kNone = {NULL, 0};

// Revisions 2 to 4.
static void put_three(strata_db* db) {
  OK(strata_put(db, B("a"), B("3")));
  OK(strata_put(db, B("b1"), B("2")));
  OK(strata_put(db, B("b2"), B("1")));
}

static void single_keys(strata_db* db) {
  const strata_result* r;
  OK(strata_put(db, B("k\0y"), kNone));
  OK(strata_put(db, B("k\0y"), B("v\0w")));
  OK(strata_get(db, B("k\0y"), 0, &r));
  EXPECT(r->record_count == 1 && r->records->key.size == 3);
  EXPECT(memcmp(r->records->value.data, "v\0w", 3) == 0);
  EXPECT(r->records->create_revision == 2 && r->records->mod_revision == 3);
  EXPECT(r->records->version == 2 && r->records->lease == 0);
  strata_free(r);
  OK(strata_delete(db, B("k\0y")));
  OK(strata_get(db, B("k\0y"), 0, &r));
  RECORDS("", r);
  OK(strata_get(db, B("k\0y"), 2, &r));
  EXPECT(r->records->value.data != NULL);
  RECORDS("k= ", r);
  FAILS(STRATA_OUT_OF_RANGE, strata_get(db, B("k"), 99, &r));
  EXPECT(r == NULL);
}

// On its first call with a value, it changes the key behind the caller's back.
static int edit_with_conflict(void* db, const strata_bytes* current,
                              strata_bytes* value) {
  if (current == NULL) {
    *value = B("new");
    return 1;
  }
  if (current->size == 3) {
    const uint64_t attempt = strata_set_attempt(0);
    OK(strata_put(db, B("k"), B("other")));
    strata_set_attempt(attempt);
  }
  *value = current->size == 3 ? B("lost") : B("retried");
  return current->size != 7;
}

static void update(strata_db* db) {
  const strata_result* r;
  for (int i = 0; i < 3; ++i) {
    OK(strata_update(db, B("k"), edit_with_conflict, db));
  }
  OK(strata_history(db, B("k"), 0, 0, &r));
  RECORDS("k=retried k=other k=new ", r);
  OK(strata_history(db, B("k"), 3, 1, &r));
  RECORDS("k=other ", r);
}

static void ranges(strata_db* db) {
  const strata_result* r;
  put_three(db);
  strata_op op = {.type = STRATA_RANGE, .flags = STRATA_PREFIX, .limit = 2};
  OK(strata_execute(db, &op, &r));
  EXPECT(r->type == STRATA_RANGE && r->revision == 4);
  EXPECT(r->count == 3 && r->more);
  RECORDS("a=3 b1=2 ", r);
  op.sort_by = STRATA_VALUE;
  OK(strata_execute(db, &op, &r));
  RECORDS("b2=1 b1=2 ", r);
  op = (strata_op){.type = STRATA_RANGE,
                   .flags = STRATA_DESCENDING | STRATA_KEYS_ONLY,
                   .key = B("b"),
                   .end = B("\0")};
  OK(strata_execute(db, &op, &r));
  RECORDS("b2= b1= ", r);
  op = (strata_op){.type = STRATA_DELETE,
                   .flags = STRATA_PREFIX | STRATA_PREVIOUS,
                   .key = B("b")};
  OK(strata_execute(db, &op, &r));
  EXPECT(r->count == 2 && r->revision == 5);
  RECORDS("b1=2 b2=1 ", r);
}

static void transactions(strata_db* db) {
  const strata_result* r;
  put_three(db);
  const strata_compare young = {.key = B("b"),
                                .flags = STRATA_PREFIX,
                                .field = STRATA_MOD_REVISION,
                                .relation = STRATA_LESS,
                                .number = 5};
  const strata_op put = {.type = STRATA_PUT, .key = B("b1"), .value = B("x")};
  const strata_op get = {.type = STRATA_RANGE, .key = B("b1")};
  const strata_op nested = {
      .type = STRATA_TXN, .success = &get, .success_count = 1};
  const strata_op txn = {.type = STRATA_TXN,
                         .compares = &young,
                         .compare_count = 1,
                         .success = &put,
                         .success_count = 1,
                         .failure = &nested,
                         .failure_count = 1};
  OK(strata_execute(db, &txn, &r));
  EXPECT(r->succeeded && r->revision == 5 && r->response_count == 1);
  EXPECT(r->responses[0]->type == STRATA_PUT);
  strata_free(r);
  OK(strata_execute(db, &txn, &r));
  EXPECT(!r->succeeded && r->responses[0]->type == STRATA_TXN);
  RECORDS("b1=x ", r->responses[0]->responses[0]);  // this free is ignored
  strata_free(r);
}

static void batches(strata_db* db) {
  const strata_result* r;
  strata_batch* batch;
  int64_t revision;
  char value[] = "new";
  put_three(db);
  OK(strata_batch_new(&batch));
  OK(strata_batch_delete(batch, B("a"), kNone, 0));
  OK(strata_batch_clear(batch));
  OK(strata_batch_delete(batch, B("b"), kNone, STRATA_PREFIX));
  OK(strata_batch_put(batch, B("c"), (strata_bytes){value, 3}, 0));
  value[0] = 'X';
  OK(strata_write(db, batch, STRATA_SYNC, &revision));
  EXPECT(revision == 5);
  OK(strata_write(db, batch, STRATA_NO_SYNC, NULL));
  strata_free(batch);
  const strata_op all = {.type = STRATA_RANGE, .flags = STRATA_PREFIX};
  OK(strata_execute(db, &all, &r));
  RECORDS("a=3 c=new ", r);
}

static void bulk_load(strata_db* db) {
  strata_loader* loader;
  uint64_t written;
  int64_t revision;
  OK(strata_loader_new(db, 2, 0, &loader));
  for (char key = 'a'; key < 'f'; ++key) {
    OK(strata_loader_put(loader, (strata_bytes){&key, 1}, B("v")));
  }
  OK(strata_loader_written(loader, &written));
  OK(strata_loader_finish(loader, &revision));
  EXPECT(written == 4 && revision == 4);
  FAILS(STRATA_FAILED_PRECONDITION, strata_loader_finish(loader, NULL));
  strata_free(db);
  FAILS(STRATA_CLOSED, strata_loader_put(loader, B("k"), B("v")));
  strata_free(loader);
  INVALID(strata_loader_put(loader, B("k"), B("v")));
}

static void iterators(strata_db* db) {
  const strata_result* r;
  strata_iterator* it;
  int64_t revision;
  put_three(db);
  OK(strata_iterator_new(db, NULL, &it));
  OK(strata_put(db, B("later"), B("")));
  OK(strata_iterator_revision(it, &revision));
  EXPECT(revision == 4);
  OK(strata_iterator_next(it, 2, &r));
  RECORDS("a=3 b1=2 ", r);
  OK(strata_iterator_prev(it, 9, &r));
  RECORDS("b2=1 b1=2 a=3 ", r);
  OK(strata_iterator_next(it, 9, &r));
  RECORDS("", r);
  OK(strata_iterator_seek(it, B("b")));
  OK(strata_iterator_next(it, 1, &r));
  RECORDS("b1=2 ", r);
  OK(strata_iterator_seek_for_prev(it, B("b")));
  OK(strata_iterator_next(it, 1, &r));
  RECORDS("a=3 ", r);
  OK(strata_iterator_rewind(it));
  OK(strata_iterator_prev(it, 1, &r));
  RECORDS("b2=1 ", r);
  strata_free(it);
}

static void pages_are_bounded(strata_db* db) {
  static char large[600 << 10];
  const strata_result* r;
  strata_iterator* it;
  for (char key = 'a'; key < 'd'; ++key) {
    OK(strata_put(db, (strata_bytes){&key, 1},
                  (strata_bytes){large, sizeof large}));
  }
  OK(strata_iterator_new(db, NULL, &it));
  OK(strata_iterator_next(it, SIZE_MAX, &r));
  RECORDS("a= b= ", r);
  OK(strata_iterator_next(it, SIZE_MAX, &r));
  RECORDS("c= ", r);
  strata_free(it);
}

static void views(strata_db* db) {
  const strata_result* r;
  strata_view* view;
  strata_iterator* it;
  int64_t revision;
  put_three(db);
  OK(strata_view_new(db, 3, &view));
  OK(strata_put(db, B("a"), B("later")));
  OK(strata_compact(db, 5));
  FAILS(STRATA_COMPACTED, strata_get(db, B("a"), 3, &r));
  OK(strata_view_revision(view, &revision));
  EXPECT(revision == 3);
  OK(strata_view_get(view, B("a"), &r));
  RECORDS("a=3 ", r);
  const strata_bytes keys[] = {B("b1"), B("a"), B("missing")};
  OK(strata_view_get_many(view, keys, 2, &r));
  RECORDS("b1=2 a=3 ", r);
  OK(strata_get_many(db, keys, 3, 0, &r));
  EXPECT(r->record_count == 3 && r->records[1].value.size == 5);
  EXPECT(!r->records[1].deleted && r->records[2].deleted);
  strata_free(r);
  FAILS(STRATA_INVALID_ARGUMENT, strata_get_many(db, NULL, 1, 0, &r));
  const strata_op all = {.type = STRATA_RANGE, .flags = STRATA_PREFIX};
  OK(strata_view_range(view, &all, &r));
  RECORDS("a=3 b1=2 ", r);
  const strata_scan scan = {.prefix = B("b"), .flags = STRATA_KEYS_ONLY};
  OK(strata_view_iterator(view, &scan, &it));
  strata_free(view);
  OK(strata_iterator_next(it, 9, &r));
  RECORDS("b1= ", r);
  strata_free(it);
}

static void changes_and_watches(strata_db* db) {
  const strata_result* r;
  strata_changes* changes;
  strata_watch* watch;
  int64_t until;
  put_three(db);
  OK(strata_watch_new(db, B("b"), kNone, 0, STRATA_PREFIX, &watch));
  OK(strata_watch_next(watch, 1, &r));
  EXPECT(r == NULL);
  OK(strata_delete(db, B("b1")));
  OK(strata_watch_next(watch, -1, &r));
  EXPECT(r->revision == 5 && r->records->previous == NULL);
  RECORDS("b1- ", r);
  OK(strata_watch_stop(watch));
  FAILS(STRATA_CANCELED, strata_watch_next(watch, INT64_MAX, &r));
  strata_free(watch);

  const strata_scan scan = {.begin = B("b"), .flags = STRATA_PREVIOUS};
  OK(strata_changes_new(db, &scan, 3, &changes));
  OK(strata_changes_until(changes, &until));
  OK(strata_changes_next(changes, 9, &r));
  EXPECT(until == 5 && r->records[1].previous->mod_revision == 3);
  RECORDS("b2=1 b1- ", r);
  OK(strata_changes_next(changes, 9, &r));
  RECORDS("", r);
  strata_free(changes);
}

static void leases(strata_db* db) {
  const strata_lease_info* info;
  const strata_lease_list* list;
  int64_t id, ttl;
  OK(strata_lease_grant(db, 600, 7, &id));
  const strata_op put = {.type = STRATA_PUT, .key = B("k"), .lease = id};
  OK(strata_execute(db, &put, NULL));
  OK(strata_lease_keep_alive(db, id, &ttl));
  OK(strata_lease_keep_alive(db, id, NULL));
  OK(strata_lease_get(db, id, &info));
  EXPECT(ttl == 600 && info->ttl_seconds == 600 && info->remaining_ms > 1000);
  EXPECT(info->key_count == 1 && info->keys->data[0] == 'k');
  strata_free(info);
  OK(strata_leases(db, &list));
  EXPECT(list->count == 1 && list->ids[0] == 7);
  strata_free(list);
  OK(strata_lease_revoke(db, id));
  FAILS(STRATA_NOT_FOUND, strata_lease_get(db, id, &info));
}

static void maintenance(strata_db* db) {
  const char* const read_only[] = {"read_only=true", NULL};
  const strata_stats* stats;
  strata_db* reader;
  int64_t revision;
  OK(strata_open(test_path("db"), read_only, &reader));
  put_three(db);
  OK(strata_refresh(reader));
  OK(strata_revision(reader, &revision));
  EXPECT(revision == 4);
  strata_free(reader);
  OK(strata_compact(db, 3));
  OK(strata_shrink(db));
  const strata_erase_result* erased = NULL;
  OK(strata_erase_compacted(db, NULL, NULL, &erased));
  EXPECT(erased->revision == 3 && erased->count == 0);
  strata_free(erased);
  OK(strata_snapshot(db, test_path("backup")));
  EXPECT(access(test_path("backup"), R_OK) == 0);
  OK(strata_get_stats(db, &stats));
  EXPECT(stats->revision == 4 && stats->oldest_revision == 3);
  EXPECT(stats->keys == 3 && stats->leases == 0 && stats->file_bytes > 0);
  strata_free(stats);
  EXPECT(strchr(strata_version(), '.') != NULL);
}

static void pollers(strata_db* db) {
  strata_poller* poller;
  strata_watch* watch;
  const strata_result* result;
  uint64_t tag;
  size_t count;
  OK(strata_poller_new(&poller));
  OK(strata_watch_new(db, B("k"), B(""), 0, 0, &watch));
  OK(strata_watch_next(watch, 0, &result));
  OK(strata_poller_arm(poller, watch, 7));
  OK(strata_put(db, B("k"), B("v")));
  OK(strata_poller_wait(poller, -1, &tag, 1, &count));
  EXPECT(count == 1 && tag == 7);
  OK(strata_poller_wait(poller, 1, &tag, 1, &count));
  EXPECT(count == 0);
  // The change is still unread.
  OK(strata_poller_arm(poller, watch, 8));
  OK(strata_poller_wait(poller, 0, &tag, 1, &count));
  EXPECT(count == 1 && tag == 8);
  INVALID(strata_poller_wait(poller, 0, NULL, 1, &count));
  strata_free(poller);
  INVALID(strata_poller_arm(poller, watch, 9));
  strata_free(watch);
}

static void poller_descriptor(strata_db* db) {
  struct pollfd ready = {0, POLLIN, 0};
  strata_poller* poller;
  strata_watch* watches[2];
  const strata_result* result;
  uint64_t tag;
  size_t count;
  int again;
  OK(strata_poller_new(&poller));
  OK(strata_poller_descriptor(poller, &ready.fd));
  OK(strata_poller_descriptor(poller, &again));
  EXPECT(again == ready.fd);
  for (int i = 0; i < 2; ++i) {
    OK(strata_watch_new(db, B("k"), kNone, 0, 0, &watches[i]));
    OK(strata_watch_next(watches[i], 0, &result));
    OK(strata_poller_arm(poller, watches[i], 1));
  }
  EXPECT(poll(&ready, 1, 10) == 0);
  OK(strata_put(db, B("k"), B("v")));
  for (int i = 0; i < 2; ++i) {
    EXPECT(poll(&ready, 1, 60000) == 1 && ready.revents == POLLIN);
    OK(strata_poller_wait(poller, 0, &tag, 1, &count));
    EXPECT(count == 1);
  }
  EXPECT(poll(&ready, 1, 10) == 0);
  INVALID(strata_poller_descriptor(poller, NULL));
  strata_free(poller);
  INVALID(strata_poller_descriptor(poller, &again));
  for (int i = 0; i < 2; ++i) strata_free(watches[i]);
}

static void renewers(strata_db* db) {
  strata_renewer* renewer;
  const strata_error* error;
  int64_t id, before, left;
  FAILS(STRATA_NOT_FOUND, strata_renewer_new(db, 1, &renewer));
  OK(strata_lease_grant(db, 9, 0, &id));
  OK(strata_renewer_new(db, id, &renewer));
  OK(strata_renewer_left(renewer, &left));
  EXPECT(left > 0 && left <= 9000);
  do {  // until a renewal
    before = left;
    poll(NULL, 0, 10);
    OK(strata_renewer_left(renewer, &left));
  } while (left <= before);
  OK(strata_lease_revoke(db, id));
  while (!(error = strata_renewer_left(renewer, &left))) poll(NULL, 0, 10);
  FAILS(STRATA_NOT_FOUND, error);
  strata_free(renewer);
  INVALID(strata_renewer_left(renewer, &left));
}

static void restore(strata_db* db) {
  char backup[4096];
  int64_t revision;
  snprintf(backup, sizeof backup, "%s", test_path("backup"));
  put_three(db);
  OK(strata_snapshot(db, backup));
  OK(strata_restore(backup, test_path("restored"), NULL, &revision));
  EXPECT(revision == 4);
  FAILS(STRATA_ALREADY_EXISTS,
        strata_restore(backup, test_path("restored"), NULL, NULL));
  INVALID(strata_restore(NULL, test_path("other"), NULL, NULL));

  const strata_repair_report* report;
  snprintf(backup, sizeof backup, "%s", test_path("restored"));
  OK(strata_repair(backup, test_path("repaired"), NULL, NULL, NULL, &report));
  EXPECT(report->complete && report->keys == 3 && report->faults[0] == NULL);
  strata_free(report);
  INVALID(strata_repair(NULL, test_path("other"), NULL, NULL, NULL, &report));
  INVALID(strata_repair(backup, test_path("other"), NULL, NULL, NULL, NULL));
}

static void count_reports(void* count, int level, const char* line) {
  EXPECT(level >= STRATA_LOG_WARNING);
  if (strstr(line, "-missing") != NULL) ++*(int*)count;
}

static void failing_archive(strata_db* db) {
  char url[4096];
  const char* const options[] = {url, NULL};
  const strata_archive_status* status = NULL;
  int reports = 0;
  FAILS(STRATA_FAILED_PRECONDITION, strata_get_archive_status(db, &status));
  snprintf(url, sizeof url, "archive_url=file://%s", test_path("missing"));
  FAILS(STRATA_FAILED_PRECONDITION,
        strata_open(test_path("other"), options, &db));
  // An archive that has worked once may be away.
  EXPECT(mkdir(test_path("missing"), 0700) == 0);
  OK(strata_open(test_path("other"), options, &db));
  strata_free(db);
  EXPECT(rename(strchr(url, '/') + 2, test_path("away")) == 0);
  INVALID(strata_set_logger(4, count_reports, &reports));
  OK(strata_set_logger(STRATA_LOG_WARNING, count_reports, &reports));
  OK(strata_open(test_path("other"), options, &db));
  do {
    strata_free(status);
    FAILS(STRATA_DEADLINE_EXCEEDED, strata_wait_archived(db, 0, 10));
    OK(strata_get_archive_status(db, &status));
  } while (status->error == NULL);
  strata_free(db);
  EXPECT(status->revision == 0 && strstr(status->error->text, "-missing"));
  strata_free(status);
  OK(strata_set_logger(STRATA_LOG_WARNING, NULL, NULL));
  EXPECT(reports > 0);
}

void run_call_tests(void) {
  RUN(single_keys);
  RUN(update);
  RUN(ranges);
  RUN(transactions);
  RUN(batches);
  RUN(bulk_load);
  RUN(iterators);
  RUN(pages_are_bounded);
  RUN(views);
  RUN(changes_and_watches);
  RUN(leases);
  RUN(maintenance);
  RUN(pollers);
  RUN(poller_descriptor);
  RUN(renewers);
  RUN(restore);
  RUN(failing_archive);
}
