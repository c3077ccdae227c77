#include "extras/kubernetes/admission.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "base/text.h"

namespace strata::kubernetes {
namespace {

// Stands for the group of an encrypted object whose key has none.
constexpr char kBuiltInGroup[] = "?";

// What a rule or a selector looks at.
struct Request {
  std::string operation = {};
  std::string group = {};
  std::string resource = {};  // such as "pods" or "pods/status"
  bool is_namespaced = false;
  // The object and its namespace, each in every version that counts. A null
  // version is unknown, and so matches each selector.
  std::vector<Tree> objects = {};
  std::vector<Tree> spaces = {};
};

bool Has(const Tree& list, const std::string& word) {
  return std::find(list.begin(), list.end(), word) != list.end();
}

bool Mentions(const Tree& tree, std::string_view word) {
  if (tree.is_string())
    return tree.get_ref<const std::string&>().find(word) != std::string::npos;
  return tree.is_structured() &&
         std::any_of(tree.begin(), tree.end(),
                     [word](const Tree& each) { return Mentions(each, word); });
}

bool MatchesLabels(const Tree& selector, const Tree& labels) {
  const Tree& wanted = MemberOf(selector, "matchLabels");
  for (const auto& label : wanted.items()) {
    if (MemberOf(labels, label.key()) != label.value()) return false;
  }
  const Tree& terms = MemberOf(selector, "matchExpressions");
  return std::all_of(terms.begin(), terms.end(), [&](const Tree& term) {
    const std::string key = TextOf(term, "key"), op = TextOf(term, "operator");
    bool holds = labels.contains(key);
    if (op == "In" || op == "NotIn")
      holds = holds && Has(MemberOf(term, "values"), TextOf(labels, key));
    return holds == (op == "In" || op == "Exists");
  });
}

bool MatchesAny(const Tree& selector, const std::vector<Tree>& objects) {
  return objects.empty() ||
         std::ranges::any_of(objects, [&](const Tree& object) {
           return object.is_null() ||
                  MatchesLabels(selector,
                                MemberOf(object, "metadata", "labels"));
         });
}

// "*" has no subresources. "pods/*" has them, and the Pods themselves too.
bool MatchesResource(const Tree& list, const std::string& resource) {
  const size_t slash = resource.find('/');
  const std::string sub =
      slash == std::string::npos ? "" : resource.substr(slash);
  return Has(list, resource) || Has(list, "*" + sub) || Has(list, "*/*") ||
         Has(list, resource.substr(0, slash) + "/*");
}

// The version does not matter: by default, a rule also gets the requests for
// the other versions of its kind.
bool MatchesRule(const Tree& rule, const Request& request) {
  const Tree& operations = MemberOf(rule, "operations");
  const Tree& groups = MemberOf(rule, "apiGroups");
  const auto is_group = [&request](const Tree& group) {
    if (group == "*" || group == request.group) return true;
    if (request.group != kBuiltInGroup || !group.is_string()) return false;
    const auto& name = group.get_ref<const std::string&>();
    return !name.contains('.') || name.ends_with(".k8s.io");
  };
  return (Has(operations, request.operation) || Has(operations, "*")) &&
         std::any_of(groups.begin(), groups.end(), is_group) &&
         MatchesResource(MemberOf(rule, "resources"), request.resource) &&
         TextOf(rule, "scope") !=
             (request.is_namespaced ? "Cluster" : "Namespaced");
}

// `filter` is a webhook, which without rules gets no request, or a policy's or
// binding's choice of resources, which without rules has all.
bool Matches(const Tree& filter, const Request& request) {
  const bool is_webhook = filter.contains("clientConfig");
  const Tree& rules = MemberOf(filter, is_webhook ? "rules" : "resourceRules");
  const bool has_rule =
      std::any_of(rules.begin(), rules.end(),
                  [&](const Tree& rule) { return MatchesRule(rule, request); });
  return (has_rule || (!is_webhook && rules.empty())) &&
         MatchesAny(MemberOf(filter, "namespaceSelector"), request.spaces) &&
         MatchesAny(MemberOf(filter, "objectSelector"), request.objects);
}

// Whether a rule that reads oldSelf is at a field that differs, or above one.
bool MeetsTransitionRule(const Tree& schema, const Tree& a, const Tree& b) {
  if (a == b || !schema.is_object()) return false;
  if (Mentions(MemberOf(schema, "x-kubernetes-validations"), "oldSelf"))
    return true;
  const Tree& properties = MemberOf(schema, "properties");
  for (const auto& field : properties.items()) {
    if (MeetsTransitionRule(field.value(), MemberOf(a, field.key()),
                            MemberOf(b, field.key())))
      return true;
  }
  return Mentions(MemberOf(schema, "allOf"), "oldSelf") ||
         Mentions(MemberOf(schema, "items"), "oldSelf") ||
         Mentions(MemberOf(schema, "additionalProperties"), "oldSelf");
}

// A definition is stored in a form that has a schema only once if all versions
// share it. Otherwise the schemas of all versions count, since a client may
// use any.
bool MeetsDefinition(const Tree& definition, const Tree& a, const Tree& b) {
  const auto meets = [&](const Tree& validation) {
    return MeetsTransitionRule(MemberOf(validation, "openAPIV3Schema"), a, b);
  };
  const Tree& versions = MemberOf(definition, "spec", "versions");
  return meets(MemberOf(definition, "spec", "validation")) ||
         std::any_of(versions.begin(), versions.end(), [&](const Tree& each) {
           return meets(MemberOf(each, "schema"));
         });
}

std::string RequestGroupOf(const Object& object) {
  if (object.is_readable()) return GroupOf(object.tree);
  return object.place.group.empty() && !object.is_plain_data()
             ? kBuiltInGroup
             : std::string(object.place.group);
}

std::string NameOf(const Tree& object) {
  return QuotedShort(TextOf(object, "metadata", "name"), 256);
}

}  // namespace

// Of the policies, only those count that compare an object with its previous
// version. The others have accepted the past version, or are newer than it.
Status Admission::AddPolicies(const std::string& root,
                              std::vector<Check>* checks) {
  ASSIGN_OR_RETURN(const auto policies,
                   facts_.List(root + "validatingadmissionpolicies/"));
  if (policies.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto bindings,
                   facts_.List(root + "validatingadmissionpolicybindings/"));
  for (const Tree& policy : policies) {
    if (!Mentions(MemberOf(policy, "spec"), "oldObject")) continue;
    for (const Tree& binding : bindings) {
      const Tree& spec = MemberOf(binding, "spec");
      if (TextOf(spec, "policyName") != TextOf(policy, "metadata", "name") ||
          !Has(MemberOf(spec, "validationActions"), "Deny"))
        continue;
      checks->push_back({Format("the admission policy {}", NameOf(policy)),
                         {MemberOf(policy, "spec", "matchConstraints"),
                          MemberOf(spec, "matchResources")}});
    }
  }
  return Status::Ok();
}

StatusOr<const std::vector<Admission::Check>*> Admission::ChecksOf(
    const std::string& root) {
  if (const auto known = checks_.find(root); known != checks_.end())
    return &known->second;
  std::vector<Check> checks;
  ASSIGN_OR_RETURN(const auto configurations,
                   facts_.List(root + "validatingwebhookconfigurations/"));
  for (const Tree& configuration : configurations) {
    for (const Tree& hook : MemberOf(configuration, "webhooks"))
      checks.push_back(
          {Format("the validating webhook {}", NameOf(configuration)),
           std::vector<Tree>(1, hook)});
  }
  RETURN_IF_ERROR(AddPolicies(root, &checks));
  return &(checks_[root] = std::move(checks));
}

StatusOr<std::string> Admission::FindCheck(const char* operation,
                                           const Object& now,
                                           const Tree& wanted) {
  const std::string name = readable::KubectlName(now.place);
  Request request = {.operation = operation,
                     .group = RequestGroupOf(now),
                     .resource = name.substr(0, name.find_first_of("./")),
                     .is_namespaced = !now.place.space.empty()};
  // The API server exempts the policies from all checks, and the webhooks from
  // webhooks, so that a bad one can always be removed.
  const bool is_admission = request.group == "admissionregistration.k8s.io";
  if (is_admission && !now.tree.contains("webhooks")) return std::string();
  ASSIGN_OR_RETURN(const auto* checks, ChecksOf(now.root));
  if (checks->empty()) return std::string();
  request.objects.push_back(now.tree);
  request.objects.push_back(wanted);
  if (now.place.Is("namespaces")) request.spaces = request.objects;
  if (request.is_namespaced) {
    ASSIGN_OR_RETURN(const auto* space, facts_.Find(now.NamespaceKey()));
    request.spaces.push_back(space->tree);
  }
  for (const Check& check : *checks) {
    if (std::ranges::all_of(check.filters, [&](const Tree& filter) {
          return Matches(filter, request) &&
                 !(is_admission && filter.contains("clientConfig"));
        }))
      return check.name;
  }
  return std::string();
}

StatusOr<std::string> Admission::WhyChecked(const Object& now,
                                            const Tree& wanted) {
  if (now.is_custom()) {
    ASSIGN_OR_RETURN(const auto* definition,
                     facts_.Find(Facts::DefinitionKey(now)));
    if (MeetsDefinition(definition->tree, now.tree, wanted))
      return std::string("its definition has a transition rule for this edit");
  }
  const StatusOr<std::string> check = FindCheck("UPDATE", now, wanted);
  if (check.status().code() == Code::kPermissionDenied)
    return std::string(
        "you may not read the webhooks that may check its edits");
  RETURN_IF_ERROR(check.status());
  return check->empty() ? "" : Format("{} checks its edits", *check);
}

StatusOr<std::string> Admission::WhyDeletionIsChecked(const Object& now) {
  ASSIGN_OR_RETURN(const std::string check, FindCheck("DELETE", now, now.tree));
  return check.empty() ? check : Format("{} checks its deletion", check);
}

// `service` is a webhook's reference to it.
StatusOr<bool> Admission::CanAnswer(const std::string& root,
                                    const Tree& service) {
  const std::string folder = TextOf(service, "namespace") + "/";
  const std::string name = TextOf(service, "name");
  ASSIGN_OR_RETURN(const auto* spec,
                   facts_.Find(root + "services/specs/" + folder + name));
  if (TextOf(spec->tree, "spec", "type") == "ExternalName") return true;
  if (!spec->exists) return false;
  ASSIGN_OR_RETURN(const auto slices,
                   facts_.List(root + "endpointslices/" + folder));
  for (const Tree& slice : slices) {
    if (TextOf(slice, "metadata", "labels", "kubernetes.io/service-name") !=
        name)
      continue;
    for (const Tree& endpoint : MemberOf(slice, "endpoints")) {
      if (MemberOf(endpoint, "conditions", "ready") != false) return true;
    }
  }
  return false;
}

StatusOr<std::string> Admission::WhyBlocksItself(const Object& object) {
  // The writes on the way from a Deployment to an address of its Service.
  constexpr std::tuple<const char*, const char*, const char*> kStart[] = {
      {"CREATE", "apps", "replicasets"},
      {"CREATE", "", "pods"},
      {"CREATE", "", "pods/binding"},
      {"UPDATE", "", "pods/status"},
      {"CREATE", "discovery.k8s.io", "endpointslices"}};
  if (object.is_custom()) return std::string();
  for (const Tree& hook : MemberOf(object.tree, "webhooks")) {
    const Tree& service = MemberOf(hook, "clientConfig", "service");
    if (service.is_null() || TextOf(hook, "failurePolicy") == "Ignore")
      continue;
    const std::string home = TextOf(service, "namespace");
    const std::string name = home + "/" + TextOf(service, "name");
    ASSIGN_OR_RETURN(const auto* space,
                     facts_.Find(object.root + "namespaces/" + home));
    ASSIGN_OR_RETURN(const auto* spec,
                     facts_.Find(object.root + "services/specs/" + name));
    Request request = {.is_namespaced = true};
    request.spaces.push_back(space->tree);
    // Its Pods have at least the labels that its Service selects.
    request.objects.emplace_back()["metadata"]["labels"] =
        MemberOf(spec->tree, "spec", "selector");
    const bool blocks = std::ranges::any_of(kStart, [&](const auto& write) {
      std::tie(request.operation, request.group, request.resource) = write;
      return Matches(hook, request);
    });
    if (!blocks) continue;
    ASSIGN_OR_RETURN(const bool answers, CanAnswer(object.root, service));
    if (!answers)
      return Format(
          "this webhook would block the Pods of its own Service {}; restore it "
          "once one of them is ready",
          QuotedShort(name, 256));
  }
  return std::string();
}

}  // namespace strata::kubernetes
