#include "server/auth/key_permissions.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace strata::server {

void KeyPermissions::Grant(const KeyRange& range) {
  if (range.key.empty()) return;
  Interval interval{.begin = std::string(range.key), .end = {}};
  if (range.single()) {
    interval.end = interval.begin + '\0';  // the smallest next key
  } else if (!range.open_ended()) {
    interval.end = range.end;
    if (interval.end <= interval.begin) return;
  }
  granted_.push_back(std::move(interval));
}

void KeyPermissions::Merge() {
  std::ranges::sort(granted_, {}, &Interval::begin);
  merged_.clear();
  for (const Interval& next : granted_) {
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

const KeyPermissions::Interval* KeyPermissions::FindAt(
    std::string_view key) const {
  const auto after = std::ranges::upper_bound(
      merged_, key, {},
      [](const Interval& each) { return std::string_view(each.begin); });
  return after == merged_.begin() ? nullptr : &*std::prev(after);
}

bool KeyPermissions::Covers(const KeyRange& range) const {
  if (range.key.empty()) return false;
  const Interval* const found = FindAt(range.key);
  if (found == nullptr || !found->EndsAfter(range.key)) return false;
  if (range.single() || found->end.empty()) return true;
  return !range.open_ended() && range.end <= found->end;
}

}  // namespace strata::server
