#include "member/tls.h"

#include <algorithm>

namespace strata::member {

StatusOr<std::unique_ptr<rpc::TlsContext>> OpenTls(
    const PortTls& tls, const SharedTls& shared,
    const std::vector<ListenUrl>& urls, const std::string& directory, Env* env,
    int64_t wall_now, Logger* logger) {
  rpc::TlsOptions options = tls.options;
  if (std::ranges::none_of(urls, &ListenUrl::tls)) {
    return std::unique_ptr<rpc::TlsContext>();
  }
  std::vector<std::string> hosts;
  for (const ListenUrl& url : urls) {
    if (url.tls && !url.address.starts_with("unix:")) {
      hosts.push_back(HostOf(url.address));
    }
  }
  if (options.empty()) {
    RETURN_IF_ERROR(rpc::UseSelfSigned(env, directory, hosts,
                                       shared.self_signed_years, wall_now,
                                       logger, &options));
  } else if (tls.auto_tls) {
    logger->Warn("ignoring auto TLS since certificates are given");
  }
  return rpc::TlsContext::Make(options, env, logger);
}

}  // namespace strata::member
