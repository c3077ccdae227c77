#ifndef STRATA_RPC_NET_DIALER_H_
#define STRATA_RPC_NET_DIALER_H_

#include <functional>
#include <memory>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/endpoint.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"

namespace strata {

struct DialOptions {
  Duration timeout{};  // for all of it
  // Data that the other end does not acknowledge for so long ends the
  // connection; 0: as the system has it.
  Duration user_timeout{};
};

// One attempt to connect: the name is looked up, its addresses are tried in
// turn, TLS is agreed on. Bound to the thread. Destroyed, it ends without a
// word.
class Dialer {
 public:
  using Done = std::function<void(StatusOr<std::unique_ptr<ByteStream>>)>;

  // `tls` may be null where the endpoint has none. `done` is called once, never
  // at once.
  static std::unique_ptr<Dialer> Start(IoThread* thread,
                                       const Endpoint& endpoint,
                                       TlsContext* tls,
                                       const DialOptions& options, Done done);
  virtual ~Dialer() = default;
};

}  // namespace strata

#endif  // STRATA_RPC_NET_DIALER_H_
