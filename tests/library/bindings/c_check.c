#include "tests/library/bindings/c_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char* running_test = "";

void expect(int holds, const char* what, const char* file, int line) {
  if (holds) return;
  fprintf(stderr, "%s:%d: %s failed: %s\n", file, line, running_test, what);
  _Exit(1);
}

void expect_code(int code, const strata_error* error, const char* what,
                 const char* file, int line) {
  const int actual = error == NULL ? 0 : error->code;
  if (actual != code) {
    fprintf(stderr, "code %d: %s\n", actual, error ? error->message : "OK");
  }
  expect(actual == code, what, file, line);
  expect(error == NULL || error->message[0] != '\0', "message", file, line);
  strata_free(error);
}

void expect_records(const char* text, const strata_result* result,
                    const char* file, int line) {
  char actual[256] = "";
  for (size_t i = 0; i < result->record_count; ++i) {
    const strata_record* r = &result->records[i];
    const size_t used = strlen(actual);
    snprintf(actual + used, sizeof actual - used, "%.*s%c%.*s ",
             (int)r->key.size, r->key.data, r->deleted ? '-' : '=',
             (int)r->value.size, r->value.data);
  }
  expect(strcmp(text, actual) == 0, actual, file, line);
  strata_free(result);
}

const char* test_path(const char* name) {
  static char path[4096];
  snprintf(path, sizeof path, "%s/%s-%s", getenv("TEST_TMPDIR"), running_test,
           name);
  return path;
}

void run_test(void (*test)(strata_db*), const char* name) {
  fprintf(stderr, "%s\n", name);
  running_test = name;
  const char* const options[] = {"durability=none", NULL};
  strata_db* db;
  OK(strata_open(test_path("db"), options, &db));
  test(db);
  strata_free(db);
}

int main(void) {
  EXPECT(getenv("TEST_TMPDIR") != NULL);
  run_call_tests();
  run_history_tests();
  run_recipe_tests();
  run_member_tests();
  run_misuse_tests();
  return 0;
}
