#ifndef STRATA_CMD_PROXY_CLUSTER_HISTORY_METHODS_H_
#define STRATA_CMD_PROXY_CLUSTER_HISTORY_METHODS_H_

#include <span>
#include <string>
#include <string_view>

// Strata's own methods that the proxy forwards: those that read the past, and
// the writes with a TTL, which an undo needs to restore a deadline.
namespace strata::proxy {

struct HistoryMethod {
  // As in KeyPrefix. Both return false if the message is malformed.
  bool AddPrefix(const std::string& prefix, std::string* request) const;
  bool RemovePrefix(const std::string& prefix, std::string* response) const;

  enum class Response { kNoKeys, kEvents, kRange, kDiff, kGaps };
  std::string_view path;
  Response response_type;
};

std::span<const HistoryMethod> HistoryMethods();
// Null for any other method.
const HistoryMethod* FindHistoryMethod(std::string_view path);
// For a write with a TTL, etcd's method with the same messages. Otherwise
// `path`.
std::string_view WithoutTtl(std::string_view path);

}  // namespace strata::proxy

#endif  // STRATA_CMD_PROXY_CLUSTER_HISTORY_METHODS_H_
