#ifndef STRATA_DB_EMBED_WRITE_GATE_H_
#define STRATA_DB_EMBED_WRITE_GATE_H_

#include <cstdint>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"

namespace strata::embed {

// Slows the callers of an embedded store down to what its disk takes. What is
// being changed, together with the changes that the backend does not have yet,
// is bounded: who comes while there is more waits until some of it has been
// written. Thread-safe.
class WriteGate {
 public:
  // With `max_bytes` or more, nobody gets in.
  explicit WriteGate(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // Before the first Enter. `store` is there until Close has returned.
  void Open(engine::Store* store);

  // Lets in who brings `bytes`, and has to Leave with as many; waits for that
  // if `may_wait`. On an error nobody is let in: the disk has failed or is
  // full, or the gate has been closed.
  Status Enter(uint64_t bytes, bool may_wait);
  void Leave(uint64_t bytes);
  // Calls Leave at the end of its scope.
  struct Entered {
    ~Entered() { gate->Leave(bytes); }
    WriteGate* gate;
    uint64_t bytes;
  };
  // Whether no caller is inside, and Enter would succeed without waiting, given
  // the store's memtable_bytes(). A write that is not queued need not enter.
  bool IsClear(uint64_t memtable_bytes);

  // The store has written some of its memtable, or could not. Any thread.
  void OnFlushDone(const Status& status);

  // Ends all waiting, and returns when nobody is inside any more.
  void Close();

 private:
  bool IsFull() const REQUIRES(mutex_);
  Status Wait() REQUIRES(mutex_);

  const uint64_t max_bytes_;

  Mutex mutex_;
  CondVar changed_;
  engine::Store* store_ GUARDED_BY(mutex_) = nullptr;  // null: closed
  uint64_t callers_ GUARDED_BY(mutex_) = 0;            // inside
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;              // theirs
  uint64_t waiting_ GUARDED_BY(mutex_) = 0;
  // Whether the store has been asked to write its memtable.
  bool asked_ GUARDED_BY(mutex_) = false;
  uint64_t failures_ GUARDED_BY(mutex_) = 0;
  // The last one; one that is for good stays.
  Status failure_ GUARDED_BY(mutex_);
};

}  // namespace strata::embed

#endif  // STRATA_DB_EMBED_WRITE_GATE_H_
