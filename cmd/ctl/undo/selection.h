#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "extras/kubernetes/keys.h"
#include "library/db/undo/key_planner.h"

namespace strata::ctl::undo {

using strata::undo::State;

// The keys that an undo covers: the named ones, those with one of the prefixes,
// and those of the selected Kubernetes objects.
struct Selection {
  static constexpr char kDefaultRoot[] = "/registry/";

  std::vector<std::string> prefixes = {};  // "" selects all keys
  std::vector<std::string> keys = {};
  std::string root = kDefaultRoot;       // --etcd-prefix, with a final slash
  std::vector<std::string> spaces = {};  // the namespaces
  bool kubernetes = false;               // without one, the whole cluster
  std::vector<std::string> names = {};   // KIND[/NAME]; empty: all objects
  std::vector<readable::ObjectSelector> objects = {};

  // Sets `objects`, from the four fields before it.
  Status ParseObjects();
  // The namespaces that are selected with all of their objects.
  std::span<const std::string> whole_spaces() const {
    return names.empty() ? spaces : std::span<const std::string>();
  }
  std::string NamespaceKey(const std::string& space) const {
    return root + "namespaces/" + space;
  }
  // A key that a user who may read the selection may read.
  std::string AnyKey() const;
  // The options that select the same keys, quoted for a shell.
  std::string Arguments() const;

  // Sorted, disjoint intervals that hold every selected key of either state.
  // A gap that may hide several kinds is included whole.
  StatusOr<std::vector<KeyBounds>> Intervals(State past, State now) const;
  // InvalidArgument if a KIND fits several groups among those intervals.
  Status CheckKinds(std::span<const KeyBounds> intervals) const;
  // Whether a key from those intervals is selected.
  bool Contains(const KeyValue& kv) const;
  // Whether it is selected by its name or its kind.
  bool Names(std::string_view key) const;
  // Whether it is selected by its name.
  bool NamesObject(std::string_view key) const;
};

}  // namespace strata::ctl::undo
