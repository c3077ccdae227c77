#pragma once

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

// The policy says which history is kept. Only log entries change it, so all
// members agree on it. The types here are values, and do no I/O.
// engine/history/README.md defines the terms, and follows one key through them.
namespace strata::engine::keep {

inline constexpr Revision kNever(INT64_MAX);
inline constexpr int64_t kUnknownTime = INT64_MAX;

// A floor is the oldest revision at which a set of keys can be read. Every
// version of those keys that has ended after the floor is stored.
struct Floor {
  Revision revision = {};
  // A time by which the store had reached the revision. 0 means that the
  // revision is the store's beginning.
  int64_t micros = kUnknownTime;
};
void Fields(auto& io, Floor& m) { io(m.revision, m.micros); }
void Fields(auto& io, KeepRule& m) { io(m.prefix, m.age, m.max_bytes); }

// A region is a set of keys that share one floor: the keys of a prefix, except
// those of regions with longer prefixes. Each rule has a region.
//
// A region without a rule of its own is called `removed`, and follows the rule
// with the longest prefix that covers it. It exists only for as long as its
// floor (its oldest readable revision) differs from that of the enclosing
// region. Removing a rule leaves such a region, and a Cut creates one.
struct Region {
  // This special age marks a region that has only the single key `rule.prefix`.
  // Strata 1.2 does not know that, treats the key as a prefix, and so discards
  // more history.
  static constexpr Duration kOneKeyAge{-1};
  bool is_one_key() const { return rule.age == kOneKeyAge; }
  bool is_cut() const { return removed && cut_short; }
  KeyBounds keys() const {
    return is_one_key() ? KeyBounds::OfKey(rule.prefix)
                        : KeyBounds::OfPrefix(rule.prefix);
  }

  KeepRule rule = {};
  bool removed = false;
  // The ID of the rule that keeps the region's versions, or 0 if no rule does.
  // Each stored block of versions has this ID too, so that the sizes of the
  // blocks can be added up for each rule.
  uint64_t owner = 0;
  Floor floor = {.revision = kNever};
  bool cut_short = false;
};
void Fields(auto& io, Region& m) {
  io(m.rule, m.removed, m.owner, m.floor, m.cut_short);
}

// A trim discards a rule's oldest history, by raising the floors (the oldest
// readable revisions) of all regions that the rule owns. It is ignored if the
// rule has changed since the trim was proposed.
struct Trim {
  KeepRule rule = {};
  Floor floor = {};
  bool cut_short = false;
};
void Fields(auto& io, Trim& m) { io(m.rule, m.floor, m.cut_short); }

// A cut discards old history of only the key or the prefix that fills most of a
// rule's size budget, so that the rule's other keys keep theirs. If a region
// with this `prefix` exists already, the cut applies to that region's keys, and
// `is_one_key` is ignored.
struct Cut {
  Trim trim = {};
  std::string prefix = {};
  bool is_one_key = false;
};
void Fields(auto& io, Cut& m) { io(m.trim, m.prefix, m.is_one_key); }
inline constexpr size_t kCutsMax = 256;
inline constexpr size_t kRegionsMax = 16384;

// Members compare their digests to find a member that has missed a change of
// rules or a purge. A digest names no key.
struct Digest {
  friend bool operator==(const Digest&, const Digest&) = default;

  // The checksum of the rules.
  uint32_t rules = 0;
  uint64_t changes = 0;
  uint64_t purges = 0;
  // Whether a rule lacks history because this member has missed a change of
  // rules or a purge.
  bool has_gap = false;
};
void Fields(auto& io, Digest& m) {
  io(m.rules, m.changes, m.purges, m.has_gap);
}

// An adoption is a log entry that spreads the proposer's rules. They replace
// the rules of each member whose Digest equals `stale`, and of each member that
// has never had a rule. Other members ignore the entry.
struct Adoption {
  Digest stale = {};
  // The proposer's rules, each with its oldest readable revision, and the
  // proposer's count of rule changes (Policy::changes).
  std::vector<Trim> rules = {};
  uint64_t changes = 0;
};
void Fields(auto& io, Adoption& m) { io(m.stale, m.rules, m.changes); }

// The content of a log entry.
struct KeepChange {
  // Strata 1.2 does not know kAdopt, and applies such an entry as kTrim.
  enum class Kind { kTrim, kSet, kRemove, kPurge, kAdopt };

  Kind kind = Kind::kTrim;
  KeepRule rule = {};
  KeyBounds purged = {};
  // An entry of any kind may also carry trims, which discard old history. They
  // are applied after the entry's change of rules.
  std::vector<Trim> trims = {};
  // How many purges the proposer has applied. A member that has applied fewer
  // has missed a purge.
  uint64_t purges = 0;
  int64_t micros = kUnknownTime;  // when it was proposed
  // Strata 1.2 ignores the following fields.
  std::vector<Cut> cuts = {};
  // Before a purge, the proposer counts what it would remove at the revision
  // `counted_at`. If the purge does take place at that revision, it removes no
  // change after `last_removed`.
  Revision counted_at = {};
  Revision last_removed = {};
  Adoption adoption = {};
};
void Fields(auto& io, KeepChange& m) {
  io(m.kind, m.rule, m.purged, m.trims, m.purges, m.micros);
  if (io.more()) io(m.cuts);
  if (io.more()) io(m.counted_at, m.last_removed, m.adoption);
}

// A sweep is background work that removes the rows which a change of the policy
// has made unreadable.
struct Sweep {
  enum class Kind {
    // Removes the versions that have become unreadable, because they ended at
    // or before their key's floor, from the blocks of the rule `owner`.
    kTrim,
    // Removes unreadable versions from the blocks of all rules, and moves each
    // remaining version to the rule that covers its key now.
    kAssign,
    // Removes the whole history of `keys` up to `until`, except for the values
    // that were current at that revision.
    kPurge,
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

// Returns InvalidArgument, with the name of the field, if the rule is invalid.
Status CheckRule(const KeepRule& rule);

// The rules of a store, and the floors (the oldest readable revisions) of its
// keys. Throughout, `compacted` is the store's compacted revision.
//
// Invariants: the floor of a key never falls, except when a purge removes the
// region that a Cut has created for it. The floor of a region that a rule owns
// is at most Base().
struct Policy {
  // Returns the oldest readable revision of the keys that no rule keeps.
  Revision Base(Revision compacted) const {
    return holds() ? held.revision : std::max(compacted, Revision(1));
  }
  bool holds() const { return held.revision > Revision(); }
  // Returns the innermost region that has `key`. If there is none, the result
  // is a region without an owner.
  const Region& RegionOf(std::string_view key) const;
  // Returns the region of the rule that applies to `key`. Unlike RegionOf, it
  // skips the regions that have no rule of their own.
  const Region& RuleOf(std::string_view key) const;
  Revision FloorOf(std::string_view key, Revision compacted) const {
    return std::min(Base(compacted), RegionOf(key).floor.revision);
  }
  Revision LowestFloor(Revision compacted) const;
  // Returns the lowest floor (oldest readable revision) of any key that `rule`
  // covers. That is below the rule's own floor if the rule has taken over the
  // history of an older, removed rule.
  const Floor& OldestOf(const Region& rule) const;
  // As Db::PurgedRevision.
  Revision Purged(Revision compacted) const {
    return std::min(purged, compacted);
  }
  Digest ToDigest() const;
  // Returns the rules with their floors, as an Adoption carries them.
  std::vector<Trim> ListRules() const;
  // Splits `keys` into parts that each lie within one region, so that all keys
  // of a part have the same oldest readable revision. It also splits `keys` at
  // the bounds of the ranges in `more`.
  std::vector<KeyBounds> Split(const KeyBounds& keys,
                               std::vector<KeyBounds> more = {}) const;

  // Apply and Release change the policy, and return the sweeps: the background
  // work that must then remove the unreadable rows. `base` is Base() with its
  // time. If `change` is a purge, `compacted` includes the compaction that
  // comes with it. After an error, the caller must discard this object.
  StatusOr<std::vector<Sweep>> Apply(const KeepChange& change,
                                     const Floor& base, Revision compacted);
  // A purge compacts the whole store, but keeps the other keys' history
  // readable (see `held`). This gives that history up as far as `to`, the
  // revision at which a user has now compacted.
  // REQUIRES: holds()
  std::vector<Sweep> Release(const Floor& to, Revision compacted);

  // Sorted by prefix.
  std::vector<Region> regions = {};
  // The revision up to which users have compacted, while a purge has compacted
  // further. Otherwise it is 0. All keys stay readable from this revision on,
  // so a purge costs other keys none of their history.
  Floor held = {};
  // The last ID that was given to a rule or a sweep.
  uint64_t last_id = 0;
  // The number of purges so far.
  uint64_t purges = 0;
  // Strata 1.2 drops the following fields when it rewrites the row.
  //
  // No purge has removed a change after this revision. It is kNever if unknown.
  Revision purged = {};
  // The revision at which history begins again after this member has missed a
  // change of rules or a purge. If a rule's history begins exactly here,
  // readers report the earlier history as lost, and not as too old.
  Revision missed = {};
  // How many times the rules have changed, at least. It is 0 only if the store
  // has never had a rule.
  uint64_t changes = 0;
};
void Fields(auto& io, Policy& m) {
  io(m.regions, m.held, m.last_id, m.purges);
  if (io.more()) return io(m.purged, m.missed, m.changes);
  if (m.purges > 0) m.purged = kNever;
  if (m.last_id > 0 || !m.regions.empty()) m.changes = 1;
}

}  // namespace strata::engine::keep
