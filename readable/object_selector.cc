#include "readable/object_selector.h"

#include "base/strings.h"
#include "base/text.h"
#include "readable/object_key.h"

namespace strata::readable {
namespace {

struct CommonKind {
  std::string_view plural = {};
  std::string_view short_name = {};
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
    {"customresourcedefinitions", "crd", "apiextensions.k8s.io",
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

}  // namespace

StatusOr<ObjectSelector> ObjectSelector::Parse(const std::string& etcd_prefix,
                                               const std::string& space,
                                               std::string_view object) {
  constexpr size_t kNone = std::string_view::npos;
  if (space.empty() || space.find('/') != kNone)
    return InvalidArgumentError(Quoted(space) +
                                " is not a valid namespace name");
  const size_t slash = object.find('/');
  if (object.find_first_of("/.") == 0 || object.ends_with('/') ||
      slash != object.rfind('/')) {
    return InvalidArgumentError(Quoted(object) +
                                " does not name objects of a namespace; write "
                                "KIND or KIND/NAME, such as deployment/web");
  }
  ObjectSelector selector;
  selector.prefix_ = selector.root_ = RootOf(etcd_prefix);
  selector.space_ = space;
  if (object.empty()) return selector;
  const std::string kind = Lower(object.substr(0, slash));
  const size_t dot = kind.find('.');
  selector.kind_ = kind.substr(0, dot);
  if (dot != kNone) selector.group_ = kind.substr(dot + 1);
  if (slash != kNone) selector.name_ = object.substr(slash + 1);
  for (const CommonKind& common : kCommonKinds) {
    if (dot != kNone && selector.group_ != common.group) continue;
    if (selector.kind_ != common.short_name &&
        !NamesResource(selector.kind_, common.plural))
      continue;
    selector.prefix_.append(common.path.empty() ? common.plural : common.path)
        .append("/");
    if (!common.cluster_scoped) selector.prefix_.append(space).append("/");
    selector.prefix_ += selector.name_;
    selector.is_one_key_ = slash != kNone;
    break;
  }
  return selector;
}

bool ObjectSelector::Contains(std::string_view key) const {
  if (prefix_ != root_)
    return is_one_key_ ? key == prefix_ : key.starts_with(prefix_);
  const std::optional<ObjectKey> parts = ParseObjectKey(root_, key);
  if (!parts) return false;
  if (kind_.empty())
    return parts->space == space_ || key == root_ + "namespaces/" + space_;
  // The keys of built-in kinds leave out the group.
  const bool in_group = group_.empty() || parts->group == group_ ||
                        (parts->group.empty() &&
                         (group_ == "apps" || group_.ends_with(".k8s.io")));
  return in_group && NamesResource(kind_, parts->resource) &&
         (parts->space.empty() || parts->space == space_) &&
         (name_.empty() || parts->name == name_);
}

bool ObjectSelector::IsIncidentalEvent(std::string_view key) const {
  return kind_.empty() && key.starts_with(root_ + "events/");
}

}  // namespace strata::readable
