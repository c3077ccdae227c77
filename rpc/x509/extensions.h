#pragma once

#include "base/status.h"
#include "rpc/x509/openssl.h"

namespace strata::rpc::x509 {

// Fails if an extension is repeated, invalid, or critical and not supported.
// OpenSSL decodes many invalid values, which would then restrict nothing.
Status CheckExtensions(const X509* certificate);

}  // namespace strata::rpc::x509
