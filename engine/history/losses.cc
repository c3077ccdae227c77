#include "engine/history/losses.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

namespace strata::engine::keep {
namespace {

constexpr size_t kLossesMax = 64;
constexpr size_t kLostKeyBytesMax = 128;

using LossAt = std::vector<Loss>::iterator;

// Widens `loss` so that it covers the next one too, and erases the next one.
void AbsorbNext(LossAt loss, std::vector<Loss>* losses) {
  const Loss& next = loss[1];
  if (!loss->keys.end.empty() && next.keys.EndsAfter(loss->keys.end))
    loss->keys.end = next.keys.end;
  loss->from = std::min(loss->from, next.from);
  loss->unlisted =
      std::ranges::min(loss->unlisted, next.unlisted, {}, &Floor::revision);
  loss->until = std::ranges::max(loss->until, next.until, {}, &Floor::revision);
  losses->erase(loss + 1);
}

// Returns the length of the key prefix that a loss shares with the next one.
// Merging two losses also makes the keys between them unknown, and with a long
// common prefix those are fewest.
auto SharedWithNext(LossAt loss) {
  const std::string& key = loss->keys.begin;
  return std::ranges::mismatch(key, loss[1].keys.begin).in1 - key.begin();
}

// Returns whether `bound`, one end of a loss's key range, could reveal the name
// of a key in `purged`. Apart from its last byte, a bound is either a whole key
// or the beginning of a long key.
bool Shows(std::string_view bound, const KeyBounds& purged) {
  const std::string_view stem = bound.substr(0, bound.size() - 1);
  return purged.Contains(bound) || purged.Contains(stem) ||
         (bound.size() == kLostKeyBytesMax && purged.begin.starts_with(stem));
}

}  // namespace

KeyBounds LostKeys(std::string_view key) {
  return key.size() <= kLostKeyBytesMax
             ? KeyBounds::OfKey(key)
             : KeyBounds::OfPrefix(key.substr(0, kLostKeyBytesMax));
}

void AddLoss(const Loss& loss, std::vector<Loss>* losses) {
  auto at = losses->insert(
      std::ranges::partition_point(
          *losses,
          [&](const Loss& old) { return old.keys.begin <= loss.keys.begin; }),
      loss);
  if (at != losses->begin() && at[-1].keys.EndsAfter(loss.keys.begin)) --at;
  while (at + 1 != losses->end() && at->keys.EndsAfter(at[1].keys.begin))
    AbsorbNext(at, losses);
  if (losses->size() <= kLossesMax) return;
  auto closest = losses->begin();
  for (at = closest; at + 1 != losses->end(); ++at) {
    if (SharedWithNext(at) > SharedWithNext(closest)) closest = at;
  }
  AbsorbNext(closest, losses);
}

void ForgetNames(const KeyBounds& purged, const Policy& policy,
                 const std::function<bool(const std::string&)>& is_public,
                 std::vector<Loss>* losses) {
  std::set<std::string> harmless;
  for (const Loss& loss : *losses) {
    for (const std::string& bound : {loss.keys.begin, loss.keys.end}) {
      if (!bound.empty() && !Shows(bound, purged)) harmless.insert(bound);
    }
  }
  const auto ruled = [&](std::string_view key) {
    return KeyBounds::OfPrefix(policy.RuleOf(key).rule.prefix);
  };
  for (Loss& loss : std::exchange(*losses, {})) {
    KeyBounds& keys = loss.keys;
    const bool stays = keys == KeyBounds::OfKey(keys.begin) &&
                       (!purged.Contains(keys.begin) || is_public(keys.begin));
    if (!stays && Shows(keys.begin, purged)) {
      const auto after = harmless.upper_bound(keys.begin);
      keys.begin = std::max(ruled(keys.begin).begin,
                            after == harmless.begin() ? "" : *std::prev(after));
    }
    if (!stays && !keys.end.empty() && Shows(keys.end, purged) &&
        keys.end != ruled(keys.begin).end) {
      const auto after = harmless.lower_bound(keys.end);
      keys.end = ruled(keys.end).end;
      if (after != harmless.end()) keys.LowerEnd(*after);
    }
    AddLoss(loss, losses);
  }
}

}  // namespace strata::engine::keep
