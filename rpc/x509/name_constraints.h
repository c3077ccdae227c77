#pragma once

#include <string>

#include "rpc/x509/openssl.h"

// Name constraints as Go applies them: to the DNS, IP, email and URI SANs only.
// OpenSSL's check also covers the subject, and matches URIs differently.
namespace strata::rpc::x509 {

// Whether `authority` constrains a kind of name other than those four.
bool HasUnsupportedConstraint(const X509* authority);

// Whether `certificate` has a SAN of one of those kinds.
bool HasSupportedName(const X509* certificate);

// Whether a SAN is well-formed. Other kinds are not examined.
bool IsValidName(const GENERAL_NAME* name);

// Whether there is at least one constraint, and all are well-formed.
bool AreValidConstraints(const NAME_CONSTRAINTS& constraints);

// Returns why `authority` may not vouch for the names of `certificate`, which
// is below it in a chain; empty if it may.
std::string ConstraintViolation(const X509* authority, const X509* certificate);

}  // namespace strata::rpc::x509
