#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace strata::testing {

// Kept history for a fixed set of keys, without regions, blocks or background
// work.
struct KeptModel {
  struct Change {
    int64_t revision = 0;
    std::string value = {};  // empty: a delete
  };
  struct Key {
    std::vector<Change> changes = {};
    int64_t floor = 1;
    int64_t purged = 0;  // it is unknown before this revision
  };
  struct Rule {
    bool keeps = false;
  };

  // Null if there is none.
  const Rule* RuleOf(std::string key) const {
    for (key.resize(std::min<size_t>(key.size(), 8));; key.pop_back()) {
      if (const auto found = rules.find(key); found != rules.end())
        return &found->second;
      if (key.empty()) return nullptr;
    }
  }
  // Call after each change of `rules` or `base`.
  void RaiseFloors() {
    for (auto& [name, key] : keys) {
      const Rule* const rule = RuleOf(name);
      if (rule == nullptr || !rule->keeps)
        key.floor = std::max(key.floor, base);
    }
  }
  void Trim(const std::string& prefix, int64_t to) {
    for (auto& [name, key] : keys) {
      if (rules.contains(prefix) && RuleOf(name) == RuleOf(prefix))
        key.floor = std::max(key.floor, std::min(to, base));
    }
  }
  // Returns how many readable versions it has removed.
  uint64_t Purge(Key* key) {
    uint64_t versions = 0;
    for (size_t i = 1; i < key->changes.size(); ++i) {
      const Change& put = key->changes[i - 1];
      const Change& end = key->changes[i];
      if (put.value.empty() || end.revision <= key->floor) continue;
      ++versions;
      purged =
          std::max(purged, end.value.empty() ? end.revision : put.revision);
    }
    const bool exists =
        !key->changes.empty() && !key->changes.back().value.empty();
    key->changes.erase(key->changes.begin(),
                       key->changes.end() - (exists ? 1 : 0));
    key->purged = exists ? key->changes.back().revision : 0;
    return versions;
  }
  static bool Knows(const Key& key, int64_t at) {
    return at >= std::max(key.floor, key.purged);
  }
  static std::string ValueAt(const Key& key, int64_t at) {
    const auto after =
        std::ranges::upper_bound(key.changes, at, {}, &Change::revision);
    return after == key.changes.begin() ? "" : std::prev(after)->value;
  }

  std::map<std::string, Key> keys;
  std::map<std::string, Rule> rules;  // their prefixes have at most 8 bytes
  int64_t base = 1;                   // of the last compaction
  int64_t purged = 0;  // the last change that a purge has removed
};

}  // namespace strata::testing
