#pragma once

#include <memory>
#include <set>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "rpc/net/tls.h"
#include "rpc/x509/identity.h"

namespace strata::rpc {

// Logs a warning once a day for each certificate in use, our own or a trusted
// CA, that expires within three weeks, and again as soon as it has expired.
// Checks at construction, and notices replaced files within seconds.
// Thread-safe.
class CertificateMonitor {
 public:
  // `contexts` are borrowed; null ones are ignored. Their files are read on
  // `loop`.
  CertificateMonitor(Loop* loop, std::vector<TlsContext*> contexts,
                     Logger* logger);
  // The contexts and the logger are not used after this returns.
  ~CertificateMonitor();

  // Of the certificates that a new connection would use. Reads the files.
  std::set<x509::Expiry> Expiries() const;

 private:
  struct State;

  // Shared with the timer, which may outlive this object.
  const std::shared_ptr<State> state_;
};

}  // namespace strata::rpc
