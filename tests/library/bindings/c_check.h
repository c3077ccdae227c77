#pragma once

#include "strata/c.h"
#include "strata/c_history.h"
#include "strata/c_keep.h"
#include "strata/c_repair.h"
#include "strata/c_undo.h"

// Helpers for the tests of the C API. A failed expectation ends the program.

#define B(text) STRATA_LITERAL(text)
#define EXPECT(condition) expect(condition, #condition, __FILE__, __LINE__)
#define FAILS(code, call) expect_code(code, call, #call, __FILE__, __LINE__)
#define OK(call) FAILS(0, call)
#define INVALID(call) FAILS(STRATA_INVALID_ARGUMENT, call)
// Compares the records with text such as "a=1 b- " (b is deleted), and frees
// the result.
#define RECORDS(text, result) expect_records(text, result, __FILE__, __LINE__)
#define RUN(test) run_test(test, #test)

void expect(int holds, const char* what, const char* file, int line);
void expect_code(int code, const strata_error* error, const char* what,
                 const char* file, int line);
void expect_records(const char* text, const strata_result* result,
                    const char* file, int line);

// A path for the running test; valid until the next call.
const char* test_path(const char* name);
// Runs `test` on a new store in test_path("db").
void run_test(void (*test)(strata_db*), const char* name);

void run_call_tests(void);
void run_history_tests(void);
void run_member_tests(void);
void run_misuse_tests(void);
void run_recipe_tests(void);
