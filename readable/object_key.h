#ifndef STRATA_READABLE_OBJECT_KEY_H_
#define STRATA_READABLE_OBJECT_KEY_H_

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace strata::readable {

inline constexpr char kDefaultEtcdPrefix[] = "/registry";

// The prefix of all keys of a Kubernetes API server with this --etcd-prefix.
std::string RootOf(std::string etcd_prefix);

// Where API servers announce themselves. These keys have no namespace.
inline constexpr std::array kServerLeaseKinds = {"masterleases/",
                                                 "peerserverleases/"};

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

}  // namespace strata::readable

#endif  // STRATA_READABLE_OBJECT_KEY_H_
