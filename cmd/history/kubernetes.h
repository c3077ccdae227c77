#ifndef STRATA_CMD_HISTORY_KUBERNETES_H_
#define STRATA_CMD_HISTORY_KUBERNETES_H_

#include <string_view>

namespace strata::history {

// Whether an API server has stored it. Other programs keep manifests too, so
// one in JSON or CBOR counts only under `root`, or in the stored form: with a
// UID and a time, but without a resourceVersion.
inline bool IsKubernetesObject(std::string_view root, std::string_view key,
                               std::string_view value) {
  if (value.starts_with(std::string_view("k8s\0", 4)) ||
      value.starts_with("k8s:enc:"))
    return true;
  const auto has = [value](const char* word) {
    return value.find(word) != std::string_view::npos;
  };
  return has("apiVersion") && has("metadata") &&
         (key.starts_with(root) ||
          (has("uid") && has("creationTimestamp") && !has("resourceVersion")));
}

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_KUBERNETES_H_
