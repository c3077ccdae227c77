// A StatefulSet replaces one pod and waits until it is ready, which no member
// is without a quorum. So a corrected template never reaches the other pods.

#include <chrono>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/logger.h"
#include "base/strings.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"
#include "rpc/http/client.h"
#include "rpc/net/tls.h"

namespace strata::ctl {
namespace {

constexpr char kServiceAccount[] =
    "/var/run/secrets/kubernetes.io/serviceaccount";
constexpr uint64_t kMaxServiceAccountBytes = 64 << 10;

// Null if the object has nothing at this JSON pointer.
nlohmann::json FieldAt(const nlohmann::json& object, const char* path) {
  const nlohmann::json::json_pointer pointer(path);
  return object.contains(pointer) ? object[pointer] : nlohmann::json();
}

int64_t NumberAt(const nlohmann::json& object, const char* path) {
  const nlohmann::json field = FieldAt(object, path);
  return field.is_number_integer() ? field.get<int64_t>() : 0;
}

bool IsPodReady(const nlohmann::json& pod) {
  for (const nlohmann::json& condition : FieldAt(pod, "/status/conditions")) {
    if (FieldAt(condition, "/type") == "Ready")
      return FieldAt(condition, "/status") == "True";
  }
  return false;
}

// The API server and the namespace of the pod in which this process runs.
class PodApi {
 public:
  explicit PodApi(Env* env) : env_(env) {}

  Status Connect(std::string host, const std::string& port) {
    if (host.empty() || port.empty()) {
      return FailedPreconditionError(
          "KUBERNETES_SERVICE_HOST is not set, so this is not a pod; from "
          "outside, use `kubectl delete pod`");
    }
    if (host.find(':') != host.npos) host = "[" + host + "]";
    url_ = "https://" + host + ":" + port;
    ASSIGN_OR_RETURN(namespace_, Read("namespace"));
    rpc::TlsOptions options = {.client_only = true};
    options.trusted_ca_file = JoinPath(kServiceAccount, "ca.crt");
    ASSIGN_OR_RETURN(tls_,
                     rpc::TlsContext::Make(options, env_, Logger::Null()));
    client_ = rpc::HttpClient::New("kubernetes", tls_.get());
    return Status::Ok();
  }

  // Returns null if the object is missing.
  StatusOr<nlohmann::json> Send(const std::string& method,
                                const std::string& group,
                                const std::string& object,
                                const std::string& body = "") {
    ASSIGN_OR_RETURN(const std::string token, Read("token"));
    const auto response = rpc::FetchAndWait(
        client_.get(),
        {.url = url_,
         .method = method,
         .path = group + "/namespaces/" + namespace_ + "/" + object,
         .headers = {{"Authorization", Format("Bearer {}", token)},
                     {"Content-Type", "application/json"}},
         .body = body});
    RETURN_IF_ERROR(response.status().WithContext(url_));
    if (response->status == 404) return nlohmann::json();
    auto json = JsonFromText(response->body);
    if (response->status / 100 == 2 && json.is_object()) return json;
    return UnavailableError(Format("{} {}: {} returned {} {}", method, object,
                                   url_, response->status,
                                   Printable(response->body, 500)));
  }

 private:
  StatusOr<std::string> Read(const char* name) const {
    ASSIGN_OR_RETURN(const std::string text,
                     ReadFile(env_, JoinPath(kServiceAccount, name),
                              kMaxServiceAccountBytes));
    return Trimmed(text);
  }

  Env* const env_;
  std::string url_;
  std::string namespace_;
  std::unique_ptr<rpc::TlsContext> tls_;
  std::unique_ptr<rpc::HttpClient> client_;
};

// OK if the pod has the template `revision`, or its successor will.
Status ReplacePod(PodApi* api, const std::string& name,
                  const nlohmann::json& revision, std::ostream* out) {
  ASSIGN_OR_RETURN(const nlohmann::json pod,
                   api->Send("GET", "/api/v1", "pods/" + name));
  if (pod.is_null() || !FieldAt(pod, "/metadata/deletionTimestamp").is_null() ||
      FieldAt(pod, "/metadata/labels/controller-revision-hash") == revision) {
    return Status::Ok();
  }
  if (IsPodReady(pod))
    return UnavailableError(
        Format("{} is outdated, but ready; not deleting it", name));
  // Fails if the pod has become ready, or has been replaced.
  nlohmann::json options;
  options["preconditions"]["resourceVersion"] =
      FieldAt(pod, "/metadata/resourceVersion");
  RETURN_IF_ERROR(
      api->Send("DELETE", "/api/v1", "pods/" + name, DumpJson(options))
          .status());
  *out << "Deleted pod " << name << "\n" << std::flush;
  return Status::Ok();
}

Status ReplaceStalledPods(PodApi* api, const std::string& name,
                          std::ostream* out) {
  ASSIGN_OR_RETURN(const nlohmann::json set,
                   api->Send("GET", "/apis/apps/v1", "statefulsets/" + name));
  if (set.is_null())
    return NotFoundError(Format("there is no StatefulSet {}", name));
  if (NumberAt(set, "/status/observedGeneration") <
      NumberAt(set, "/metadata/generation")) {
    return UnavailableError(
        Format("the controller has not seen the change to {}", name));
  }
  const int64_t replicas = NumberAt(set, "/spec/replicas");
  if (NumberAt(set, "/status/readyReplicas") > replicas / 2) {
    *out << "Most pods are ready; the rolling update needs no help\n";
    return Status::Ok();
  }
  Status result;
  for (int64_t i = 0; i < replicas; ++i) {
    const Status status =
        ReplacePod(api, name + "-" + std::to_string(i),
                   FieldAt(set, "/status/updateRevision"), out);
    if (result.ok()) result = status;
  }
  return result;
}

line::Outcome RunFixRollout(Context& context, Duration wait) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "member fix-rollout needs the name of a StatefulSet");
  }
  PodApi api(context.env);
  RETURN_IF_ERROR(api.Connect(context.variables["KUBERNETES_SERVICE_HOST"],
                              context.variables["KUBERNETES_SERVICE_PORT"]));
  const Patience patience(wait);
  Status status;
  do {
    status = ReplaceStalledPods(&api, context.arguments[0], context.out);
  } while (!status.ok() && patience.Pause());
  return status;
}

}  // namespace

void AddMemberFixRollout(Command* member) {
  const auto wait = std::make_shared<Duration>(std::chrono::minutes(1));
  Command* const command =
      member->Add("fix-rollout <statefulset>",
                  "Replaces pods that block a Kubernetes rollout");
  command->flags.Add("wait", wait.get(), "How long to keep trying");
  command->notes =
      "Unless most pods are ready, deletes those that are not ready and have\n"
      "an outdated template. Their volumes stay. The Helm chart runs this in\n"
      "a pod that may get the StatefulSet, and get and delete its pods.";
  command->run = [wait](Context& context) {
    return RunFixRollout(context, *wait);
  };
}

}  // namespace strata::ctl
