#include "engine/history/policy.h"

#include <iterator>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "engine/history/coding.h"

namespace strata::engine::keep {
namespace {

std::string_view PrefixOf(const Region& region) { return region.rule.prefix; }

const Region& NoRegion() {
  static const Region none;
  return none;
}

// Returns the innermost region around `key`. With `is_key` false, the region
// must cover all keys that begin with `key`, so a region of one key does not
// match.
//
// The regions are sorted by prefix. If the nearest one before `key` does not
// match, any match is a prefix of both, so the search continues with their
// common part: for the key "a/c" and the nearest region "a/b", with "a/".
const Region& Enclosing(const Policy& policy, std::string_view key,
                        bool is_key) {
  for (;; is_key = false) {
    const auto after =
        std::ranges::upper_bound(policy.regions, key, {}, PrefixOf);
    if (after == policy.regions.begin()) return NoRegion();
    const Region& region = *std::prev(after);
    const std::string_view prefix = PrefixOf(region);
    if (!key.starts_with(prefix)) {
      key = key.substr(0, std::ranges::mismatch(key, prefix).in1 - key.begin());
    } else if (!region.is_one_key() || (is_key && key == prefix)) {
      return region;
    } else if (prefix.empty()) {
      return NoRegion();  // only a faulty row has a region of the empty key
    } else {
      key = prefix.substr(0, prefix.size() - 1);
    }
  }
}

const Region& ParentOf(const Policy& policy, std::string_view prefix) {
  return prefix.empty() ? NoRegion()
                        : Enclosing(policy, prefix.substr(0, prefix.size() - 1),
                                    /*is_key=*/false);
}

Region* InsertRegion(Region region, Policy* policy) {
  const auto at =
      std::ranges::lower_bound(policy->regions, PrefixOf(region), {}, PrefixOf);
  return &*policy->regions.insert(at, std::move(region));
}

Region* FindRegion(std::string_view prefix, Policy* policy) {
  const auto at =
      std::ranges::lower_bound(policy->regions, prefix, {}, PrefixOf);
  return at != policy->regions.end() && PrefixOf(*at) == prefix ? &*at
                                                                : nullptr;
}

Floor LowerFloor(const Floor& a, const Floor& b) {
  return a.revision <= b.revision ? a : b;
}

// Say that a Cut has discarded the old history of the single key "a/b". A new
// rule for the prefix "a/b" replaces that cut's region, and takes its high
// floor (its oldest readable revision). Longer keys such as "a/b/x" still have
// their history, and must keep their lower `floor`. So this adds a region
// without a rule for each possible next byte. Those regions disappear once
// their history has aged out up to the rule's floor.
void SpareLongerKeys(const std::string& key, const Floor& floor,
                     Policy* policy) {
  for (int byte = 0; byte <= UINT8_MAX; ++byte) {
    const std::string prefix = key + static_cast<char>(byte);
    if (FindRegion(prefix, policy) == nullptr)
      InsertRegion({.rule = {prefix}, .removed = true, .floor = floor}, policy);
  }
}

Status SetRule(const KeepRule& rule, const Floor& base, Policy* policy) {
  RETURN_IF_ERROR(CheckRule(rule));
  std::vector<Region>& regions = policy->regions;
  Region* const old = FindRegion(rule.prefix, policy);
  if (old != nullptr && !old->removed && old->rule == rule) return Status::Ok();
  if ((old == nullptr || old->removed) &&
      std::cmp_greater_equal(
          std::ranges::count(regions, false, &Region::removed),
          kKeepRulesMax)) {
    return InvalidArgumentError(Format(
        "a store has at most {} rules that keep history; use shorter prefixes",
        kKeepRulesMax));
  }
  const Floor of_key = policy->RegionOf(rule.prefix).floor;
  const Floor of_rest = Enclosing(*policy, rule.prefix, /*is_key=*/false).floor;
  Region region = {.rule = rule};
  if (rule.age > Duration::zero()) {
    // A changed rule keeps its ID, so its blocks need not be rewritten. The
    // rule's history starts at the oldest revision at which its keys can be
    // read now: neither a longer age nor a larger budget can bring back what is
    // gone.
    const bool has_id = old != nullptr && !old->removed && old->owner != 0;
    region.owner = has_id ? old->owner : ++policy->last_id;
    region.floor = LowerFloor(
        std::ranges::max(of_key, of_rest, {}, &Floor::revision), base);
  }
  if (old != nullptr) {
    *old = std::move(region);
  } else {
    InsertRegion(std::move(region), policy);
  }
  if (of_rest.revision < of_key.revision)
    SpareLongerKeys(rule.prefix, of_rest, policy);
  return Status::Ok();
}

Status RemoveRule(std::string_view prefix, const Floor& base, Policy* policy) {
  Region* const region = FindRegion(prefix, policy);
  if (region == nullptr || region->removed) {
    return NotFoundError(
        Format("no rule has the prefix \"{}\"", Printable(prefix, 256)));
  }
  // The region stays for now, because a rule with a shorter prefix may take
  // over its history. FollowParents decides that.
  region->removed = true;
  region->cut_short = false;
  region->floor = LowerFloor(region->floor, base);
  return Status::Ok();
}

// Assigns each region that has no rule of its own to the rule that encloses it.
// Erases such a region if its floor, the oldest readable revision, no longer
// differs from that of the enclosing region. The order by prefix puts a parent
// before its children.
//
// A region keeps its floor even if that is below its new rule's floor. The
// rule's floor may only show when the rule was set, and its age may permit
// older history.
void FollowParents(Policy* policy) {
  for (auto at = policy->regions.begin(); at != policy->regions.end();) {
    if (at->removed) {
      const Region& rule = policy->RuleOf(PrefixOf(*at));
      at->owner = rule.owner;
      if (rule.owner == 0) at->floor = rule.floor;
    }
    const bool needless =
        at->removed &&
        at->floor.revision == ParentOf(*policy, PrefixOf(*at)).floor.revision;
    at = needless ? policy->regions.erase(at) : std::next(at);
  }
}

Sweep RaiseFloors(const Region& rule, const KeyBounds& keys, const Floor& floor,
                  Policy* policy) {
  const Revision oldest = policy->OldestOf(rule).revision;
  for (Region& region : policy->regions) {
    if (region.owner == rule.owner && region.floor.revision < floor.revision &&
        keys.Contains(region.keys().begin))
      region.floor = floor;
  }
  return {.keys = keys,
          .owner = rule.owner,
          .after = oldest,
          .until = floor.revision};
}

void ApplyTrim(const Trim& trim, const Floor& base, Policy* policy,
               std::vector<Sweep>* sweeps) {
  Region* const region = FindRegion(trim.rule.prefix, policy);
  const Floor floor = LowerFloor(trim.floor, base);
  if (region == nullptr || region->removed || region->rule != trim.rule ||
      floor.revision <= policy->OldestOf(*region).revision) {
    return;
  }
  sweeps->push_back(RaiseFloors(*region, region->keys(), floor, policy));
  region->cut_short = trim.cut_short;
}

void ApplyCut(const Cut& cut, const Floor& base, Policy* policy,
              std::vector<Sweep>* sweeps) {
  const Region rule = policy->RuleOf(cut.prefix);
  if (rule.owner == 0 || rule.rule != cut.trim.rule) return;
  Region* own = FindRegion(cut.prefix, policy);
  if (own == nullptr) {
    own = InsertRegion(
        {.rule = {cut.prefix, cut.is_one_key ? Region::kOneKeyAge : Duration()},
         .removed = true,
         .owner = rule.owner,
         .floor = policy->RegionOf(cut.prefix).floor},
        policy);
  }
  own->cut_short = true;
  sweeps->push_back(
      RaiseFloors(rule, own->keys(), LowerFloor(cut.trim.floor, base), policy));
}

// Replaces this member's rules by `rules`, which another member has proposed.
// If the proposer's history of a rule reaches further back than the local one,
// this member has missed history, and Policy::missed records that. The caller
// must call FollowParents afterwards.
Status Adopt(const std::vector<Trim>& rules, const Floor& base,
             Policy* policy) {
  std::set<std::string_view> prefixes;
  for (const Trim& each : rules) prefixes.insert(each.rule.prefix);
  for (const Trim& own : policy->ListRules()) {
    if (!prefixes.contains(own.rule.prefix))
      RETURN_IF_ERROR(RemoveRule(own.rule.prefix, base, policy));
  }
  for (const Trim& each : rules) {
    RETURN_IF_ERROR(SetRule(each.rule, base, policy));
    const Revision floor = policy->RegionOf(each.rule.prefix).floor.revision;
    if (each.floor.revision < floor)
      policy->missed = std::max(policy->missed, floor);
  }
  return Status::Ok();
}

// Applies the part of `change` that sets, removes or adopts rules. Returns
// whether any keys may now belong to another rule.
StatusOr<bool> ChangeRules(const KeepChange& change, const Floor& base,
                           Policy* policy) {
  using enum KeepChange::Kind;
  const std::string& prefix = change.rule.prefix;
  const uint64_t owner = policy->RegionOf(prefix).owner;
  const size_t most = std::max(policy->regions.size(), kRegionsMax);
  const bool adopts =
      change.kind == kAdopt &&
      (policy->changes > 0 ? policy->ToDigest() == change.adoption.stale
                           : !change.adoption.rules.empty());
  if (change.kind == kSet) RETURN_IF_ERROR(SetRule(change.rule, base, policy));
  if (change.kind == kRemove) RETURN_IF_ERROR(RemoveRule(prefix, base, policy));
  if (adopts) RETURN_IF_ERROR(Adopt(change.adoption.rules, base, policy));
  if (adopts) policy->changes = change.adoption.changes;
  if (change.kind == kSet || change.kind == kRemove) ++policy->changes;
  FollowParents(policy);
  if (adopts || policy->regions.size() <= most)
    return adopts || policy->RegionOf(prefix).owner != owner;
  return InvalidArgumentError(
      Format("the store remembers where the history of {} present and removed "
             "rules begins, which is its limit; replace many of them by one "
             "rule with the age 0 for their common prefix",
             kRegionsMax));
}

// The proposer has counted more purges than this member, so etcd or an older
// Strata served this database during a purge. No member remembers which keys
// were purged, so this member must discard all of its kept history.
Sweep MissPurge(const KeepChange& change, Revision compacted, Policy* policy) {
  policy->purges = change.purges;
  policy->held = {};
  policy->purged = policy->missed = policy->Base(compacted);
  for (Region& region : policy->regions) {
    if (region.owner != 0) region.floor = {policy->missed, change.micros};
  }
  return {.kind = Sweep::Kind::kAssign, .until = compacted};
}

Sweep ApplyPurge(const KeepChange& change, Revision compacted, Policy* policy) {
  ++policy->purges;
  Revision& purged = policy->purged;
  purged = std::max(
      purged, change.counted_at == compacted ? change.last_removed : compacted);
  // RemovePurgedCuts may erase the regions that cuts have created for the
  // purged keys. Readers then no longer see that those cuts discarded changes,
  // so `purged` must cover the discarded revisions too.
  for (const Region& region : policy->regions) {
    if (region.is_cut() && region.keys().Within(change.purged) == region.keys())
      purged = std::max(purged, region.floor.revision);
  }
  return {
      .kind = Sweep::Kind::kPurge, .keys = change.purged, .until = compacted};
}

}  // namespace

Status CheckRule(const KeepRule& rule) {
  if (rule.age < Duration::zero())
    return InvalidArgumentError("the age of a rule must not be negative");
  if (rule.prefix.size() <= kKeepPrefixBytesMax) return Status::Ok();
  return InvalidArgumentError(
      Format("the prefix of a rule has at most {} bytes", kKeepPrefixBytesMax));
}

const Region& Policy::RegionOf(std::string_view key) const {
  return Enclosing(*this, key, /*is_key=*/true);
}

const Region& Policy::RuleOf(std::string_view key) const {
  const Region* region = &RegionOf(key);
  while (region->removed) region = &ParentOf(*this, PrefixOf(*region));
  return *region;
}

Revision Policy::LowestFloor(Revision compacted) const {
  Revision lowest = Base(compacted);
  for (const Region& region : regions)
    lowest = std::min(lowest, region.floor.revision);
  return lowest;
}

const Floor& Policy::OldestOf(const Region& rule) const {
  const Floor* oldest = &rule.floor;
  for (auto at =
           std::ranges::upper_bound(regions, PrefixOf(rule), {}, PrefixOf);
       at != regions.end() && PrefixOf(*at).starts_with(PrefixOf(rule)); ++at) {
    if (at->owner == rule.owner && at->floor.revision < oldest->revision)
      oldest = &at->floor;
  }
  return *oldest;
}

Digest Policy::ToDigest() const {
  Digest digest = {.changes = changes, .purges = purges};
  std::string rules;
  FieldWriter write(&rules);
  for (const Region& region : regions) {
    if (!region.removed) write(region.rule);
    if (region.floor.revision == missed) digest.has_gap = true;
  }
  digest.rules = crc32c::Value(rules);
  return digest;
}

std::vector<Trim> Policy::ListRules() const {
  std::vector<Trim> rules;
  for (const Region& region : regions) {
    if (!region.removed) rules.push_back({region.rule, region.floor});
  }
  return rules;
}

std::vector<KeyBounds> Policy::Split(const KeyBounds& keys,
                                     std::vector<KeyBounds> more) const {
  if (keys.empty()) return {};
  std::set<std::string> bounds = {keys.begin};
  for (const Region& region : regions) {
    if (keys.Contains(PrefixOf(region)) ||
        keys.begin.starts_with(PrefixOf(region)))
      more.push_back(region.keys());
  }
  for (KeyBounds& span : more) {
    if (keys.Contains(span.begin)) bounds.insert(std::move(span.begin));
    if (!span.end.empty() && keys.Contains(span.end))
      bounds.insert(std::move(span.end));
  }
  std::vector<KeyBounds> parts;
  for (const std::string& bound : bounds) {
    if (!parts.empty()) parts.back().end = bound;
    parts.push_back({bound, keys.end});
  }
  return parts;
}

StatusOr<std::vector<Sweep>> Policy::Apply(const KeepChange& change,
                                           const Floor& base,
                                           Revision compacted) {
  ASSIGN_OR_RETURN(const bool reassigns, ChangeRules(change, base, this));
  purged = Purged(compacted);
  std::vector<Sweep> sweeps;
  if (reassigns) {
    sweeps.push_back({.kind = Sweep::Kind::kAssign,
                      .keys = KeyBounds::OfPrefix(change.rule.prefix),
                      .until = compacted});
  }
  for (const Trim& trim : change.trims) ApplyTrim(trim, base, this, &sweeps);
  for (const Cut& cut : change.cuts) {
    // A cut stores the name of a key or folder in the policy. One that was
    // proposed before a purge is dropped, because it could bring a purged name
    // back.
    if (change.purges >= purges) ApplyCut(cut, base, this, &sweeps);
  }
  // If `base` is below `compacted`, a purge has compacted further than users
  // have. `held` then keeps the other keys readable from `base` on, unless this
  // member has missed a purge.
  if (change.purges > purges) {
    sweeps.push_back(MissPurge(change, compacted, this));
  } else if (base.revision < compacted) {
    held = base;
  }
  if (change.kind == KeepChange::Kind::kPurge)
    sweeps.push_back(ApplyPurge(change, compacted, this));
  FollowParents(this);
  for (Sweep& sweep : sweeps) sweep.id = ++last_id;
  return sweeps;
}

std::vector<Sweep> Policy::Release(const Floor& to, Revision compacted) {
  const Floor before =
      std::exchange(held, to.revision < compacted ? to : Floor());
  return {{.id = ++last_id, .after = before.revision, .until = to.revision}};
}

}  // namespace strata::engine::keep
