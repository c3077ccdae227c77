#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "base/loop.h"
#include "base/loop/lazy_loop.h"
#include "base/types.h"
#include "node/replication/shared/log_follower.h"
#include "node/replication/shared/shared_context.h"
#include "node/state/entry_observer.h"

namespace strata::node {

// The ids of a shared log's entries, which follow from their writers and
// sequences (format.md). REQUIRES: the plug-in is stopped before this object is
// destroyed.
class SharedEntryIds final : public EntryIds {
 public:
  // `follower` is not used until the node has opened.
  SharedEntryIds(SharedContext* context, LogFollower* follower)
      : context_(context), follower_(follower) {}

  uint64_t OfApplied(LogIndex index) const override;
  uint64_t Read(LogIndex index) override;
  void ReportUpTo(LogIndex index) override;

 private:
  SharedContext* const context_;
  LogFollower* const follower_;
  std::atomic<bool> reading_ = false;
  // So that a plug-in that hangs does not hold the caller of Read.
  const std::unique_ptr<Loop> thread_ = NewLazyLoop("strata-ids");
};

}  // namespace strata::node
