#ifndef STRATA_CMD_CTL_UNDO_SELECTION_H_
#define STRATA_CMD_CTL_UNDO_SELECTION_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "db/key_bounds.h"
#include "db/undo/planner.h"

namespace strata::ctl::undo {

using api::KeyBounds;
using strata::undo::State;

inline KeyBounds KeysOf(std::string_view prefix) {
  return KeyBounds::Of(IteratorOptions{.prefix = prefix});
}

// The keys that an undo covers: the named ones, those with one of the prefixes,
// and those of the Kubernetes namespace.
struct Selection {
  static constexpr char kDefaultRoot[] = "/registry/";

  std::vector<std::string> prefixes = {};  // "" selects all keys
  std::string space = {};                  // the namespace; empty: none
  std::string root = kDefaultRoot;         // --etcd-prefix, with a final slash
  std::vector<std::string> keys = {};

  std::string NamespaceKey() const { return root + "namespaces/" + space; }
  // A key that a user who may read the selection may read.
  std::string AnyKey() const;
  // The options that select the same keys, quoted for a shell.
  std::string Arguments() const;

  // Sorted, disjoint intervals that hold every selected key of either state.
  // Finds the kinds of Kubernetes objects by reading a few keys of each, and no
  // values. A gap that may hide several kinds is included whole.
  StatusOr<std::vector<KeyBounds>> Intervals(State past, State now) const;
  // Whether a key from those intervals is selected.
  bool Contains(const KeyValue& kv) const;
};

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_SELECTION_H_
