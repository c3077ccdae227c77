#ifndef STRATA_READABLE_OBJECT_SELECTOR_H_
#define STRATA_READABLE_OBJECT_SELECTOR_H_

#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::readable {

// Selects the keys of Kubernetes' objects by kubectl's names. A value.
class ObjectSelector {
 public:
  // `object` is KIND[.GROUP][/NAME], or empty for the namespace and all that is
  // in it. As in kubectl, a cluster-scoped kind ignores the namespace.
  static StatusOr<ObjectSelector> Parse(const std::string& etcd_prefix,
                                        const std::string& space,
                                        std::string_view object);

  // All selected keys begin with it. It is narrow for the common kinds.
  const std::string& prefix() const { return prefix_; }
  bool is_one_key() const { return is_one_key_; }  // which is the prefix

  bool Contains(std::string_view key) const;
  // Whether it is an Event's key, and Events were not selected by their kind.
  bool IsIncidentalEvent(std::string_view key) const;

 private:
  ObjectSelector() = default;

  std::string root_;
  std::string space_;
  std::string kind_;  // this and the next two are empty for any
  std::string group_;
  std::string name_;
  std::string prefix_;
  bool is_one_key_ = false;
};

}  // namespace strata::readable

#endif  // STRATA_READABLE_OBJECT_SELECTOR_H_
