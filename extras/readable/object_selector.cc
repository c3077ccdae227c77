#include "extras/readable/object_selector.h"

#include <algorithm>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "extras/readable/object_key.h"

namespace strata::readable {
namespace {

struct CommonKind {
  std::string_view plural = {};
  std::string_view short_names = {};  // separated by commas
  std::string_view group = {};
  std::string_view path = {};  // in keys, unless that is the plural
  bool cluster_scoped = false;
};

constexpr bool kClusterScoped = true;
constexpr CommonKind kCommonKinds[] = {
    {"configmaps", "cm"},
    {"cronjobs", "cj", "batch"},
    {"daemonsets", "ds", "apps"},
    {"deployments", "deploy", "apps"},
    {"endpoints", "ep", "", "services/endpoints"},
    {"events", "ev", "events.k8s.io"},
    {"horizontalpodautoscalers", "hpa", "autoscaling"},
    {"ingresses", "ing", "networking.k8s.io", "ingress"},
    {"jobs", "", "batch"},
    {"leases", "", "coordination.k8s.io"},
    {"limitranges", "limits"},
    {"networkpolicies", "netpol", "networking.k8s.io"},
    {"persistentvolumeclaims", "pvc"},
    {"poddisruptionbudgets", "pdb", "policy"},
    {"pods", "po"},
    {"replicasets", "rs", "apps"},
    {"replicationcontrollers", "rc", "", "controllers"},
    {"resourcequotas", "quota"},
    {"secrets"},
    {"serviceaccounts", "sa"},
    {"services", "svc", "", "services/specs"},
    {"statefulsets", "sts", "apps"},
    {"apiservices", "", "apiregistration.k8s.io",
     "apiregistration.k8s.io/apiservices", kClusterScoped},
    {"clusterrolebindings", "", "rbac.authorization.k8s.io", "",
     kClusterScoped},
    {"clusterroles", "", "rbac.authorization.k8s.io", "", kClusterScoped},
    {"csidrivers", "", "storage.k8s.io", "", kClusterScoped},
    {"ingressclasses", "", "networking.k8s.io", "", kClusterScoped},
    {"mutatingwebhookconfigurations", "", "admissionregistration.k8s.io", "",
     kClusterScoped},
    {"priorityclasses", "pc", "scheduling.k8s.io", "", kClusterScoped},
    {"validatingwebhookconfigurations", "", "admissionregistration.k8s.io", "",
     kClusterScoped},
    {"customresourcedefinitions", "crd,crds", "apiextensions.k8s.io",
     "apiextensions.k8s.io/customresourcedefinitions", kClusterScoped},
    {"namespaces", "ns", "", "", kClusterScoped},
    {"nodes", "no", "", "minions", kClusterScoped},
    {"persistentvolumes", "pv", "", "", kClusterScoped},
    {"storageclasses", "sc", "storage.k8s.io", "", kClusterScoped},
};

bool NamesResource(const std::string& kind, std::string_view plural) {
  return plural == kind || plural == kind + "s" || plural == kind + "es" ||
         (kind.ends_with('y') &&
          plural == kind.substr(0, kind.size() - 1).append("ies"));
}

// "apps" for "v1.apps", and "" for "v1.". All versions of a kind have the same
// keys. A group's own name may also begin like a version, so callers try both.
std::string_view WithoutVersion(std::string_view group) {
  const size_t dot = group.find('.');
  const bool has_version = dot != std::string_view::npos && group[0] == 'v' &&
                           group[1] >= '1' && group[1] <= '9';
  return has_version ? group.substr(dot + 1) : group;
}

}  // namespace

StatusOr<ObjectSelector> ObjectSelector::Parse(
    const std::string& etcd_prefix, const std::optional<std::string>& space,
    std::string_view object) {
  constexpr size_t kNone = std::string_view::npos;
  if (space && (space->empty() || space->find('/') != kNone))
    return InvalidArgumentError(
        Format("{} is not a valid namespace name", Quoted(*space)));
  const size_t slash = object.find('/');
  if (object.find_first_of("/.") == 0 || object.ends_with('/') ||
      slash != object.rfind('/')) {
    return InvalidArgumentError(
        Format("{} does not name objects; write KIND, KIND NAME or KIND/NAME, "
               "such as deployment/web",
               Quoted(object)));
  }
  ObjectSelector selector;
  selector.prefix_ = selector.root_ = RootOf(etcd_prefix);
  selector.space_ = space.value_or("");
  if (object.empty()) return selector;
  const std::string kind = Lower(object.substr(0, slash));
  const size_t dot = kind.find('.');
  selector.kind_ = kind.substr(0, dot);
  if (dot != kNone) selector.group_ = kind.substr(dot + 1);
  if (slash != kNone) selector.name_ = object.substr(slash + 1);
  for (const CommonKind& common : kCommonKinds) {
    if (dot != kNone && WithoutVersion(selector.group_) != common.group)
      continue;
    if (std::ranges::count(Split(common.short_names, ','), selector.kind_) ==
            0 &&
        !NamesResource(selector.kind_, common.plural))
      continue;
    selector.prefix_.append(common.path.empty() ? common.plural : common.path)
        .append("/");
    if (!common.cluster_scoped && space) {
      selector.prefix_.append(*space).append("/");
    } else if (!common.cluster_scoped && slash != kNone) {
      return InvalidArgumentError(
          Format("{} is in a namespace; pass --namespace", Quoted(object)));
    }
    selector.prefix_ += selector.name_;
    selector.is_one_key_ = slash != kNone;
    break;
  }
  return selector;
}

std::string_view ObjectSelector::component() const {
  if (prefix_ != root_) return {};
  return has_kind() ? name_ : space_;
}

std::vector<std::string> ObjectSelector::skip_prefixes() const {
  std::vector<std::string> skipped;
  if (prefix_ != root_) return skipped;
  const auto add = [&](const char* kind) {
    const std::string prefix = root_ + kind;
    if (KeysOfKind(*ParseObjectKey(root_, prefix)).empty())
      skipped.emplace_back(kind);
  };
  std::ranges::for_each(kChurnKinds, add);
  std::ranges::for_each(kTransientKinds, add);
  return skipped;
}

std::vector<std::string> ObjectSelector::KeysOfKind(
    const ObjectKey& kind) const {
  const std::string all(kind.kind_prefix);
  if (prefix_ != root_)
    return prefix_.starts_with(all) ? std::vector{prefix_}
                                    : std::vector<std::string>();
  if (has_kind() && !MatchesKind(kind)) return {};
  if (space_.empty() || (has_kind() && !has_name())) return {all + name_};
  if (has_name()) return {all + name_, all + space_ + "/" + name_};
  if (kind.Is("namespaces")) return {all + space_};
  if (kind.IsAny(kServerLeaseKinds) ||
      kind.Is("minions", "csinodes", "volumeattachments"))
    return {};
  return {all + space_ + "/"};
}

// The keys of built-in kinds leave out the group.
bool ObjectSelector::MatchesKind(const ObjectKey& key) const {
  const std::string_view group = WithoutVersion(group_);
  const bool in_group =
      group_.empty() || key.group == group_ || key.group == group ||
      (key.group.empty() && (group == "apps" || group.ends_with(".k8s.io")));
  return in_group && NamesResource(kind_, key.resource);
}

bool ObjectSelector::Contains(std::string_view key) const {
  if (prefix_ != root_)
    return is_one_key_ ? key == prefix_ : key.starts_with(prefix_);
  const std::optional<ObjectKey> parts = ParseObjectKey(root_, key);
  if (!parts) return false;
  if (space_.empty() && !has_name()) return !has_kind() || MatchesKind(*parts);
  if (!has_kind())
    return parts->space == space_ || key == root_ + "namespaces/" + space_;
  return MatchesKind(*parts) &&
         (parts->space.empty() || parts->space == space_) &&
         (name_.empty() || parts->name == name_);
}

bool ObjectSelector::IsIncidentalEvent(std::string_view key) const {
  return kind_.empty() && key.starts_with(root_ + "events/");
}

std::string KubectlName(const ObjectKey& key) {
  std::string name(key.resource);
  for (const CommonKind& common : kCommonKinds) {
    if (key.group.empty() && common.path == key.resource) name = common.plural;
  }
  if (!key.group.empty()) name.append(".").append(key.group);
  return name.append("/").append(key.name);
}

}  // namespace strata::readable
