#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/purges.h"
#include "extras/archive/restore/scratch_store.h"
#include "library/archived/options.h"

namespace strata::archived {

// An open archive, whose points it replays into scratch stores, without the
// compactions. Those still have what was purged later. Used by one thread.
class Replays {
 public:
  static StatusOr<std::unique_ptr<Replays>> Open(Options options);

  const archive::Archive& archive() const { return opened_->archive; }
  const archive::Catalog& catalog() const { return catalog_; }
  const archive::ReplayOptions& options() const { return replay_; }
  archive::PurgeFinder::Source purge_source() const {
    return {&archive(), &catalog_, &replay_, options_.temp_dir};
  }

  StatusOr<std::unique_ptr<archive::ScratchStore>> Run(
      const archive::RestorePlan& plan) const {
    return archive::ScratchStore::Open(archive(), plan, options_.temp_dir,
                                       replay_);
  }
  // Reports that no long work is in progress. An error cancels the read.
  Status Poll() const { return options_.progress(""); }
  // Passes on each text only once.
  void Warn(const std::string& text);

 private:
  explicit Replays(Options options);

  const Options options_;
  const std::unique_ptr<Loop> clock_;
  archive::ReplayOptions replay_;
  std::optional<archive::OpenedArchive> opened_;
  archive::Catalog catalog_;
  std::set<std::string> warned_;
};

}  // namespace strata::archived
