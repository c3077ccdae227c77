// The calls for a member. python_member_test.py runs them in a cluster.
#include <string.h>

#include "tests/library/bindings/c_check.h"

static void member_calls_fail(int code, strata_db* db) {
  const strata_member_list* list;
  strata_leadership now = {.leader = 1};
  uint64_t id = 1;
  FAILS(code, strata_member_wait_ready(db, -1));
  FAILS(code, strata_member_id(db, &id));
  FAILS(code, strata_member_leadership(db, NULL, 0, &now));
  FAILS(code, strata_members(db, &list));
  EXPECT(id == 0 && now.leader == 0 && list == NULL);
  FAILS(code, strata_member_add(db, "http://127.0.0.1:1", 0, &id));
  FAILS(code, strata_member_promote(db, 1));
  FAILS(code, strata_member_remove(db, 1));
  FAILS(code, strata_member_update(db, 1, "http://127.0.0.1:1"));
  FAILS(code, strata_member_move_leader(db, 1));
}

static void a_member_is_a_store(strata_db* unused) {
  (void)unused;
  const char* const options[] = {"name=only", NULL};
  strata_db* db;
  OK(strata_member_start(test_path("member"), options, &db));
  OK(strata_member_wait_ready(db, -1));
  OK(strata_put(db, B("k"), B("v")));
  strata_view* view;
  const strata_result* r;
  OK(strata_view_new_local(db, &view));
  OK(strata_view_get(view, B("k"), &r));
  RECORDS("k=v ", r);
  strata_free(view);

  uint64_t id;
  strata_leadership now;
  OK(strata_member_id(db, &id));
  OK(strata_member_leadership(db, NULL, -1, &now));
  OK(strata_member_leadership(db, &now, 10, &now));
  EXPECT(id != 0 && now.leader == id && now.is_self);
  const strata_member_list* list;
  OK(strata_members(db, &list));
  strata_free(db);
  EXPECT(list->count == 1 && list->members[0]->id == id);
  EXPECT(strcmp(list->members[0]->name, "only") == 0);
  strata_free(list);
}

static void misuse_of_a_member_is_an_error(strata_db* local) {
  member_calls_fail(STRATA_FAILED_PRECONDITION, local);
  member_calls_fail(STRATA_INVALID_ARGUMENT, NULL);
  strata_view* view;
  OK(strata_view_new_local(local, &view));
  strata_free(view);

  strata_db* db;
  const char* const invalid[][2] = {{"peers=a", NULL},
                                    {"peers=a=x,a=y", NULL},
                                    {"in_memory=true", NULL},
                                    {"heartbeat_interval=0", NULL}};
  for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; ++i) {
    INVALID(strata_member_start(test_path("member"), invalid[i], &db));
  }
  INVALID(strata_member_start(NULL, NULL, &db));
  INVALID(strata_member_start(test_path("member"), NULL, NULL));
  FAILS(STRATA_UNAVAILABLE, strata_member_start(test_path("db"), NULL, &db));

  uint64_t id;
  OK(strata_member_start(test_path("member"), NULL, &db));
  INVALID(strata_member_id(db, NULL));
  INVALID(strata_member_leadership(db, NULL, 0, NULL));
  INVALID(strata_members(db, NULL));
  INVALID(strata_member_add(db, NULL, 0, &id));
  INVALID(strata_member_add(db, "http://127.0.0.1:1", STRATA_SYNC, &id));
  OK(strata_close(db));
  member_calls_fail(STRATA_CLOSED, db);
  strata_free(db);
  member_calls_fail(STRATA_INVALID_ARGUMENT, db);
}

void run_member_tests(void) {
  RUN(a_member_is_a_store);
  RUN(misuse_of_a_member_is_an_error);
}
