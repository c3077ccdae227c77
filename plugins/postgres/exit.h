#pragma once

#include <memory>

#include "plugins/postgres/system.h"

// exit() frees OpenSSL's state while other threads still run, and one that is
// then in libpq crashes. So the plug-ins disconnect before that.
namespace strata::postgres {

class Disconnectable {
 public:
  virtual ~Disconnectable() = default;

  // Ends the calls in progress and closes the connections permanently. Gives up
  // at `deadline`.
  virtual void Disconnect(Deadline deadline) = 0;
};

// Disconnects `plugin` when the program exits, or now if it is exiting.
void DisconnectAtExit(const std::shared_ptr<Disconnectable>& plugin);

}  // namespace strata::postgres
