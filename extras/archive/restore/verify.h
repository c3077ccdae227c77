#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/replay_options.h"

namespace strata::archive {

struct Verification {
  TimelineId timeline = {};
  uint64_t bases = 0;
  uint64_t segments = 0;
  uint64_t entries = 0;  // replayed
  // Bases, and compactions' hashes, that the replay was compared with.
  uint64_t comparisons = 0;
  // The last point that was restored, and HashKV there.
  std::optional<Position> restored = std::nullopt;
  uint32_t hash = 0;
  std::vector<Status> problems = {};  // at most 100
};

// Reads every object of a timeline. Replays it from its first base, in a
// temporary directory below `scratch_parent`, and compares the result with each
// later base. After a gap or a bad object, continues from the next base. Needs
// disk space for two stores. Blocks.
//
// Not OK only if it could not finish, as when the archive is unreachable.
StatusOr<Verification> VerifyTimeline(const Archive& archive,
                                      const TimelineInfo& timeline,
                                      const std::string& scratch_parent,
                                      const ReplayOptions& options);

}  // namespace strata::archive
