#pragma once

#include <memory>

#include "base/thread_spares.h"
#include "base/types.h"

namespace strata::engine {

struct Keyspace;    // engine/read/keyspace.h
class RangeCursor;  // engine/read/range_cursor.h

// Keeps a thread's last cursor for its next walk, because building one costs
// more than a short walk does. A spare holds nothing of the store. Thread-safe.
class SpareCursors {
 public:
  explicit SpareCursors(const Keyspace* keyspace);
  ~SpareCursors();
  SpareCursors(const SpareCursors&) = delete;
  SpareCursors& operator=(const SpareCursors&) = delete;

  // Returns a cursor that behaves like a new one.
  std::unique_ptr<RangeCursor> Take(Revision revision, bool keys_only);
  // Destroys the cursor unless it is reusable(). REQUIRES: it came from Take
  void Return(std::unique_ptr<RangeCursor> cursor);

 private:
  ThreadSpares<RangeCursor> spares_;
  const Keyspace* const keyspace_;
};

}  // namespace strata::engine
