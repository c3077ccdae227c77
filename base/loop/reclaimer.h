#pragma once

#include <memory>

#include "base/env.h"
#include "base/loop.h"

namespace strata {

// Frees the space of removed files incrementally. Closing a removed file frees
// all of it in one step, during which a disk mounted with `discard` completes
// no sync, not even the log's.
//
// Thread-safe. A crash frees the rest, as the files have no names.
class Reclaimer {
 public:
  static constexpr uint64_t kPieceBytes = 2 << 20;

  // The work runs on `loop`, possibly after the Reclaimer is destroyed. If it
  // is null, files are closed immediately.
  explicit Reclaimer(Loop* loop);
  // Frees the remaining space immediately.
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
