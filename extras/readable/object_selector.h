#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "extras/readable/object_key.h"

namespace strata::readable {

// Selects the keys of Kubernetes' objects by kubectl's names. A value.
class ObjectSelector {
 public:
  // `object` is KIND[[.VERSION].GROUP][/NAME], or empty for the namespace and
  // all in it. As in kubectl, a cluster-scoped kind ignores the namespace.
  // Without `space` it selects in the whole cluster, where only a
  // cluster-scoped object has a NAME.
  static StatusOr<ObjectSelector> Parse(const std::string& etcd_prefix,
                                        const std::optional<std::string>& space,
                                        std::string_view object);

  // All selected keys begin with it. It is narrow for the common kinds.
  const std::string& prefix() const { return prefix_; }
  bool is_one_key() const { return is_one_key_; }  // which is the prefix

  const std::string& root() const { return root_; }
  const std::string& space() const { return space_; }
  bool has_kind() const { return !kind_.empty(); }
  bool has_name() const { return !name_.empty(); }

  // For ChangesOptions with that prefix. They may admit too much.
  std::string_view component() const;
  std::vector<std::string> skip_prefixes() const;
  // The keys of one kind that may be selected. One that ends in a slash is a
  // prefix. `kind` is any key of that kind, or its prefix.
  std::vector<std::string> KeysOfKind(const ObjectKey& kind) const;

  bool Contains(std::string_view key) const;
  // Whether it is an Event's key, and Events were not selected by their kind.
  bool IsIncidentalEvent(std::string_view key) const;

 private:
  ObjectSelector() = default;

  bool MatchesKind(const ObjectKey& key) const;

  std::string root_;
  std::string space_;
  std::string kind_;  // this and the next two are empty for any
  std::string group_;
  std::string name_;
  std::string prefix_;
  bool is_one_key_ = false;
};

// KIND/NAME, as kubectl and ObjectSelector take it.
std::string KubectlName(const ObjectKey& key);

}  // namespace strata::readable
