#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "extras/readable/object_selector.h"
#include "library/db/undo/key_planner.h"

// Finds the keys of objects. They are sorted by kind, so a namespace is one
// range in each kind.
namespace strata::kubernetes {

using readable::ObjectSelector;
using undo::State;

// The kind that has all keys in [begin, end), if there is one. Borrows `begin`.
std::optional<readable::ObjectKey> KindOf(std::string_view root,
                                          std::string_view begin,
                                          std::string_view end);

// The kinds of one API server. A value.
struct Kinds {
  // Reads a few keys of each kind, and no values.
  static StatusOr<Kinds> In(const std::string& root,
                            std::span<const State> states);

  std::set<std::string> prefixes = {};
  std::set<std::string> cluster_scoped = {};  // of those
  std::vector<KeyBounds> gaps = {};           // that may hide several
};

// Sorted, disjoint ranges that hold every selected key of either state.
// REQUIRES: the selectors have one root
StatusOr<std::vector<KeyBounds>> RangesOf(
    std::span<const ObjectSelector> selectors, State past, State now);

// False if neither state has a selected key.
StatusOr<bool> MayExist(const ObjectSelector& objects, State past, State now);

// The key of KIND/NAME, which `typed` is for messages. A custom resource must
// exist, or have a change in the history. InvalidArgument if several groups
// have one.
StatusOr<std::string> FindKey(Db* db, const ObjectSelector& object,
                              std::string_view typed);

}  // namespace strata::kubernetes
