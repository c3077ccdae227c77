#include "cmd/ctl/tools/http_get.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/format.h"
#include "rpc/channel/http2_connector.h"
#include "rpc/http/client.h"
#include "rpc/net/endpoint.h"
#include "rpc/net/tls.h"

namespace strata::ctl {

StatusOr<std::string> HttpGet(const ClientOptions& client,
                              const std::string& endpoint,
                              const std::string& path) {
  ASSIGN_OR_RETURN(const rpc::Endpoint parsed,
                   rpc::ParseEndpoint(endpoint, !client.tls.empty()));
  std::unique_ptr<rpc::TlsContext> tls;
  if (parsed.tls) {
    const rpc::TlsOptions options = client::ToTlsOptions(client.tls);
    ASSIGN_OR_RETURN(tls,
                     rpc::TlsContext::Make(options, client.env, client.logger));
  }
  const Duration connect_timeout = client.connect_timeout > Duration::zero()
                                       ? client.connect_timeout
                                       : Duration::max();
  auto response =
      rpc::FetchAndWait(rpc::HttpClient::New("http", tls.get()).get(),
                        {.url = parsed.Url(),
                         .path = path,
                         .connect_timeout = connect_timeout,
                         .max_response_bytes = 64 << 20});
  if (response.ok() && response->status == 200) {
    return std::move(response->body);
  }
  return UnavailableError(
      Format("{}{}: {}", endpoint, path,
             response.ok() ? Format("HTTP status {}", response->status)
                           : response.status().message()));
}

double SumOfMetric(const std::string& text, const std::string& name) {
  double sum = 0;
  size_t at = 0;
  while (at < text.size()) {
    const size_t end = std::min(text.find('\n', at), text.size());
    const std::string line = text.substr(at, end - at);
    at = end + 1;
    if (!line.starts_with(name) || line.size() == name.size()) continue;
    const char next = line[name.size()];
    if (next != ' ' && next != '{') continue;
    sum += std::strtod(line.c_str() + line.rfind(' '), nullptr);
  }
  return sum;
}

}  // namespace strata::ctl
