#include "extras/readable/object_key.h"

#include <algorithm>

namespace strata::readable {

std::string RootOf(std::string etcd_prefix) {
  if (!etcd_prefix.starts_with('/')) etcd_prefix.insert(0, 1, '/');
  if (!etcd_prefix.ends_with('/')) etcd_prefix += '/';
  return etcd_prefix;
}

bool ObjectKey::IsAny(std::span<const char* const> kinds) const {
  return group.empty() &&
         std::ranges::any_of(kinds, [this](std::string_view kind) {
           if (kind.ends_with('/')) kind.remove_suffix(1);
           return kind == resource;
         });
}

bool ObjectKey::has_derived_kind() const {
  return std::ranges::any_of(
      kDerivedKinds, [this](const auto& kind) { return Is(kind.second); });
}

bool ObjectKey::is_transient() const {
  constexpr std::pair<std::string_view, std::string_view> kAllocations[] = {
      {"cilium.io", "ciliumendpoints"},
      {"cilium.io", "ciliumendpointslices"},
      {"cilium.io", "ciliumidentities"},
      {"cilium.io", "ciliumnodes"},
      {"crd.projectcalico.org", "blockaffinities"},
      {"crd.projectcalico.org", "ipamblocks"},
      {"crd.projectcalico.org", "ipamhandles"},
      {"whereabouts.cni.cncf.io", "ippools"},
      {"whereabouts.cni.cncf.io", "overlappingrangeipreservations"}};
  return IsAny(kTransientKinds) ||
         std::ranges::count(kAllocations, std::pair(group, resource)) > 0;
}

std::optional<ObjectKey> ParseObjectKey(std::string_view root,
                                        std::string_view key) {
  constexpr size_t kNone = std::string_view::npos;
  if (!key.starts_with(root)) return std::nullopt;
  ObjectKey parts;
  size_t begin = root.size();
  size_t end = key.find('/', begin);
  // A group in a key always has a dot, and a resource never has one.
  while (end != kNone && key.find('.', begin) < end) {
    parts.group = key.substr(begin, end - begin);
    begin = end + 1;
    end = key.find('/', begin);
  }
  if (parts.group.empty() && key.substr(begin).starts_with("services/")) {
    end = key.find('/', end + 1);  // "specs" or "endpoints"
  }
  if (end == kNone) return std::nullopt;
  parts.kind_prefix = key.substr(0, end + 1);
  parts.resource = key.substr(begin, end - begin);
  parts.name = key.substr(end + 1);
  if (const size_t slash = parts.name.find('/'); slash != kNone) {
    parts.space = parts.name.substr(0, slash);
    parts.name.remove_prefix(slash + 1);
  }
  return parts;
}

}  // namespace strata::readable
