#ifndef STRATA_BASE_LOOP_RECLAIMER_H_
#define STRATA_BASE_LOOP_RECLAIMER_H_

#include <memory>

#include "base/env.h"
#include "base/loop.h"

namespace strata {

// Frees the space of removed files a piece at a time. Closing a removed file
// frees all of it at once, and a disk mounted with `discard` completes no sync
// meanwhile, not even the log's.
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

  // `file` must be removed and open for writing. If the removal is not durable,
  // a crash may bring the file back shorter. A file that is open or linked
  // elsewhere, say by a backup, is closed without being truncated.
  void Add(std::unique_ptr<File> file);

 private:
  struct Queue;

  const std::shared_ptr<Queue> queue_;  // shared with the step that is posted
};

}  // namespace strata

#endif  // STRATA_BASE_LOOP_RECLAIMER_H_
