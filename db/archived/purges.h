#ifndef STRATA_DB_ARCHIVED_PURGES_H_
#define STRATA_DB_ARCHIVED_PURGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "db/archived/replays.h"
#include "engine/keep/policy.h"

namespace strata::archived {

struct ArchivedPurge {
  const archive::TimelineInfo* timeline = nullptr;
  archive::Position position = {};
  KeyBounds keys = {};
  // The keys that existed then, each with the one version that has stayed.
  // Unset until they are loaded, and if they are too many.
  std::optional<std::map<std::string, engine::keep::Floor, std::less<>>>
      survivors = std::nullopt;
  bool loaded = false;
};

struct LaterPurges {
  std::vector<ArchivedPurge*> list = {};  // oldest first; the finder owns them
  // A restore has branched the history, so the survivors of a purge say nothing
  // about the keys of another branch.
  bool branched = false;
};

// A purge changes no object of the archive, so a reader of an earlier point has
// to find it in the later entries. A store counts its purges. The counts of
// bases spare most of the search, and reveal a purge whose entry is lost.
//
// Remembers what it has read. Used by one thread; `replays` outlives it.
class PurgeFinder {
 public:
  explicit PurgeFinder(Replays* replays) : replays_(*replays) {}

  // Searches the timeline and its descendants. FailedPrecondition if the keys
  // of a purge are unknown.
  StatusOr<LaterPurges> After(archive::TimelineId timeline,
                              const archive::ScratchStore& point);
  // Loads the survivors of those that concern `keys`.
  Status Load(const LaterPurges& purges, const KeyBounds& keys);

 private:
  using Place = std::pair<archive::TimelineId, LogIndex>;

  Status Search(const archive::TimelineInfo& timeline, archive::Position from,
                uint64_t* count, LaterPurges* found);
  StatusOr<bool> Scan(const archive::TimelineInfo& timeline,
                      const archive::Position& from, LogIndex until);
  StatusOr<std::optional<uint64_t>> CountAt(const archive::BaseName& base);
  Status ResumeAt(const archive::BaseName& base, uint64_t* count);
  Status ReadSurvivors(const engine::Store& store, ArchivedPurge* purge);

  Replays& replays_;
  std::map<Place, ArchivedPurge> purges_;
  std::map<Place, LogIndex> scanned_;  // from the value up to the key
  std::map<Place, uint64_t> counts_;
  size_t survivor_bytes_ = 0;
};

}  // namespace strata::archived

#endif  // STRATA_DB_ARCHIVED_PURGES_H_
