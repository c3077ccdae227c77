#ifndef STRATA_ENGINE_KEEP_POLICY_H_
#define STRATA_ENGINE_KEEP_POLICY_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/key_bounds.h"
#include "engine/requests.h"
#include "strata/keep.h"

// Which history is kept. Only log entries change it, so all members agree.
// These are values, and do no I/O.
namespace strata::engine::keep {

inline constexpr Revision kNever(INT64_MAX);
inline constexpr int64_t kUnknownTime = INT64_MAX;

// The oldest revision at which some keys can be read. Every version of theirs
// that has ended after it is stored.
struct Floor {
  Revision revision = {};
  // By this time the store had reached the revision. 0: from its beginning.
  int64_t micros = kUnknownTime;
};
void Fields(auto& io, Floor& m) { io(m.revision, m.micros); }
void Fields(auto& io, KeepRule& m) { io(m.prefix, m.age, m.max_bytes); }

// The keys of a prefix, except those of longer regions. A removed rule leaves a
// region behind for as long as its floor differs from that around it, and so
// does a Cut.
struct Region {
  // Strata 1.2 takes such a region for a prefix, and so discards more.
  static constexpr Duration kOneKeyAge{-1};
  bool is_one_key() const { return rule.age == kOneKeyAge; }
  bool is_cut() const { return removed && cut_short; }
  KeyBounds keys() const {
    return is_one_key() ? KeyBounds::OfKey(rule.prefix)
                        : KeyBounds::OfPrefix(rule.prefix);
  }

  KeepRule rule = {};
  bool removed = false;
  uint64_t owner = 0;  // the ID of the rule that keeps its versions; 0: none
  Floor floor = {.revision = kNever};
  bool cut_short = false;
};
void Fields(auto& io, Region& m) {
  io(m.rule, m.removed, m.owner, m.floor, m.cut_short);
}

// Raises the floors of a rule's regions, unless the rule has changed since.
struct Trim {
  KeepRule rule = {};
  Floor floor = {};
  bool cut_short = false;
};
void Fields(auto& io, Trim& m) { io(m.rule, m.floor, m.cut_short); }

// Like a Trim, for the key or prefix that fills a rule's budget. If that has a
// region, the region decides whether it is one key.
struct Cut {
  Trim trim = {};
  std::string prefix = {};
  bool is_one_key = false;
};
void Fields(auto& io, Cut& m) { io(m.trim, m.prefix, m.is_one_key); }
inline constexpr size_t kCutsMax = 256;
inline constexpr size_t kRegionsMax = 16384;

// What members compare, to find one that has missed a change of rules or a
// purge. It names no key.
struct Digest {
  friend bool operator==(const Digest&, const Digest&) = default;

  uint32_t rules = 0;  // their checksum
  uint64_t changes = 0;
  uint64_t purges = 0;
  bool has_gap = false;  // a rule's floor is Policy::missed
};
void Fields(auto& io, Digest& m) {
  io(m.rules, m.changes, m.purges, m.has_gap);
}

// Replaces the rules of the copies that have the digest `stale`, and of those
// that have never had a rule.
struct Adoption {
  Digest stale = {};
  std::vector<Trim> rules = {};  // with the proposer's floors
  uint64_t changes = 0;          // the proposer's
};
void Fields(auto& io, Adoption& m) { io(m.stale, m.rules, m.changes); }

// The content of a log entry.
struct KeepChange {
  // Strata 1.2 applies kAdopt as kTrim.
  enum class Kind { kTrim, kSet, kRemove, kPurge, kAdopt };

  Kind kind = Kind::kTrim;
  KeepRule rule = {};
  KeyBounds purged = {};
  std::vector<Trim> trims = {};   // for any kind; they are applied last
  uint64_t purges = 0;            // the proposer's Policy::purges
  int64_t micros = kUnknownTime;  // when it was proposed
  // Strata 1.2 ignores the rest.
  std::vector<Cut> cuts = {};
  // A purge at the first revision removes no change after the second.
  Revision counted_at = {};
  Revision last_removed = {};
  Adoption adoption = {};
};
void Fields(auto& io, KeepChange& m) {
  io(m.kind, m.rule, m.purged, m.trims, m.purges, m.micros);
  if (io.more()) io(m.cuts);
  if (io.more()) io(m.counted_at, m.last_removed, m.adoption);
}

// Background work that removes what a change has made unreadable.
struct Sweep {
  enum class Kind {
    kTrim,    // of the blocks of `owner`
    kAssign,  // of all blocks, which may also get another owner
    kPurge,   // of all that the keys had before their records at `until`
  };

  uint64_t id = 0;
  Kind kind = Kind::kTrim;
  KeyBounds keys = {};
  uint64_t owner = 0;
  Revision after = {};  // it concerns the changes in (after, until]
  Revision until = {};
};
void Fields(auto& io, Sweep& m) {
  io(m.id, m.kind, m.keys, m.owner, m.after, m.until);
}

inline uint64_t BudgetOf(const KeepRule& rule) {
  return rule.max_bytes != 0 ? rule.max_bytes : kKeepBytesDefault;
}

// InvalidArgument, naming the field.
Status CheckRule(const KeepRule& rule);

// Invariants: the floor of a key falls only when it is purged, and that of a
// region with an owner is at most the base. Throughout, `compacted` is the
// store's compacted revision.
struct Policy {
  // The floor of the keys without a rule.
  Revision Base(Revision compacted) const {
    return holds() ? held.revision : std::max(compacted, Revision(1));
  }
  bool holds() const { return held.revision > Revision(); }
  // One without an owner if no prefix matches.
  const Region& RegionOf(std::string_view key) const;
  // The region of the rule that `key` follows.
  const Region& RuleOf(std::string_view key) const;
  Revision FloorOf(std::string_view key, Revision compacted) const {
    return std::min(Base(compacted), RegionOf(key).floor.revision);
  }
  Revision LowestFloor(Revision compacted) const;
  // The lowest floor of the keys that follow `rule`. It is below the rule's own
  // if that has taken over from an older one.
  const Floor& OldestOf(const Region& rule) const;
  // As Db::PurgedRevision.
  Revision Purged(Revision compacted) const {
    return std::min(purged, compacted);
  }
  Digest ToDigest() const;
  std::vector<Trim> ListRules() const;  // for an Adoption
  // Splits `keys` where the region changes, and at the bounds of `more`.
  std::vector<KeyBounds> Split(const KeyBounds& keys,
                               std::vector<KeyBounds> more = {}) const;

  // Both return the sweeps that must follow. `base` is Base() with its time,
  // and `compacted` includes the compaction of a purge. After an error,
  // discard this object.
  StatusOr<std::vector<Sweep>> Apply(const KeepChange& change,
                                     const Floor& base, Revision compacted);
  // A user has compacted up to `to`. REQUIRES: holds()
  std::vector<Sweep> Release(const Floor& to, Revision compacted);

  std::vector<Region> regions = {};  // by prefix
  // A purge has compacted further than users have. They have come this far.
  Floor held = {};
  uint64_t last_id = 0;  // of a rule or a sweep
  uint64_t purges = 0;   // so far
  // Strata 1.2 drops the rest.
  Revision purged = {};  // kNever: unknown
  // Rules have this floor only because this copy has missed a change.
  Revision missed = {};
  uint64_t changes = 0;  // of rules, at least; 0: it has never had one
};
void Fields(auto& io, Policy& m) {
  io(m.regions, m.held, m.last_id, m.purges);
  if (io.more()) return io(m.purged, m.missed, m.changes);
  if (m.purges > 0) m.purged = kNever;
  if (m.last_id > 0 || !m.regions.empty()) m.changes = 1;
}

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_POLICY_H_
