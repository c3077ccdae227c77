// The C API under misuse, concurrency, fork() and failures. Nothing may abort.
#define _GNU_SOURCE
#include <dirent.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/library/bindings/c_check.h"

// The sanitizers' runtimes handle neither threads in a forked child nor a limit
// on the address space.
void __asan_init(void) __attribute__((weak));
void __tsan_init(void) __attribute__((weak));
#define SANITIZED (__asan_init != NULL || __tsan_init != NULL)

static const strata_bytes kNone = {NULL, 0};

typedef struct {
  strata_db* db;
  strata_view* view;
  strata_iterator* iterator;
  strata_changes* changes;
  strata_watch* watch;
} handles;

static handles open_handles(strata_db* db) {
  handles h = {.db = db};
  OK(strata_put(db, B("k"), B("v")));
  OK(strata_view_new(db, 0, &h.view));
  OK(strata_iterator_new(db, NULL, &h.iterator));
  OK(strata_changes_new(db, NULL, 0, &h.changes));
  OK(strata_watch_new(db, B("k"), kNone, 0, 0, &h.watch));
  return h;
}

static void free_handles(handles h) {
  strata_free(h.db);
  strata_free(h.view);
  strata_free(h.iterator);
  strata_free(h.changes);
  strata_free(h.watch);
}

static void never_visited(void* context, const strata_record* record) {
  (void)context;
  (void)record;
  EXPECT(0);
}

static void store_calls_fail(int code, strata_db* db) {
  const strata_op op = {.type = STRATA_RANGE, .key = B("k")};
  const strata_result* r = (const strata_result*)&op;
  const strata_lease_info* info;
  const strata_lease_list* list;
  const strata_stats* stats;
  handles h;
  int64_t n = 1;
  FAILS(code, strata_get(db, B("k"), 0, &r));
  FAILS(code, strata_revision(db, &n));
  EXPECT(r == NULL && n == 0);
  FAILS(code, strata_put(db, B("k"), B("changed")));
  FAILS(code, strata_read(db, B("k"), 0, never_visited, NULL));
  FAILS(code, strata_write_key(db, B("k"), B("changed"), 0, 0, &n));
  FAILS(code, strata_delete(db, B("k")));
  FAILS(code, strata_update(db, B("k"), NULL, NULL));
  FAILS(code, strata_execute(db, &op, &r));
  FAILS(code, strata_write(db, NULL, 0, &n));
  FAILS(code, strata_view_new(db, 0, &h.view));
  FAILS(code, strata_iterator_new(db, NULL, &h.iterator));
  FAILS(code, strata_history(db, B("k"), 0, 0, &r));
  FAILS(code, strata_changes_new(db, NULL, 0, &h.changes));
  FAILS(code, strata_watch_new(db, B("k"), kNone, 0, 0, &h.watch));
  FAILS(code, strata_lease_grant(db, 5, 0, &n));
  FAILS(code, strata_lease_keep_alive(db, 1, &n));
  FAILS(code, strata_lease_revoke(db, 1));
  FAILS(code, strata_lease_get(db, 1, &info));
  FAILS(code, strata_leases(db, &list));
  FAILS(code, strata_get_stats(db, &stats));
  FAILS(code, strata_compact(db, 1));
  FAILS(code, strata_snapshot(db, test_path("backup")));
  FAILS(code, strata_shrink(db));
  const strata_erase_result* erased = NULL;
  FAILS(code, strata_erase_compacted(db, NULL, NULL, &erased));
  FAILS(code, strata_purge(db, B("k"), 0, NULL, NULL, &erased));
  FAILS(code, strata_keep(db, B("k"), 1, 0));
  FAILS(code, strata_remove_keep_rule(db, B("k")));
  FAILS(code, strata_keep_rules(db, NULL));
  FAILS(code, strata_gaps(db, NULL, NULL));
  FAILS(code, strata_refresh(db));
}

static void reader_calls_fail(int code, handles h) {
  const strata_op op = {.type = STRATA_RANGE, .key = B("k")};
  const strata_result* r;
  strata_iterator* it;
  int64_t n;
  FAILS(code, strata_view_revision(h.view, &n));
  FAILS(code, strata_view_get(h.view, B("k"), &r));
  FAILS(code, strata_view_read(h.view, B("k"), never_visited, NULL));
  FAILS(code, strata_view_range(h.view, &op, &r));
  FAILS(code, strata_view_iterator(h.view, NULL, &it));
  FAILS(code, strata_iterator_revision(h.iterator, &n));
  FAILS(code, strata_iterator_seek(h.iterator, B("k")));
  FAILS(code, strata_iterator_seek_for_prev(h.iterator, B("k")));
  FAILS(code, strata_iterator_rewind(h.iterator));
  FAILS(code, strata_iterator_next(h.iterator, 1, &r));
  FAILS(code, strata_iterator_prev(h.iterator, 1, &r));
  FAILS(code, strata_changes_until(h.changes, &n));
  FAILS(code, strata_changes_next(h.changes, 1, &r));
  FAILS(code, strata_watch_next(h.watch, -1, &r));
  FAILS(code, strata_watch_stop(h.watch));
}

static void null_closed_and_freed_handles(strata_db* db) {
  const handles null = {NULL, NULL, NULL, NULL, NULL};
  store_calls_fail(STRATA_INVALID_ARGUMENT, NULL);
  reader_calls_fail(STRATA_INVALID_ARGUMENT, null);
  INVALID(strata_close(NULL));
  INVALID(strata_batch_put(NULL, B("k"), B("v"), 0));
  INVALID(strata_batch_delete(NULL, B("k"), kNone, 0));
  INVALID(strata_batch_clear((strata_batch*)db));
  free_handles(null);

  const handles h = open_handles(db);
  const strata_result* kept;
  store_calls_fail(STRATA_INVALID_ARGUMENT, (strata_db*)h.view);
  OK(strata_get(db, B("k"), 0, &kept));
  OK(strata_close(db));
  OK(strata_close(db));
  store_calls_fail(STRATA_CLOSED, db);
  reader_calls_fail(STRATA_CLOSED, h);
  free_handles(h);
  free_handles(h);
  store_calls_fail(STRATA_INVALID_ARGUMENT, db);
  reader_calls_fail(STRATA_INVALID_ARGUMENT, h);
  RECORDS("k=v ", kept);
}

static void freeing_a_store_closes_it(strata_db* db) {
  const handles h = open_handles(db);
  strata_db* again;
  const strata_error* locked = strata_open(test_path("db"), NULL, &again);
  EXPECT(locked != NULL && strcmp(locked->reason, "lock_held") == 0);
  FAILS(STRATA_UNAVAILABLE, locked);
  strata_free(db);
  reader_calls_fail(STRATA_CLOSED, h);
  OK(strata_open(test_path("db"), NULL, &again));
  strata_free(again);
  free_handles(h);
}

static void invalid_arguments(strata_db* db) {
  const handles h = open_handles(db);
  const strata_result* r;
  strata_iterator* it;
  strata_watch* watch;
  strata_batch* batch;
  INVALID(strata_get(db, B("k"), 0, NULL));
  INVALID(strata_read(db, B("k"), 0, NULL, NULL));
  INVALID(strata_view_read(h.view, B("k"), NULL, NULL));
  INVALID(strata_write_key(db, B("k"), B("v"), 0, STRATA_PREFIX, NULL));
  INVALID(strata_batch_new(NULL));
  INVALID(strata_put(db, kNone, B("v")));
  INVALID(strata_delete(db, kNone));
  INVALID(strata_put(db, B("k"), (strata_bytes){NULL, 1}));
  INVALID(strata_put(db, B("k"), (strata_bytes){"v", SIZE_MAX}));
  INVALID(strata_update(db, B("k"), NULL, NULL));
  INVALID(strata_snapshot(db, NULL));
  INVALID(strata_iterator_next(h.iterator, 0, &r));
  INVALID(strata_iterator_new(db, &(strata_scan){.reserved = {0, 1}}, &it));
  INVALID(strata_iterator_new(db, &(strata_scan){.flags = STRATA_SYNC}, &it));
  INVALID(strata_watch_new(db, B("k"), kNone, 0, STRATA_KEYS_ONLY, &watch));
  INVALID(strata_watch_new(db, kNone, kNone, 0, 0, &watch));
  INVALID(strata_view_range(h.view, &(strata_op){.type = STRATA_PUT}, &r));
  OK(strata_batch_new(&batch));
  INVALID(strata_write(db, batch, STRATA_SYNC | STRATA_NO_SYNC, NULL));
  strata_free(batch);
  free_handles(h);
}

static void invalid_operations(strata_db* db) {
  const strata_bytes k = B("k");
  const strata_compare compares[] = {
      {.key = k, .field = STRATA_KEY},
      {.key = k, .field = STRATA_VALUE, .relation = -1}};
  strata_op cycle = {.type = STRATA_TXN, .success_count = 1};
  cycle.success = &cycle;
  const strata_op ops[] = {
      {.type = 0, .key = k},
      {.type = STRATA_PUT, .key = k, .flags = STRATA_PREFIX},
      {.type = STRATA_PUT, .key = k, .reserved = {1}},
      {.type = STRATA_RANGE, .key = k, .sort_by = STRATA_LEASE},
      {.type = STRATA_DELETE, .key = k, .end = k, .flags = STRATA_PREFIX},
      {.type = STRATA_TXN, .success_count = 1},
      {.type = STRATA_TXN, .failure = &cycle, .failure_count = SIZE_MAX},
      {.type = STRATA_TXN, .compares = &compares[0], .compare_count = 1},
      {.type = STRATA_TXN, .compares = &compares[1], .compare_count = 1},
      cycle};
  for (size_t i = 0; i < sizeof ops / sizeof *ops; ++i) {
    INVALID(strata_execute(db, &ops[i], NULL));
  }
  INVALID(strata_execute(db, NULL, NULL));
}

static void invalid_options(strata_db* db) {
  const char* const settings[] = {
      "colour=blue",       "durability",        "durability=maybe",
      "quota_bytes=1X",    "sync_interval=nan", "sync_interval=-1",
      "max_tail_bytes=-1", "read_only=2",       "level=2"};
  for (size_t i = 0; i < sizeof settings / sizeof *settings; ++i) {
    const char* const options[] = {settings[i], NULL};
    INVALID(strata_open(test_path("other"), options, &db));
    EXPECT(db == NULL);
  }
  EXPECT(access(test_path("other"), F_OK) != 0);
  // A URL without the option's name is not quoted.
  const char* const url[] = {"postgres://app:hunter2@db?sslmode=require", NULL};
  const strata_error* error = strata_open(test_path("other"), url, &db);
  EXPECT(error != NULL && strstr(error->text, "hunter2") == NULL);
  strata_free(error);
  INVALID(strata_open(NULL, NULL, &db));
  INVALID(strata_open(test_path("other"), NULL, NULL));
  INVALID(strata_connect(NULL, NULL, &db));
  INVALID(strata_connect("", NULL, &db));
}

static int code_of(const strata_error* error) {
  const int code = error == NULL ? 0 : error->code;
  strata_free(error);
  return code;
}

// Uses the shared handles until the store is gone.
static void* use_handles(void* argument) {
  const handles* h = argument;
  int code = 0;
  while (code == 0) {
    const strata_result* r;
    code_of(strata_iterator_seek(h->iterator, B("k")));
    if (code_of(strata_iterator_next(h->iterator, 1, &r)) == 0) strata_free(r);
    if (code_of(strata_watch_next(h->watch, 0, &r)) == 0) strata_free(r);
    if (code_of(strata_view_get(h->view, B("k"), &r)) == 0) RECORDS("k=v ", r);
    code = code_of(strata_put(h->db, B("k"), B("w")));
  }
  EXPECT(code == STRATA_CLOSED || code == STRATA_INVALID_ARGUMENT);
  return NULL;
}

static void handles_are_freed_while_in_use(strata_db* db) {
  handles h = open_handles(db);
  pthread_t threads[4];
  for (int i = 0; i < 4; ++i) pthread_create(&threads[i], 0, use_handles, &h);
  for (int64_t revision = 0; revision < 300; sched_yield()) {
    OK(strata_revision(db, &revision));
  }
  free_handles(h);
  for (int i = 0; i < 4; ++i) pthread_join(threads[i], NULL);
}

static void* free_handle(void* handle) {
  strata_free(handle);
  return NULL;
}

static void free_on_another_thread(void* db, const strata_record* record) {
  pthread_t thread;
  pthread_create(&thread, NULL, free_handle, db);
  pthread_join(thread, NULL);
  INVALID(strata_put(db, B("k"), B("w")));
  EXPECT(record->value.size == 1 && record->value.data[0] == 'v');
}

static void a_store_is_freed_during_a_visit(strata_db* db) {
  int64_t revision;
  OK(strata_write_key(db, B("k"), B("v"), 0, STRATA_NO_SYNC, &revision));
  OK(strata_read(db, B("k"), revision - 1, never_visited, NULL));
  OK(strata_read(db, B("k"), revision, free_on_another_thread, db));
  INVALID(strata_close(db));
}

static void* wait_for_change(void* watch) {
  const strata_result* r;
  intptr_t code = STRATA_FAILED_PRECONDITION;
  while (code == STRATA_FAILED_PRECONDITION) {
    code = code_of(strata_watch_next(watch, -1, &r));
  }
  return (void*)code;
}

// Frees `object` while another thread waits on the watch; returns its error.
static intptr_t free_during_wait(strata_watch* watch, const void* object) {
  const strata_result* r;
  pthread_t thread;
  void* code;
  pthread_create(&thread, NULL, wait_for_change, watch);
  while (code_of(strata_watch_next(watch, 0, &r)) !=
         STRATA_FAILED_PRECONDITION) {
    usleep(1000);
  }
  strata_free(object);
  pthread_join(thread, &code);
  return (intptr_t)code;
}

static void freeing_ends_a_waiting_watch(strata_db* db) {
  strata_watch* watch;
  OK(strata_watch_new(db, B("k"), kNone, 0, 0, &watch));
  EXPECT(free_during_wait(watch, watch) == STRATA_CANCELED);
  OK(strata_watch_new(db, B("k"), kNone, 0, 0, &watch));
  EXPECT(free_during_wait(watch, db) == STRATA_CLOSED);
  strata_free(watch);
}

static void expect_success(pid_t child) {
  int status;
  EXPECT(waitpid(child, &status, 0) == child && status == 0);
}

static void forked_child_leaves_the_parent_alone(strata_db* db) {
  handles h = open_handles(db);
  const strata_result* r;
  strata_db* other;
  OK(strata_get(db, B("k"), 0, &r));
  const pid_t child = fork();
  if (child == 0) {
    store_calls_fail(STRATA_FORKED, db);
    reader_calls_fail(STRATA_FORKED, h);
    FAILS(STRATA_FORKED, strata_close(db));
    free_handles(h);
    RECORDS("k=v ", r);
    if (SANITIZED) _exit(0);
    OK(strata_open(test_path("own"), NULL, &other));
    OK(strata_put(other, B("k"), B("child")));
    OK(strata_close(other));
    exit(0);
  }
  expect_success(child);
  strata_free(r);
  FAILS(STRATA_UNAVAILABLE, strata_open(test_path("db"), NULL, &other));
  OK(strata_put(db, B("k"), B("parent")));
  OK(strata_history(db, B("k"), 0, 0, &r));
  RECORDS("k=parent k=v ", r);
  free_handles(h);
}

static void forked_child_does_not_keep_the_lock(strata_db* db) {
  int ends[2];
  EXPECT(pipe(ends) == 0);
  const pid_t child = fork();
  if (child == 0) {
    char byte;
    close(ends[1]);
    _exit((int)read(ends[0], &byte, 1));
  }
  strata_free(db);
  OK(strata_open(test_path("db"), NULL, &db));
  strata_free(db);
  close(ends[0]);
  close(ends[1]);
  expect_success(child);
}

// Replaces the descriptors of the store's log with a pipe's, on which every
// write and sync fails.
static void break_the_log(void) {
  int ends[2];
  EXPECT(pipe(ends) == 0);
  DIR* descriptors = opendir("/proc/self/fd");
  for (struct dirent* each; (each = readdir(descriptors)) != NULL;) {
    char path[4096] = "";
    const ssize_t size =
        readlinkat(dirfd(descriptors), each->d_name, path, sizeof path - 1);
    if (size > 4 && strcmp(path + size - 4, ".wal") == 0) {
      EXPECT(dup2(ends[1], (int)strtol(each->d_name, NULL, 10)) >= 0);
    }
  }
  closedir(descriptors);
  close(ends[0]);
  close(ends[1]);
}

static void disk_failure_is_an_error(strata_db* db) {
  OK(strata_put(db, B("k"), B("v")));
  break_the_log();
  strata_batch* batch;
  OK(strata_batch_new(&batch));
  OK(strata_batch_put(batch, B("k"), B("w"), 0));
  EXPECT(code_of(strata_write(db, batch, STRATA_SYNC, NULL)) != 0);
  EXPECT(code_of(strata_put(db, B("k"), B("x"))) != 0);
  strata_free(batch);
}

static void exhausted_memory_is_an_error(strata_db* db) {
  const size_t size = (size_t)1 << 30;
  const strata_bytes huge = {
      mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), size};
  EXPECT(huge.data != MAP_FAILED);
  strata_batch* batch;
  OK(strata_batch_new(&batch));
  unsigned long pages = 0;
  FILE* statm = fopen("/proc/self/statm", "r");
  EXPECT(fscanf(statm, "%lu", &pages) == 1);
  fclose(statm);
  struct rlimit before, tight;
  getrlimit(RLIMIT_AS, &before);
  tight = before;
  tight.rlim_cur = pages * (rlim_t)getpagesize() + size / 2;
  EXPECT(setrlimit(RLIMIT_AS, &tight) == 0);
  FAILS(STRATA_NO_MEMORY, strata_batch_put(batch, B("k"), huge, 0));
  EXPECT(code_of(strata_put(db, B("k"), huge)) != 0);
  setrlimit(RLIMIT_AS, &before);
  FAILS(STRATA_FAILED_PRECONDITION, strata_write(db, batch, 0, NULL));
  OK(strata_batch_clear(batch));
  OK(strata_batch_put(batch, B("k"), B("v"), 0));
  OK(strata_write(db, batch, 0, NULL));
  strata_free(batch);
}

void run_misuse_tests(void) {
  RUN(null_closed_and_freed_handles);
  RUN(freeing_a_store_closes_it);
  RUN(invalid_arguments);
  RUN(invalid_operations);
  RUN(invalid_options);
  RUN(handles_are_freed_while_in_use);
  RUN(a_store_is_freed_during_a_visit);
  RUN(freeing_ends_a_waiting_watch);
  RUN(forked_child_leaves_the_parent_alone);
  RUN(forked_child_does_not_keep_the_lock);
  RUN(disk_failure_is_an_error);
  if (!SANITIZED) RUN(exhausted_memory_is_an_error);
}
