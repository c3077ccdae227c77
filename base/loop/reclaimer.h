#ifndef STRATA_BASE_LOOP_RECLAIMER_H_
#define STRATA_BASE_LOOP_RECLAIMER_H_

#include <memory>

#include "base/env.h"
#include "base/loop.h"

namespace strata {

// Gives the space of removed files back to the disk, a piece at a time. To
// close a removed file frees all of it at once, and a disk that is told of
// freed blocks (`discard`) syncs nothing meanwhile, a log's batch neither.
//
// Thread-safe. A crash frees what is left, as the files have no names.
class Reclaimer {
 public:
  static constexpr uint64_t kPieceBytes = 2 << 20;

  // The work is done on `loop`, which may run steps after the Reclaimer has
  // gone. Null: files are closed at once.
  explicit Reclaimer(Loop* loop);
  // Frees what is left at once.
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  // `file` is open for writing, and removed; unless that is durable, a crash
  // may bring it back shorter. It is only closed if somebody else has it too,
  // such as a backup that reads or has linked it.
  void Add(std::unique_ptr<File> file);

 private:
  struct Queue;

  const std::shared_ptr<Queue> queue_;  // shared with the step that is posted
};

}  // namespace strata

#endif  // STRATA_BASE_LOOP_RECLAIMER_H_
