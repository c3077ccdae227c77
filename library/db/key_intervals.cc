#include "library/db/key_intervals.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/history/change_selection.h"

namespace strata::api {
namespace {

bool IsBelowEnd(std::string_view key, std::string_view end) {
  return end.empty() || key < end;
}

bool IsUpToEnd(std::string_view key, std::string_view end) {
  return end.empty() || key <= end;
}

}  // namespace

bool Overlap(const KeyBounds& a, const KeyBounds& b) {
  return IsBelowEnd(a.begin, b.end) && IsBelowEnd(b.begin, a.end);
}

bool IsOneKey(const KeyBounds& keys) {
  return keys.end.size() == keys.begin.size() + 1 && keys.end.back() == '\0' &&
         keys.end.starts_with(keys.begin);
}

std::string_view CommonPrefix(std::string_view a, std::string_view b) {
  size_t size = 0;
  while (size < a.size() && size < b.size() && a[size] == b[size]) ++size;
  return a.substr(0, size);
}

std::string_view StemOf(const KeyBounds& keys) {
  return std::string_view(keys.begin)
      .substr(0, engine::StemSize(keys.begin, keys.end));
}

std::vector<KeyBounds> KeyIntervals::Add(KeyBounds keys) {
  std::vector<KeyBounds> added;
  if (keys.empty()) return added;
  auto first = ends_.upper_bound(keys.begin);
  if (first != ends_.begin() &&
      IsUpToEnd(keys.begin, std::prev(first)->second)) {
    --first;
  }
  std::string from = keys.begin;  // empty once an interval has no end
  auto last = first;
  for (; last != ends_.end() && IsUpToEnd(last->first, keys.end); ++last) {
    if (from < last->first) added.push_back({from, last->first});
    if (last->first < keys.begin) keys.begin = last->first;
    from = last->second;
  }
  if (!from.empty() && IsBelowEnd(from, keys.end)) {
    added.push_back({from, keys.end});
  } else {
    keys.end = from;
  }
  // In this order, a failed allocation loses no key.
  const auto merged =
      ends_.insert_or_assign(first, std::move(keys.begin), std::move(keys.end));
  ends_.erase(std::next(merged), last);
  return added;
}

bool KeyIntervals::Contains(std::string_view key) const {
  const auto after = ends_.upper_bound(key);
  return after != ends_.begin() && IsBelowEnd(key, std::prev(after)->second);
}

KeyBounds KeyIntervals::Trim(KeyBounds keys) const {
  auto after = keys.end.empty() ? ends_.end() : ends_.lower_bound(keys.end);
  if (after == ends_.begin()) return keys;
  const auto& [begin, end] = *std::prev(after);
  if (end.empty() || (!keys.end.empty() && keys.end <= end)) keys.end = begin;
  if (!keys.empty() && Contains(keys.begin)) {
    keys.begin = std::prev(ends_.upper_bound(keys.begin))->second;
  }
  return keys;
}

std::vector<KeyBounds> KeyIntervals::List() const {
  std::vector<KeyBounds> list;
  list.reserve(ends_.size());
  for (const auto& [begin, end] : ends_) list.push_back({begin, end});
  return list;
}

}  // namespace strata::api
