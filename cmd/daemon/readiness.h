#ifndef STRATA_CMD_DAEMON_READINESS_H_
#define STRATA_CMD_DAEMON_READINESS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "server/node/node.h"

namespace strata::daemon {

// Waits until a member that listens can serve all calls: it knows a leader, and
// the cluster knows where clients find it.
class Readiness {
 public:
  // `ready` is called once, on `loop`. `node`, `loop` and whatever `ready` uses
  // must outlive this object.
  Readiness(const server::Node* node, std::vector<std::string> client_urls,
            Loop* loop, std::function<void()> ready);
  // `ready` is not called after this returns. Must not run on the loop.
  ~Readiness();

 private:
  struct State;

  const std::shared_ptr<State> state_;
};

// Tells systemd that a unit of Type=notify has started. `socket` is the value
// of NOTIFY_SOCKET; does nothing if it is empty.
Status NotifyReady(const std::string& socket);

}  // namespace strata::daemon

#endif  // STRATA_CMD_DAEMON_READINESS_H_
