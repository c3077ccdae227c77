#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace strata::readable {

inline constexpr char kDefaultEtcdPrefix[] = "/registry";

// The prefix of all keys of a Kubernetes API server with this --etcd-prefix.
std::string RootOf(std::string etcd_prefix);

// Where API servers announce themselves. These keys have no namespace.
inline constexpr std::array kServerLeaseKinds = {"masterleases/",
                                                 "peerserverleases/"};

// The state of running programs and allocators, which nobody writes by hand,
// and whose old versions they cannot use.
inline constexpr std::array kTransientKinds = {"csistoragecapacities/",
                                               "events/",
                                               "ipaddresses/",
                                               "leases/",
                                               "masterleases/",
                                               "peerserverleases/",
                                               "ranges/",
                                               "volumeattachments/"};
// Controllers write these all the time, and people rarely.
inline constexpr std::array kChurnKinds = {"endpointslices/", "minions/",
                                           "pods/", "replicasets/",
                                           "services/endpoints/"};

// The kinds that Kubernetes' controllers make from other objects, each with its
// name in keys. A kind that is missing here is treated as data, which is safe.
inline constexpr std::pair<std::string_view, const char*> kDerivedKinds[] = {
    {"ControllerRevision", "controllerrevisions"},
    {"EndpointSlice", "endpointslices"},
    {"Endpoints", "services/endpoints"},
    {"Job", "jobs"},
    {"Pod", "pods"},
    {"ReplicaSet", "replicasets"}};

// Helm's record of a release is a Secret named like this, followed by NAME.vN.
inline constexpr char kHelmRecord[] = "sh.helm.release.v1.";

// The parts of ROOT[group/]resource/[namespace/]name. They point into the key.
struct ObjectKey {
  // Whether it has one of these built-in kinds, with or without a final slash.
  bool IsAny(std::span<const char* const> kinds) const;
  bool Is(const auto*... kinds) const { return IsAny(std::array{kinds...}); }
  // Of kTransientKinds, or the allocations of a common network plug-in.
  bool is_transient() const;
  bool has_derived_kind() const;  // one of kDerivedKinds
  bool is_helm_record() const {
    return Is("secrets", "configmaps") && name.starts_with(kHelmRecord);
  }
  bool is_definition() const { return group == "apiextensions.k8s.io"; }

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
