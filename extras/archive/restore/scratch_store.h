#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "engine/store/store.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/replay_options.h"
#include "node/directory/scratch_dir.h"

namespace strata::archive {

class Replayer;  // extras/archive/restore/replayer.h

// The store as it was at one point of an archive, with its keys, leases and
// users, in a temporary directory that the destructor removes. If the process
// is killed, the next ScratchStore in the same place removes it.
class ScratchStore {
 public:
  // Downloads a base into a new directory below `parent`, and replays. Errors
  // name the object, and the last point that can be restored.
  static StatusOr<std::unique_ptr<ScratchStore>> Open(
      const Archive& archive, const RestorePlan& plan,
      const std::string& parent, const ReplayOptions& options);
  ~ScratchStore();

  // Continues to the end of a later plan of the same timeline.
  Status Advance(const Archive& archive, const RestorePlan& plan,
                 const ReplayOptions& options);

  // Thread-safe.
  const engine::Store& store() const;
  Position position() const;

 private:
  ScratchStore();

  std::unique_ptr<node::ScratchDir> dir_;
  std::unique_ptr<Replayer> replayer_;
};

}  // namespace strata::archive
