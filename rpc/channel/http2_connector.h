#pragma once

#include <memory>

#include "base/status.h"
#include "rpc/channel/connection.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"
#include "strata/client_options.h"

namespace strata::client {

// The same settings, as TlsContext takes them.
rpc::TlsOptions ToTlsOptions(const ClientTlsOptions& options);

// Returns a connector that uses sockets on `thread`. InvalidArgument for
// unusable TLS files.
StatusOr<std::unique_ptr<Connector>> NewHttp2Connector(
    rpc::IoThread* thread, const ClientOptions& options);

}  // namespace strata::client
