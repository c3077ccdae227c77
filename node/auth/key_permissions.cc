#include "node/auth/key_permissions.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace strata::node {

void KeyPermissions::Grant(const KeyRange& range) {
  if (range.key.empty()) return;
  KeyBounds keys = KeyBounds::Of(range);
  if (!keys.empty()) granted_.push_back(std::move(keys));
}

void KeyPermissions::Merge() {
  std::ranges::sort(granted_, {}, &KeyBounds::begin);
  merged_.clear();
  for (const KeyBounds& next : granted_) {
    const bool touches =
        !merged_.empty() && (merged_.back().EndsAfter(next.begin) ||
                             merged_.back().end == next.begin);
    if (!touches) {
      merged_.push_back(next);
    } else if (next.end.empty() || !merged_.back().EndsAfter(next.end)) {
      merged_.back().end = next.end;
    }
  }
  granted_.clear();
}

const KeyBounds* KeyPermissions::FindAt(std::string_view key) const {
  const auto after = std::ranges::upper_bound(
      merged_, key, {},
      [](const KeyBounds& each) { return std::string_view(each.begin); });
  return after == merged_.begin() ? nullptr : &*std::prev(after);
}

bool KeyPermissions::Covers(const KeyRange& range) const {
  if (range.key.empty()) return false;
  const KeyBounds* const found = FindAt(range.key);
  if (found == nullptr || !found->EndsAfter(range.key)) return false;
  if (range.single() || found->end.empty()) return true;
  return !range.open_ended() && range.end <= found->end;
}

}  // namespace strata::node
