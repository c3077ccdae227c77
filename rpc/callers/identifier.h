#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "node/auth/auth.h"
#include "node/limits/callers/account.h"
#include "node/limits/callers/ledger.h"

namespace strata::rpc {

struct Identity {
  std::shared_ptr<node::CallerAccount> account = nullptr;
  bool is_root = false;
  // The call has a token that this member does not know, perhaps not yet. It is
  // named as if it had none.
  bool provisional = false;
};

// Names a call's caller: its user, else its certificate's name, else its host.
// It only names; the handlers check the credentials themselves. Thread-safe.
//
// The tokens and the ledger each have one lock, so each thread's results are
// cached for a second, or until a user or a role changes.
class CallerIdentifier {
 public:
  // Both outlive this object.
  CallerIdentifier(const node::Auth* auth, node::CallerLedger* ledger);

  Identity Identify(const node::Credentials& credentials, Time now);

 private:
  struct Slot {
    Mutex mutex;
    std::string token GUARDED_BY(mutex);
    std::string certificate GUARDED_BY(mutex);
    std::string host GUARDED_BY(mutex);
    bool certificate_is_user GUARDED_BY(mutex) = false;
    uint64_t auth_changes GUARDED_BY(mutex) = 0;
    Time expires GUARDED_BY(mutex) = Time::min();
    Identity identity GUARDED_BY(mutex);
  };

  Identity LookUp(const node::Credentials& credentials,
                  std::string_view host) const;

  const node::Auth* const auth_;
  node::CallerLedger* const ledger_;
  std::vector<Slot> slots_;
};

}  // namespace strata::rpc
