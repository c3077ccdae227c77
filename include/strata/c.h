#ifndef STRATA_INCLUDE_STRATA_C_H_
#define STRATA_INCLUDE_STRATA_C_H_

#include <stddef.h>
#include <stdint.h>

// The C API (C99), for the embedded store, a cluster member inside the program,
// and the cluster client. docs/c.md is the manual. Each call has the semantics
// of its counterpart in <strata/db.h> or <strata/member.h>. Kept history is in
// <strata/c_keep.h>, selections of changes in <strata/c_history.h>, undo in
// <strata/c_undo.h>, repair in <strata/c_repair.h>, and reads of many keys in
// <strata/c_many.h>.
//
// Errors. A function returns NULL on success and an error otherwise. After an
// error its outputs are NULL or 0. A NULL, freed or mistyped handle is
// STRATA_INVALID_ARGUMENT.
//
// Memory. Inputs are borrowed for the duration of the call. Pass each error,
// result and handle to strata_free, in any order. A result stays valid until
// then, even after its store is closed.
//
// Threads. Any thread may use or free any handle at any time.
//
// fork(). In the child, every call on an inherited handle returns
// STRATA_FORKED, and strata_free ignores it. The parent is not affected. The
// child may open other stores and connections. The exception is a strata_db
// that was opened with shared=true: it works in the child too.
//
// Times. A `time_us` is in microseconds since 1970, in UTC.
//
// Compatibility. Zero-initialize input structs: later versions will give the
// `reserved` fields a meaning, and until then they must be 0.

// A string literal as strata_bytes. C only.
#define STRATA_LITERAL(text) ((strata_bytes){"" text, sizeof(text) - 1})

#ifdef __cplusplus
extern "C" {
#endif

typedef struct strata_db strata_db;
typedef struct strata_view strata_view;
typedef struct strata_iterator strata_iterator;
typedef struct strata_changes strata_changes;
typedef struct strata_diff strata_diff;
typedef struct strata_watch strata_watch;
typedef struct strata_poller strata_poller;
typedef struct strata_renewer strata_renewer;
typedef struct strata_batch strata_batch;
typedef struct strata_loader strata_loader;
typedef struct strata_transaction strata_transaction;
typedef struct strata_lock strata_lock;

// Any bytes, without a terminating NUL. `data` may be NULL if `size` is 0.
typedef struct strata_bytes {
  const char* data;
  size_t size;
} strata_bytes;

// Codes below 100 are gRPC's, as in <strata/status.h>.
enum {
  STRATA_CANCELED = 1,
  STRATA_UNKNOWN = 2,
  STRATA_INVALID_ARGUMENT = 3,
  STRATA_DEADLINE_EXCEEDED = 4,
  STRATA_NOT_FOUND = 5,
  STRATA_ALREADY_EXISTS = 6,
  STRATA_PERMISSION_DENIED = 7,
  STRATA_RESOURCE_EXHAUSTED = 8,
  STRATA_FAILED_PRECONDITION = 9,
  STRATA_ABORTED = 10,
  STRATA_OUT_OF_RANGE = 11,
  STRATA_UNIMPLEMENTED = 12,
  STRATA_INTERNAL = 13,
  STRATA_UNAVAILABLE = 14,
  STRATA_DATA_LOSS = 15,
  STRATA_UNAUTHENTICATED = 16,
  STRATA_CLOSED = 100,     // the store has been closed
  STRATA_FORKED = 101,     // the handle belongs to the parent process
  STRATA_COMPACTED = 102,  // the revision is no longer readable
  STRATA_NO_MEMORY = 103
};

typedef struct strata_error {
  int code;
  const char* message;  // etcd's, where etcd has this error
  const char* text;     // for printing: an embedded store's does not name etcd
  // Why, to decide by: a name of <strata/reason.h> such as "lock_held", or "".
  const char* reason;
} strata_error;

// Flags. A flag that does not apply to a call is STRATA_INVALID_ARGUMENT.
enum {
  STRATA_PREFIX = 0x1,         // `key` is a prefix; `end` must be empty
  STRATA_PREVIOUS = 0x2,       // also return the previous records
  STRATA_KEYS_ONLY = 0x4,      // range, iterator: leave values empty
  STRATA_COUNT_ONLY = 0x8,     // range: return only `count`
  STRATA_DESCENDING = 0x10,    // range: reverse the order
  STRATA_IGNORE_VALUE = 0x20,  // put: keep the key's value
  STRATA_IGNORE_LEASE = 0x40,  // put: keep the key's lease
  STRATA_NO_PUTS = 0x80,       // watch: omit puts
  STRATA_NO_DELETES = 0x100,   // watch: omit deletes
  STRATA_SYNC = 0x200,         // write: wait for the disk
  STRATA_NO_SYNC = 0x400,      // write: do not wait for the disk
  STRATA_LEARNER = 0x800,      // new member: no vote until it is promoted
  STRATA_TTL = 0x1000,         // put: the key expires after `ttl_ms`
  STRATA_REWRITTEN = 0x2000,   // diff: also keys put again with an equal value
  STRATA_SKIP_GAPS = 0x10000,  // see <strata/c_history.h>
  STRATA_WITHIN = 0x400000,    // delete: `key` and `end` as in a strata_scan
  STRATA_UNCOUNTED = 0x200000  // range: `count` is not needed, and may be wrong
};

// A key at one revision, or a change to it.
typedef struct strata_record {
  strata_bytes key;
  strata_bytes value;
  int64_t create_revision;
  int64_t mod_revision;
  int64_t version;
  int64_t lease;  // 0: none
  int deleted;    // of a change: the key was deleted at mod_revision
  // Of a change, with STRATA_PREVIOUS: the record that it replaced, or NULL.
  const struct strata_record* previous;
} strata_record;

// When a change was made, and by whom.
typedef struct strata_stamp {
  int64_t time_us;    // 0: unknown; see WatchedChange in <strata/record.h>
  strata_bytes user;  // empty without a login or a client certificate
} strata_stamp;

// Types of operations.
enum { STRATA_RANGE = 1, STRATA_PUT = 2, STRATA_DELETE = 3, STRATA_TXN = 4 };

typedef struct strata_result {
  int type;  // of the operation; 0 if the result is not an operation's
  int64_t revision;
  // The records that were read, or that a put or delete replaced.
  const strata_record* records;
  size_t record_count;
  int64_t count;  // keys in the range regardless of `limit`, or keys deleted
  int more;       // `limit` cut the range short
  int succeeded;  // every compare of the transaction held
  // One for each operation of the branch that ran. Freed with this result.
  const struct strata_result* const* responses;
  size_t response_count;
  // One for each record of a history, past changes or a watch; otherwise NULL.
  const strata_stamp* stamps;
} strata_result;

// The deadline of a put, or of the record that a delete has removed.
typedef struct strata_expiry {
  int64_t time_us;  // 0: none
  int expired;      // it is a delete after that time
} strata_expiry;

// Gives one for each record of a history or of past changes, or NULL if none
// has a deadline. They are freed with the result.
const strata_error* strata_result_expiries(const strata_result* result,
                                           const strata_expiry** expiries);
// Likewise for the names of strata_by, and also for a watch. A change without
// an author has an empty one.
const strata_error* strata_result_authors(const strata_result* result,
                                          const strata_bytes** authors);

// Returns a static string such as "1.0.0".
const char* strata_version(void);

// Returns the git commit of the library's source as a static string, or
// "unknown".
const char* strata_source_commit(void);

// Frees an error, a result or a handle. NULL and freed handles are ignored.
// Freeing a strata_db closes it, and freeing a strata_watch stops it.
void strata_free(const void* object);

// --- The log ---

enum {
  STRATA_LOG_DEBUG = 0,
  STRATA_LOG_INFO = 1,
  STRATA_LOG_WARNING = 2,
  STRATA_LOG_ERROR = 3
};

// Calls come one at a time, on a thread that does nothing else, so the function
// may block and may call the library. `line` is valid until it returns. If it
// falls 1 MiB behind, lines are dropped, and a warning says how many.
typedef void (*strata_log)(void* context, int level, const char* line);
// Sets the function that receives the log of this process's stores, from
// `level` up; NULL removes it. A store that is opened while there is none has
// no log, and prints only the warnings of its archive, to stderr. A function
// that is replaced is not running when this returns, unless it is the caller.
const strata_error* strata_set_logger(int level, strata_log log, void* context);

// --- Interrupts ---

// Returns nonzero to end the wait. It may call the library, but cannot close
// the store.
typedef int (*strata_interrupt)(void* context);
// While this thread waits for an exclusive transaction, for a shared store's
// writer, or without a timeout for a transaction's turn, it calls `interrupt`
// at least every 0.1 s. If that ends the wait, the error is STRATA_CANCELED,
// and a write may still be applied. NULL removes it.
void strata_set_interrupt(strata_interrupt interrupt, void* context);

// --- Opening and closing. `options` is NULL, or a NULL-terminated array of
// "name=value" strings; docs/c.md lists them. ---

// If the disk fails, writes return an error; the process is not aborted.
const strata_error* strata_open(const char* directory,
                                const char* const* options, strata_db** db);
// `endpoints` is a comma-separated list of URLs. Does not wait for the cluster.
const strata_error* strata_connect(const char* endpoints,
                                   const char* const* options, strata_db** db);
// Starts a cluster member in this process. Does not wait for an election.
const strata_error* strata_member_start(const char* directory,
                                        const char* const* options,
                                        strata_db** db);
// Calls that are waiting for a cluster or a watch, and all later calls on the
// store and its views, iterators and watches, return STRATA_CLOSED. May be
// called again. The handle must still be freed.
const strata_error* strata_close(strata_db* db);

// Returns a store whose keys are those of `db` that start with `prefix`,
// without it, as in <strata/prefixed.h>. Closing it does not close `db`, nor
// end calls that are waiting; closing `db` closes both.
const strata_error* strata_prefixed(strata_db* db, strata_bytes prefix,
                                    strata_db** prefixed);
// Likewise returns a store whose writes have an author of up to 256 bytes, as
// Db::By does.
const strata_error* strata_by(strata_db* db, strata_bytes author,
                              strata_db** authored);

// These parse text as options do: "0.5", "90m" or "7 days"; "4096" or "4GiB".
// An error calls it `name`.
const strata_error* strata_parse_duration(const char* name, const char* text,
                                          int64_t* nanoseconds);
const strata_error* strata_parse_size(const char* name, const char* text,
                                      int64_t* bytes);
// Parses a time as the commands do: "2h", "yesterday 9:30" or RFC 3339. Unless
// `future` is set, a time of day is its latest occurrence, and a time that is
// more than a minute ahead is an error.
const strata_error* strata_parse_time(const char* text, int future,
                                      int64_t* time_us);
// If the text names a day, such as "2026-03-01" or "yesterday", returns its
// first instant and that of the next day. For any other time, both are 0.
const strata_error* strata_parse_day(const char* text, int64_t* begin_us,
                                     int64_t* end_us);

// --- Single keys. A `revision` of 0 is the current one. ---

// The result has one record, or none if the key does not exist.
const strata_error* strata_get(strata_db* db, strata_bytes key,
                               int64_t revision, const strata_result** result);
const strata_error* strata_put(strata_db* db, strata_bytes key,
                               strata_bytes value);
const strata_error* strata_delete(strata_db* db, strata_bytes key);

// `record` and its bytes are valid until the function returns. It runs on the
// calling thread, and may call the library.
typedef void (*strata_visit)(void* context, const strata_record* record);
// Like strata_get, but faster, as there is no result to free. Calls `visit`
// once if the key exists.
const strata_error* strata_read(strata_db* db, strata_bytes key,
                                int64_t revision, strata_visit visit,
                                void* context);
// Like strata_put, with a lease (0: none), and the `flags` and `revision` of
// strata_write.
const strata_error* strata_write_key(strata_db* db, strata_bytes key,
                                     strata_bytes value, int64_t lease,
                                     unsigned flags, int64_t* revision);

// Puts a key that is deleted after `ttl_ms`, which must be positive. A later
// put replaces or removes the deadline.
const strata_error* strata_put_ttl(strata_db* db, strata_bytes key,
                                   strata_bytes value, int64_t ttl_ms);
// The same, with the other arguments of strata_write_key.
const strata_error* strata_write_key_ttl(strata_db* db, strata_bytes key,
                                         strata_bytes value, int64_t ttl_ms,
                                         int64_t lease, unsigned flags,
                                         int64_t* revision);
// Like strata_get, and sets `*time_us` to the record's deadline; 0 if it has
// none.
const strata_error* strata_get_with_deadline(strata_db* db, strata_bytes key,
                                             int64_t revision, int64_t* time_us,
                                             const strata_result** result);

// Sets `*value` and returns nonzero, or returns 0 to leave the key unchanged.
// `current` is NULL if the key does not exist. The bytes of `*value` are copied
// after the function returns, so they must not be on its stack.
typedef int (*strata_edit)(void* context, const strata_bytes* current,
                           strata_bytes* value);
// Read-modify-write. Calls `edit` again if another writer changed the key.
const strata_error* strata_update(strata_db* db, strata_bytes key,
                                  strata_edit edit, void* context);
// Adds `delta` to a decimal integer. A missing key counts as 0, and only then
// gets the TTL (0: none). `sum` may be NULL.
const strata_error* strata_increment(strata_db* db, strata_bytes key,
                                     int64_t delta, int64_t ttl_ms,
                                     int64_t* sum);

// --- Operations and transactions. `key` and `end` select [key, end). An empty
// `end` selects only `key`, and "\0" selects every key from `key` on. ---

// Fields of a record, to compare or to sort by.
enum {
  STRATA_KEY = 0,  // sorting only
  STRATA_VERSION = 1,
  STRATA_CREATE_REVISION = 2,
  STRATA_MOD_REVISION = 3,
  STRATA_VALUE = 4,
  STRATA_LEASE = 5  // comparing only
};
enum {
  STRATA_EQUAL = 0,
  STRATA_GREATER = 1,
  STRATA_LESS = 2,
  STRATA_NOT_EQUAL = 3
};

typedef struct strata_compare {
  strata_bytes key;
  strata_bytes end;
  unsigned flags;  // STRATA_PREFIX
  int field;
  int relation;
  int64_t number;      // the operand, unless `field` is STRATA_VALUE
  strata_bytes value;  // the operand of STRATA_VALUE
} strata_compare;

typedef struct strata_op {
  int type;
  unsigned flags;
  strata_bytes key;
  strata_bytes end;
  // STRATA_PUT
  strata_bytes value;
  int64_t lease;
  // STRATA_RANGE. 0 means the current revision, no limit, and no bound.
  int64_t revision;
  int64_t limit;
  int sort_by;
  int64_t min_mod_revision;
  int64_t max_mod_revision;
  int64_t min_create_revision;
  int64_t max_create_revision;
  // STRATA_TXN: runs `success` if every compare holds, and otherwise `failure`.
  const strata_compare* compares;
  size_t compare_count;
  const struct strata_op* success;
  size_t success_count;
  const struct strata_op* failure;
  size_t failure_count;
  // STRATA_PUT: positive with the flag STRATA_TTL, and otherwise 0.
  int64_t ttl_ms;
  int64_t reserved[3];
} strata_op;

// Runs one operation atomically. `result` may be NULL.
const strata_error* strata_execute(strata_db* db, const strata_op* op,
                                   const strata_result** result);

// --- Transactions that read, decide and write, as in <strata/transaction.h>.
// Read and write, commit, and do both again while the state is STRATA_RETRY.
// Freeing an uncommitted transaction discards its writes. ---

enum { STRATA_COMMITTED = 1, STRATA_RETRY = 2, STRATA_WAITING = 3 };

typedef struct strata_commit {
  int state;
  int64_t revision;  // STRATA_COMMITTED: of the writes, or else of the reads
  int64_t pause_ms;  // STRATA_WAITING: commit again after this time, or sooner
} strata_commit;

// After `attempts` conflicts (0: 1000), the commit returns STRATA_ABORTED.
const strata_error* strata_transaction_new(strata_db* db, int attempts,
                                           strata_transaction** txn);
// Waits for its turn, and never returns STRATA_RETRY. Other changes of keys
// wait until it is committed or freed, so use strata_set_attempt.
const strata_error* strata_transaction_new_exclusive(strata_db* db,
                                                     strata_transaction** txn);
// A STRATA_RANGE may have a limit and STRATA_DESCENDING, and its result has
// only records. If it returns STRATA_COMPACTED, commit, which returns
// STRATA_RETRY. A put or a delete is buffered, and has no result.
const strata_error* strata_transaction_execute(strata_transaction* txn,
                                               const strata_op* op,
                                               const strata_result** result);
const strata_error* strata_transaction_increment(strata_transaction* txn,
                                                 strata_bytes key,
                                                 int64_t delta, int64_t ttl_ms,
                                                 int64_t* sum);
// Deletes the keys with `prefix`, except those of locks and elections. It may
// return STRATA_COMPACTED, as a read does.
const strata_error* strata_transaction_clear(strata_transaction* txn,
                                             strata_bytes prefix);
// Optional: pass the open attempt to strata_set_attempt on each thread that
// works for it, and afterwards the previous one, which that returns. Such a
// thread's write past the transaction then fails with the reason "own_write".
// For a deliberate one, set `attempt | STRATA_OUTSIDE_TRANSACTION` meanwhile.
#define STRATA_OUTSIDE_TRANSACTION ((uint64_t)1 << 63)
const strata_error* strata_transaction_attempt(strata_transaction* txn,
                                               uint64_t* attempt);
uint64_t strata_set_attempt(uint64_t attempt);
// Unless `compare` holds at the commit, that fails with the reason
// "requirement_failed", and nothing is written.
const strata_error* strata_transaction_require(strata_transaction* txn,
                                               const strata_compare* compare);
// Waits up to `timeout_ms` (negative: no limit) for the transaction's turn. In
// the state STRATA_WAITING it keeps its place; call this again.
const strata_error* strata_transaction_commit(strata_transaction* txn,
                                              int64_t timeout_ms,
                                              strata_commit* commit);
// After STRATA_WAITING: reports `tag` if the turn comes before `pause_ms`.
const strata_error* strata_poller_arm_transaction(strata_poller* poller,
                                                  strata_transaction* txn,
                                                  uint64_t tag);

// --- Locks and elections, as in <strata/lock.h> and <strata/election.h>. A
// strata_lock is one request for a lock, or one candidacy. Up to 8 threads
// serve all locks of a store. If the process dies, others wait for
// `ttl_seconds`. Freeing it releases it. ---

// These join the queue of `name`, and do not wait for their turn.
const strata_error* strata_lock_new(strata_db* db, strata_bytes name,
                                    int64_t ttl_seconds, strata_lock** lock);
const strata_error* strata_campaign(strata_db* db, strata_bytes name,
                                    strata_bytes value, int64_t ttl_seconds,
                                    strata_lock** lock);
// Waits for the lock or the leadership, and returns its fencing token, which is
// greater than that of any earlier holder. On timeout `*token` is 0, and the
// request keeps its place. A negative timeout waits without limit.
const strata_error* strata_lock_wait(strata_lock* lock, int64_t timeout_ms,
                                     int64_t* token);
// Reports `tag` once strata_lock_wait has a token or an error.
const strata_error* strata_poller_arm_lock(strata_poller* poller,
                                           strata_lock* lock, uint64_t tag);
// Whether it was granted, its lease cannot have expired, and no deletion of its
// key has been seen. Does not block.
const strata_error* strata_lock_held(strata_lock* lock, int* held);
// Returns a compare that holds only while `lock` does. It borrows from `lock`.
const strata_error* strata_lock_fence(strata_lock* lock,
                                      strata_compare* compare);
// Releases the lock, resigns, or leaves the queue. May be called again. After
// an error the lease expires.
const strata_error* strata_lock_release(strata_lock* lock);
// Publishes a new value of the leader.
const strata_error* strata_proclaim(strata_lock* lock, strata_bytes value);
// The result has the leader's key, value and revisions, or no record. Its
// create_revision is the token. To follow the leader, watch the prefix "name/".
const strata_error* strata_leader(strata_db* db, strata_bytes name,
                                  const strata_result** result);

// --- Batches. A batch copies its arguments, and belongs to no store. ---

const strata_error* strata_batch_new(strata_batch** batch);
const strata_error* strata_batch_put(strata_batch* batch, strata_bytes key,
                                     strata_bytes value, int64_t lease);
const strata_error* strata_batch_put_ttl(strata_batch* batch, strata_bytes key,
                                         strata_bytes value, int64_t ttl_ms,
                                         int64_t lease);
// `flags`: STRATA_PREFIX or STRATA_WITHIN.
const strata_error* strata_batch_delete(strata_batch* batch, strata_bytes key,
                                        strata_bytes end, unsigned flags);
const strata_error* strata_batch_clear(strata_batch* batch);
// Applies the batch in one revision. `flags`: STRATA_SYNC or STRATA_NO_SYNC, to
// override the option `durability`. `revision` may be NULL.
const strata_error* strata_write(strata_db* db, strata_batch* batch,
                                 unsigned flags, int64_t* revision);

// --- Bulk loads, as in <strata/bulk_loader.h>: many batches, fastest with
// sorted keys. A load is not atomic. ---

// The limits of each batch; 0 is the default.
const strata_error* strata_loader_new(strata_db* db, uint64_t batch_puts,
                                      uint64_t batch_bytes,
                                      strata_loader** loader);
const strata_error* strata_loader_put(strata_loader* loader, strata_bytes key,
                                      strata_bytes value);
// Writes the rest and makes the load durable. `revision` may be NULL.
const strata_error* strata_loader_finish(strata_loader* loader,
                                         int64_t* revision);
// How many puts are known to be in the store.
const strata_error* strata_loader_written(strata_loader* loader,
                                          uint64_t* puts);

// --- Views: several reads at one revision. ---

const strata_error* strata_view_new(strata_db* db, int64_t revision,
                                    strata_view** view);
// A view of the revision that strata_revision_at returns, without the keys
// whose deadlines had passed.
const strata_error* strata_view_new_at(strata_db* db, int64_t time_us,
                                       strata_view** view);
// A member returns its local copy, which needs no majority and may be stale.
// Other stores return the current revision.
const strata_error* strata_view_new_local(strata_db* db, strata_view** view);
const strata_error* strata_view_revision(strata_view* view, int64_t* revision);
const strata_error* strata_view_get(strata_view* view, strata_bytes key,
                                    const strata_result** result);
// Stores the deadline of each of the `count` keys in `times_us`; 0 if it has
// none or does not exist.
const strata_error* strata_view_get_deadlines(strata_view* view,
                                              const strata_bytes* keys,
                                              size_t count, int64_t* times_us);
// Works like strata_read.
const strata_error* strata_view_read(strata_view* view, strata_bytes key,
                                     strata_visit visit, void* context);
// `op` must be a STRATA_RANGE.
const strata_error* strata_view_range(strata_view* view, const strata_op* op,
                                      const strata_result** result);

// --- Iterators ---

// Selects the keys that start with `prefix` and are in [begin, end). An empty
// field is no restriction, and a NULL strata_scan selects all keys.
typedef struct strata_scan {
  strata_bytes prefix;
  strata_bytes begin;
  strata_bytes end;
  int64_t revision;  // to read at, or where changes or a diff end
  unsigned flags;    // STRATA_KEYS_ONLY; changes and diffs have their own
  int64_t reserved[4];
} strata_scan;

const strata_error* strata_iterator_new(strata_db* db, const strata_scan* scan,
                                        strata_iterator** iterator);
const strata_error* strata_view_iterator(strata_view* view,
                                         const strata_scan* scan,
                                         strata_iterator** iterator);
// Each _next and _prev sees the attempt's writes so far, and fails after it.
const strata_error* strata_transaction_iterator(strata_transaction* txn,
                                                const strata_scan* scan,
                                                strata_iterator** iterator);
const strata_error* strata_iterator_revision(strata_iterator* iterator,
                                             int64_t* revision);
// Positions the iterator at the first key >= `key`.
const strata_error* strata_iterator_seek(strata_iterator* iterator,
                                         strata_bytes key);
// Positions it at the last key <= `key`.
const strata_error* strata_iterator_seek_for_prev(strata_iterator* iterator,
                                                  strata_bytes key);
// Returns the iterator to its initial state, in which _next starts at the first
// key and _prev at the last.
const strata_error* strata_iterator_rewind(strata_iterator* iterator);
// These return up to `limit` records, starting at the current position, and
// move past them. They stop early after about 1 MiB, so only a result without
// records marks the end.
const strata_error* strata_iterator_next(strata_iterator* iterator,
                                         size_t limit,
                                         const strata_result** result);
const strata_error* strata_iterator_prev(strata_iterator* iterator,
                                         size_t limit,
                                         const strata_result** result);

// --- History and watches ---

// Returns the changes of `key` up to `revision`, newest first. A `limit` of 0
// returns all.
const strata_error* strata_history(strata_db* db, strata_bytes key,
                                   int64_t revision, int64_t limit,
                                   const strata_result** result);

// Finds the revision that was current at a time. An error's `reason` may be
// "ambiguous_time", "time_not_recorded" or "times_unsupported".
const strata_error* strata_revision_at(strata_db* db, int64_t time_us,
                                       int64_t* revision);

// Reads the past changes after revision `after`, oldest first. The scan's
// `flags` are those of strata_changes_select.
const strata_error* strata_changes_new(strata_db* db, const strata_scan* scan,
                                       int64_t after, strata_changes** changes);
// The last revision that is read.
const strata_error* strata_changes_until(strata_changes* changes,
                                         int64_t* revision);
// Works like strata_iterator_next.
const strata_error* strata_changes_next(strata_changes* changes, size_t limit,
                                        const strata_result** result);

// Reads the keys that differ between revision `from` (0: the empty store) and
// the scan's, in key order. The scan's `flags`: STRATA_REWRITTEN.
const strata_error* strata_diff_new(strata_db* db, const strata_scan* scan,
                                    int64_t from, strata_diff** diff);
// The scan's revision, or the one that was current.
const strata_error* strata_diff_to(strata_diff* diff, int64_t* revision);
// Works like strata_iterator_next. Each record is the new one, and `previous`
// is the old one, or NULL for an added key. A removed key's record has only
// `key`, `deleted` and `previous`.
const strata_error* strata_diff_next(strata_diff* diff, size_t limit,
                                     const strata_result** result);

// Watches from revision `start`, or from now on if that is 0. `flags`:
// STRATA_PREFIX, STRATA_PREVIOUS, STRATA_NO_PUTS, STRATA_NO_DELETES. `key` may
// be empty only with STRATA_PREFIX.
const strata_error* strata_watch_new(strata_db* db, strata_bytes key,
                                     strata_bytes end, int64_t start,
                                     unsigned flags, strata_watch** watch);
// Waits for the changes of one or more whole revisions. On timeout, succeeds
// and sets `*result` to NULL. A negative timeout waits without limit. Returns
// STRATA_FAILED_PRECONDITION if another thread is in this call.
const strata_error* strata_watch_next(strata_watch* watch, int64_t timeout_ms,
                                      const strata_result** result);
// Makes a waiting strata_watch_next, and later ones, return STRATA_CANCELED.
const strata_error* strata_watch_stop(strata_watch* watch);

// --- Pollers: one thread waits for many watches, of any stores. ---

const strata_error* strata_poller_new(strata_poller** poller);
// Makes the poller report `tag` once, when strata_watch_next may have changes
// or an error. Then read the watch with a timeout of 0, and arm it again.
const strata_error* strata_poller_arm(strata_poller* poller,
                                      strata_watch* watch, uint64_t tag);
// Waits for tags, and stores up to `capacity`. On timeout, `*count` is 0. A
// negative timeout waits without limit. Freeing the poller ends the wait with
// STRATA_CANCELED.
const strata_error* strata_poller_wait(strata_poller* poller,
                                       int64_t timeout_ms, uint64_t* tags,
                                       size_t capacity, size_t* count);
// For an event loop: a descriptor that is readable while there are tags. Take
// them with a timeout of 0; do not read or close it. It is the same in every
// call. Freeing the poller closes it, so remove it from the loop first.
const strata_error* strata_poller_descriptor(strata_poller* poller,
                                             int* descriptor);

// --- Leases ---

typedef struct strata_lease_info {
  int64_t ttl_seconds;  // as granted
  int64_t remaining_ms;
  const strata_bytes* keys;
  size_t key_count;
} strata_lease_info;

typedef struct strata_lease_list {
  const int64_t* ids;
  size_t count;
} strata_lease_list;

// If `requested_id` is 0, the store chooses the id.
const strata_error* strata_lease_grant(strata_db* db, int64_t ttl_seconds,
                                       int64_t requested_id, int64_t* id);
// Resets the TTL. `ttl_seconds` may be NULL.
const strata_error* strata_lease_keep_alive(strata_db* db, int64_t id,
                                            int64_t* ttl_seconds);
const strata_error* strata_lease_revoke(strata_db* db, int64_t id);
const strata_error* strata_lease_get(strata_db* db, int64_t id,
                                     const strata_lease_info** info);
const strata_error* strata_leases(strata_db* db,
                                  const strata_lease_list** list);

// Resets the TTL now, and then from a thread of the library after each third of
// it, also after errors, until the renewer is freed, the lease has ended or the
// store is closed. Freeing the renewer neither waits nor revokes the lease.
const strata_error* strata_renewer_new(strata_db* db, int64_t id,
                                       strata_renewer** renewer);
// How long the lease is certain to last; 0 if it may have expired. Returns
// STRATA_NOT_FOUND once a renewal has found that it has ended. Never waits.
const strata_error* strata_renewer_left(strata_renewer* renewer,
                                        int64_t* left_ms);

// --- Members. These return STRATA_FAILED_PRECONDITION unless `db` is from
// strata_member_start. A negative timeout waits without limit. ---

// What one member knows about the leader. It may be out of date.
typedef struct strata_leadership {
  uint64_t leader;  // 0: none is known
  uint64_t term;    // higher for each new leader; 0 if none is known
  int is_self;
} strata_leadership;

typedef struct strata_member_info {
  uint64_t id;
  const char* name;  // empty until the member has started
  // Comma-separated.
  const char* peer_urls;
  const char* client_urls;
  int is_learner;
} strata_member_info;

typedef struct strata_member_list {
  const strata_member_info* const* members;  // freed with this list
  size_t count;
} strata_member_list;

// Waits until there is a leader and this member has caught up with it, or
// returns STRATA_DEADLINE_EXCEEDED.
const strata_error* strata_member_wait_ready(strata_db* db, int64_t timeout_ms);
const strata_error* strata_member_id(strata_db* db, uint64_t* id);
// Sets `*now`. Unless `known` is NULL, first waits until the leadership differs
// from it; on timeout the call succeeds, and the two are equal. They may be the
// same struct. If the member has been removed, returns an error.
const strata_error* strata_member_leadership(strata_db* db,
                                             const strata_leadership* known,
                                             int64_t timeout_ms,
                                             strata_leadership* now);
const strata_error* strata_members(strata_db* db,
                                   const strata_member_list** list);
// The new member must then be started with join=true. `flags`: STRATA_LEARNER.
const strata_error* strata_member_add(strata_db* db, const char* peer_url,
                                      unsigned flags, uint64_t* id);
const strata_error* strata_member_promote(strata_db* db, uint64_t id);
const strata_error* strata_member_remove(strata_db* db, uint64_t id);
// Changes the URL at which the others reach that member.
const strata_error* strata_member_update(strata_db* db, uint64_t id,
                                         const char* peer_url);
// `db` must be the leader.
const strata_error* strata_member_move_leader(strata_db* db, uint64_t to);

// --- Maintenance ---

// The fields of strata::DbStats.
typedef struct strata_stats {
  int64_t revision;
  int64_t oldest_revision;
  int64_t keys;
  int64_t leases;
  uint64_t file_bytes;
  uint64_t live_bytes;
  uint64_t unflushed_bytes;
} strata_stats;

const strata_error* strata_get_stats(strata_db* db, const strata_stats** stats);
const strata_error* strata_revision(strata_db* db, int64_t* revision);
const strata_error* strata_compact(strata_db* db, int64_t revision);
const strata_error* strata_snapshot(strata_db* db, const char* path);
const strata_error* strata_shrink(strata_db* db);
// Moves a store that was opened with read_only=true to the latest revision.
const strata_error* strata_refresh(strata_db* db);

// --- Erasure. The structs have the fields of those in <strata/erase.h>. ---

typedef struct strata_erase_progress {
  const char* member;
  const char* step;  // "compaction", "index", "database" or "log"
  uint64_t written_bytes;
  int blocked;
} strata_erase_progress;

typedef struct strata_remnant {
  // "member", "reader", "files", "log", "archive", "replication" or "kept"
  const char* kind;
  const char* member;
  const char* description;
  int64_t until;
} strata_remnant;

typedef struct strata_erase_result {
  int64_t revision;
  int keeps_deleted_keys;
  const strata_remnant* remnants;
  size_t count;
  // From 1.3 on, of a purge: the fields of strata::PurgeCounts.
  uint64_t keys;
  uint64_t versions;
  const strata_bytes* unmatched;
  size_t unmatched_count;
  int exact;
} strata_erase_result;

// Returns 0 to cancel the call. It runs on the calling thread, and `progress`
// is valid until it returns.
typedef int (*strata_erase_watch)(void* context,
                                  const strata_erase_progress* progress);
// Removes compacted keys and values from all files. `watch` may be NULL.
const strata_error* strata_erase_compacted(strata_db* db,
                                           strata_erase_watch watch,
                                           void* context,
                                           const strata_erase_result** result);

// --- Backups ---

// The fields of strata::ArchiveStatus.
typedef struct strata_archive_status {
  int64_t revision;  // the newest that can be restored; 0: none is known
  int64_t lag_ms;
  uint64_t backlog_bytes;
  uint64_t gaps;
  // Why archiving fails now, or NULL. Freed with this status.
  const strata_error* error;
} strata_archive_status;

// These two return STRATA_FAILED_PRECONDITION without the option archive_url.
const strata_error* strata_get_archive_status(
    strata_db* db, const strata_archive_status** status);
// Waits until `revision` (0: the current one) can be restored, or returns
// STRATA_DEADLINE_EXCEEDED. A negative timeout waits without limit.
const strata_error* strata_wait_archived(strata_db* db, int64_t revision,
                                         int64_t timeout_ms);
// Creates a store in `directory` from a snapshot file or an archive's URL, as
// in <strata/restore.h>. `revision` may be NULL.
const strata_error* strata_restore(const char* source, const char* directory,
                                   const char* const* options,
                                   int64_t* revision);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // STRATA_INCLUDE_STRATA_C_H_
