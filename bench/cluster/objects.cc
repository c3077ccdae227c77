#include "bench/cluster/objects.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"

namespace strata::bench {
namespace {

// Far more than a compression dictionary can hold.
constexpr size_t kDeployments = 1000;
constexpr size_t kLongestField = 64;

// The text of a pod, in which
//   |    begins a field, as protobuf's tag and length do;
//   $w   is a new word, and $x eight new hexadecimal digits;
//   $a   is the Deployment's name, $h its hash, and $u its UID;
//   $n   is the name of the current container or variable, and $d its digest;
//   #X   is the field X of kPodFields, which differs between the pods.
// clang-format off
constexpr std::string_view kMetadataText =
    "k8s|v1|Pod|$a-$h-#n|$a-$h-|$w-$w|#u|#t|app.kubernetes.io/component|$w"
    "|app.kubernetes.io/instance|$a-$w|app.kubernetes.io/name|$a"
    "|app.kubernetes.io/managed-by|Helm|app.kubernetes.io/version|$x"
    "|pod-template-hash|$h|topology.kubernetes.io/zone|#z|checksum/config|$d"
    "|cluster-autoscaler.kubernetes.io/safe-to-evict|true"
    "|prometheus.io/path|/metrics|prometheus.io/port|9102"
    "|prometheus.io/scrape|true|ReplicaSet|$a-$h|$u|apps/v1"
    "|kube-controller-manager|Update|v1|#t|FieldsV1|"
    R"({"f:metadata":{"f:annotations":{".":{},"f:checksum/config":{},)"
    R"("f:cluster-autoscaler.kubernetes.io/safe-to-evict":{},)"
    R"("f:prometheus.io/path":{},"f:prometheus.io/port":{},)"
    R"("f:prometheus.io/scrape":{}},"f:generateName":{},"f:labels":{".":{},)"
    R"("f:app.kubernetes.io/component":{},"f:app.kubernetes.io/instance":{},)"
    R"("f:app.kubernetes.io/managed-by":{},"f:app.kubernetes.io/name":{},)"
    R"("f:app.kubernetes.io/version":{},"f:pod-template-hash":{}},)"
    R"("f:ownerReferences":{".":{},"k:{\"uid\":\"$u\"}":{}}},)"
    R"("f:spec":{"f:containers":{)";
constexpr std::string_view kContainerFieldsText =
    R"("k:{\"name\":\"$n\"}":{".":{},"f:image":{},"f:imagePullPolicy":{},)"
    R"("f:name":{},"f:ports":{".":{},"k:{\"containerPort\":8080,)"
    R"(\"protocol\":\"TCP\"}":{".":{},"f:containerPort":{},"f:name":{},)"
    R"("f:protocol":{}}},"f:readinessProbe":{".":{},"f:failureThreshold":{},)"
    R"("f:httpGet":{".":{},"f:path":{},"f:port":{},"f:scheme":{}},)"
    R"("f:periodSeconds":{},"f:successThreshold":{},"f:timeoutSeconds":{}},)"
    R"("f:resources":{".":{},"f:limits":{".":{},"f:memory":{}},)"
    R"("f:requests":{".":{},"f:cpu":{},"f:memory":{}}},)"
    R"("f:terminationMessagePath":{},"f:terminationMessagePolicy":{},)"
    R"("f:volumeMounts":{".":{},"k:{\"mountPath\":\"/etc/$n\"}":{".":{},)"
    R"("f:mountPath":{},"f:name":{}}},"f:env":{".":{},)"
    R"("k:{\"name\":\"POD_NAME\"}":{".":{},"f:name":{},"f:valueFrom":{".":{},)"
    R"("f:fieldRef":{}}},"k:{\"name\":\"POD_IP\"}":{".":{},"f:name":{},)"
    R"("f:valueFrom":{".":{},"f:fieldRef":{}}},)";
constexpr std::string_view kVariableFieldsText =
    R"("k:{\"name\":\"$n\"}":{".":{},"f:name":{},"f:value":{}},)";
constexpr std::string_view kSpecFieldsText =
    R"(}}},"f:dnsPolicy":{},"f:enableServiceLinks":{},"f:restartPolicy":{},)"
    R"("f:schedulerName":{},"f:securityContext":{},"f:serviceAccountName":{},)"
    R"("f:terminationGracePeriodSeconds":{},"f:tolerations":{},)"
    R"("f:volumes":{".":{},"k:{\"name\":\"config\"}":{".":{},"f:configMap":)"
    R"({".":{},"f:defaultMode":{},"f:name":{}},"f:name":{}}}}})"
    "|kubelet|Update|v1|#T|FieldsV1|" R"({"f:status":{"f:conditions":{)";
constexpr std::string_view kConditionFieldsText =
    R"("k:{\"type\":\"$n\"}":{".":{},"f:lastProbeTime":{},)"
    R"("f:lastTransitionTime":{},"f:observedGeneration":{},"f:status":{},)"
    R"("f:type":{}},)";
constexpr std::string_view kVolumesText =
    R"(},"f:containerStatuses":{},"f:hostIP":{},"f:hostIPs":{},"f:phase":{},)"
    R"("f:podIP":{},"f:podIPs":{".":{},"k:{\"ip\":\"10.#i\"}":{".":{},)"
    R"("f:ip":{}}},"f:startTime":{}}})"
    "|status|config||$a|kube-api-access-#v|||token||kube-root-ca.crt|ca.crt"
    "|ca.crt||namespace|v1|metadata.namespace";
constexpr std::string_view kContainerText =
    "|$n|registry.example.com/$a/$n:$h|http|TCP|POD_NAME|||v1|metadata.name"
    "|POD_IP|||v1|status.podIP||memory|512Mi|cpu|250m|memory|256Mi|config"
    "|/etc/$n|kube-api-access-#v|/var/run/secrets/kubernetes.io/serviceaccount"
    "||/healthz|http|HTTP|/dev/termination-log|IfNotPresent|File";
constexpr std::array<std::string_view, 4> kVariableTexts = {
    "|$n|$w", "|$n|http://$w-$w.$w.svc.cluster.local:8080", "|$n|$x",
    "|$n|/var/lib/$w/$w"};
constexpr std::string_view kSchedulingText =
    "|Always|ClusterFirst|$a|$a|node-#h||||default-scheduler"
    "|node.kubernetes.io/not-ready|Exists||NoExecute"
    "|node.kubernetes.io/unreachable|Exists||NoExecute|PreemptLowerPriority"
    "|Running";
constexpr std::string_view kConditionText = "|$n|True||#T||";
constexpr std::string_view kContainerStatusText =
    "|$n||#T||#R|registry.example.com/$a/$n:$h"
    "|registry.example.com/$a/$n@sha256:$d|containerd://#c|config|/etc/$n"
    "|kube-api-access-#v|/var/run/secrets/kubernetes.io/serviceaccount"
    "|Disabled";
constexpr std::string_view kAddressesText =
    "|172.#h|10.#i|#t|Burstable|10.#i|172.#h|||||";
// clang-format on
constexpr std::array<std::string_view, 5> kConditions = {
    "PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady",
    "PodScheduled"};

struct PodField {
  char name;
  size_t digits;
  bool repeats;  // it is the same wherever it occurs in a pod
  bool changes;  // with each version
};
constexpr std::array<PodField, 10> kPodFields = {{
    {'n', 5, true, false},               // the end of the name
    {'u', 32, true, false},              // the UID
    {'t', 8, true, false},               // the time of creation
    {'z', 2, true, false},               // the zone
    {'i', 6, true, false},               // the address
    {'h', 6, true, false},               // the node
    {'v', 5, true, false},               // the token's volume
    {'c', kLongestField, false, false},  // a container's ID
    {'T', 8, true, true},                // the time of the last change
    {'R', 2, false, true},               // readiness and restarts
}};

// Writes `digits` rounded up to a multiple of eight, a word at a time.
void WriteHexDigits(uint64_t seed, size_t digits, char* out) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  for (size_t i = 0; i < digits; i += 8) {
    const uint64_t values = Scatter(seed + i) & 15 * kOnes;
    const uint64_t letters = (values + 6 * kOnes) >> 4 & kOnes;
    StoreLittle64(out + i, values + '0' * kOnes + letters * ('a' - '0' - 10));
  }
}

// What the pods of one Deployment share, with gaps for their own fields.
struct PodTemplate {
  struct Gap {
    size_t at;
    const PodField* field;
  };

  std::string text = {};
  std::vector<Gap> gaps = {};
};

class TemplateWriter {
 public:
  explicit TemplateWriter(uint64_t seed) : random_(seed) {
    deployment_ = NewWords("-");
    hash_ = NewDigits(10);
    uid_ = NewDigits(32);
    for (std::string& name : containers_) name = NewWord();
  }

  // Has as many environment variables as it takes to reach kPodBytes.
  PodTemplate Write() {
    Compose();
    // A variable has at least this many bytes.
    const size_t least = kVariableFieldsText.size() + 24;
    while (pod_.text.size() < kPodBytes) {
      const size_t missing = kPodBytes - pod_.text.size();
      for (size_t i = 0; i <= missing / (2 * least); ++i)
        variables_.push_back(NewWords("_"));
      Compose();
    }
    // The excess is cut from the start, so that the status stays whole.
    const size_t excess = pod_.text.size() - kPodBytes;
    pod_.text.erase(0, excess);
    std::erase_if(pod_.gaps, [&](const auto& gap) { return gap.at < excess; });
    for (PodTemplate::Gap& gap : pod_.gaps) gap.at -= excess;
    return std::move(pod_);
  }

 private:
  void Compose() {
    pod_ = {};
    length_at_ = 0;
    Add(kMetadataText);
    for (const std::string& name : containers_) Add(kContainerFieldsText, name);
    for (const std::string& name : variables_) Add(kVariableFieldsText, name);
    Add(kSpecFieldsText);
    for (const auto name : kConditions) Add(kConditionFieldsText, name);
    Add(kVolumesText);
    for (const std::string& name : containers_) Add(kContainerText, name);
    for (const std::string& name : variables_)
      Add(kVariableTexts[random_.Below(kVariableTexts.size())], name);
    Add(kSchedulingText);
    for (const auto name : kConditions) Add(kConditionText, name);
    for (const std::string& name : containers_) Add(kContainerStatusText, name);
    Add(kAddressesText);
  }

  void Add(std::string_view text, std::string_view name = {}) {
    std::string& out = pod_.text;
    for (size_t i = 0; i < text.size(); ++i) {
      if (text[i] == '|') {
        if (length_at_ != 0)
          out[length_at_] = static_cast<char>(out.size() - length_at_ - 1);
        out.append(2, '\x12');
        length_at_ = out.size() - 1;
      } else if (text[i] == '$') {
        out += text[++i] == 'n' ? std::string(name) : Expand(text[i]);
      } else if (text[i] == '#') {
        const PodField& field =
            *std::ranges::find(kPodFields, text[++i], &PodField::name);
        pod_.gaps.push_back({out.size(), &field});
        out.append(field.digits, '0');
      } else {
        out += text[i];
      }
    }
  }

  std::string Expand(char letter) {
    if (letter == 'a') return deployment_;
    if (letter == 'h') return hash_;
    if (letter == 'u') return uid_;
    if (letter == 'w') return NewWord();
    return NewDigits(letter == 'd' ? kLongestField : 8);
  }

  std::string NewWord() {
    std::string word;
    for (uint64_t left = random_.Between(2, 4); left > 0; --left) {
      word += "bcdfglmnprstv"[random_.Below(13)];
      word += "aeiou"[random_.Below(5)];
    }
    return word;
  }

  std::string NewWords(std::string_view separator) {
    std::string words = NewWord();
    return words.append(separator).append(NewWord());
  }

  std::string NewDigits(size_t count) {
    std::array<char, kLongestField> digits;
    WriteHexDigits(random_.Next(), count, digits.data());
    return {digits.data(), count};
  }

  Random random_;
  std::string deployment_, hash_, uid_;
  std::array<std::string, 3> containers_;
  std::vector<std::string> variables_;
  PodTemplate pod_;
  size_t length_at_ = 0;  // of the field that is being written
};

const std::vector<PodTemplate>& PodTemplates() {
  static const std::vector<PodTemplate> templates = [] {
    std::vector<PodTemplate> all;
    while (all.size() < kDeployments)
      all.push_back(TemplateWriter(all.size()).Write());
    return all;
  }();
  return templates;
}

}  // namespace

void ForEachPodPiece(uint64_t identity, uint64_t version, size_t bytes,
                     const std::function<void(std::string_view)>& each) {
  const uint64_t pod_seed = Scatter(identity);
  const uint64_t version_seed = Scatter(pod_seed + Scatter(version));
  const PodTemplate& pod = PodTemplates()[pod_seed % kDeployments];
  const std::string_view text = std::string_view(pod.text).substr(0, bytes);
  size_t done = 0;
  for (const auto& [at, field] : pod.gaps) {
    if (at + field->digits > text.size()) break;
    std::array<char, kLongestField> digits;
    const uint64_t which =
        field->repeats ? static_cast<uint64_t>(field->name) : at << 8;
    WriteHexDigits(Scatter((field->changes ? version_seed : pod_seed) + which),
                   field->digits, digits.data());
    each(text.substr(done, at - done));
    each({digits.data(), field->digits});
    done = at + field->digits;
  }
  each(text.substr(done));
}

}  // namespace strata::bench
