#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/history/policy.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/scratch_store.h"

namespace strata::archive {

struct ArchivedPurge {
  const TimelineInfo* timeline = nullptr;
  Position position = {};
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
  // FailedPrecondition if there was another purge, whose keys are unknown.
  Status lost = {};
  // The point's timeline, and those of its descendants that have a base.
  std::vector<const TimelineInfo*> timelines = {};
};

StatusOr<bool> HasAuthEnabled(const engine::Store& store);

// A purge changes no object of the archive, so a reader of an earlier point has
// to find it in the later entries. A store counts its purges. The counts of
// bases spare most of the search, and reveal a purge whose entry is lost.
//
// Remembers what it has read. Used by one thread.
class PurgeFinder {
 public:
  // The pointers outlive the finder.
  struct Source {
    const Archive* archive = nullptr;
    const Catalog* catalog = nullptr;
    const ReplayOptions* options = nullptr;
    std::string scratch_parent = {};  // see ScratchStore::Open
  };
  explicit PurgeFinder(Source source) : source_(std::move(source)) {}

  // Searches the timeline and its descendants. `store` is the one at `point`.
  StatusOr<LaterPurges> After(TimelineId timeline, const Position& point,
                              const engine::Store& store);
  // Whether a search has met authentication, or a request to turn it on.
  bool has_seen_auth() const { return has_seen_auth_; }
  // Returns the store at `end`, which is valid until the next call of a method.
  // That call is cheap if it names a later point with the same base.
  StatusOr<const engine::Store*> ReplayTo(const TimelineInfo& timeline,
                                          const Position& end);
  // Loads the survivors of those that concern `keys`.
  Status Load(const LaterPurges& purges, const KeyBounds& keys);

 private:
  using Place = std::pair<TimelineId, LogIndex>;

  Status Search(const TimelineInfo& timeline, Position from, uint64_t* count,
                LaterPurges* found);
  StatusOr<bool> Scan(const TimelineInfo& timeline, const Position& from,
                      LogIndex until);
  StatusOr<std::optional<uint64_t>> CountAt(const BaseName& base);
  Status ResumeAt(const BaseName& base, uint64_t* count, LaterPurges* found);
  Status ReadSurvivors(const engine::Store& store, ArchivedPurge* purge);

  const Source source_;
  std::unique_ptr<ScratchStore> scratch_;  // of ReplayTo
  std::optional<BaseName> scratch_base_;
  bool has_seen_auth_ = false;
  std::map<Place, ArchivedPurge> purges_;
  std::map<Place, LogIndex> scanned_;  // from the value up to the key
  std::map<Place, uint64_t> counts_;
  size_t survivor_bytes_ = 0;
};

}  // namespace strata::archive
