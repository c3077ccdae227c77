#ifndef STRATA_RPC_CLIENT_HTTP2_CONNECTOR_H_
#define STRATA_RPC_CLIENT_HTTP2_CONNECTOR_H_

#include <memory>

#include "base/status.h"
#include "rpc/client/connection.h"
#include "rpc/client/options.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"

namespace strata::client {

// The same settings, as TlsContext takes them.
TlsOptions ToTlsOptions(const ClientTlsOptions& options);

// Connects over sockets, on the thread. InvalidArgument for TLS files that are
// of no use.
StatusOr<std::unique_ptr<Connector>> NewHttp2Connector(
    IoThread* thread, const ClientOptions& options);

}  // namespace strata::client

#endif  // STRATA_RPC_CLIENT_HTTP2_CONNECTOR_H_
