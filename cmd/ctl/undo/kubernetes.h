#ifndef STRATA_CMD_CTL_UNDO_KUBERNETES_H_
#define STRATA_CMD_CTL_UNDO_KUBERNETES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "readable/object_key.h"

// How the Kubernetes API server names and encodes its objects.
namespace strata::ctl::undo {

using readable::kServerLeaseKinds;
using readable::ObjectKey;
using readable::ParseObjectKey;
using readable::RootOf;

struct ObjectMeta {
  struct Owner {
    std::string kind = {};
    std::string name = {};
    std::string uid = {};
  };

  std::string space = {};  // the namespace
  std::string uid = {};
  bool terminating = false;  // it has a deletionTimestamp
  std::vector<Owner> owners = {};
};

// Reads protobuf and JSON. Returns nothing for other values, such as encrypted
// ones.
std::optional<ObjectMeta> ParseObjectMeta(std::string_view value);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_KUBERNETES_H_
