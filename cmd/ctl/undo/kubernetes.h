#ifndef STRATA_CMD_CTL_UNDO_KUBERNETES_H_
#define STRATA_CMD_CTL_UNDO_KUBERNETES_H_

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// How the Kubernetes API server names and encodes its objects.
namespace strata::ctl::undo {

// Where API servers announce themselves. These keys have no namespace.
inline constexpr std::array kServerLeaseKinds = {"masterleases/",
                                                 "peerserverleases/"};

// The prefix of all keys of an API server with this --etcd-prefix.
std::string RootOf(std::string etcd_prefix);

// The parts of ROOT[group/]resource/[namespace/]name. They point into the key.
struct ObjectKey {
  std::string_view kind_prefix = {};  // up to the namespace or name
  std::string_view group = {};        // empty for most built-in kinds
  std::string_view resource = {};     // "pods", "services/specs"
  std::string_view space = {};        // the namespace; empty: cluster-scoped
  std::string_view name = {};         // has slashes if the key has more parts
};

// `root` is the API server's --etcd-prefix, with a final slash. Returns nothing
// if `key` has another form.
std::optional<ObjectKey> ParseObjectKey(std::string_view root,
                                        std::string_view key);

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
