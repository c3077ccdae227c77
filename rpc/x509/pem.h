#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "rpc/x509/openssl.h"

// Reads PEM files as Go's encoding/pem does: text around the blocks, blank
// lines, any line length and CRLF are fine, and damaged blocks are skipped.
// Unlike Go, it also reads a block after a byte order mark or directly after
// another's END line. Errors name the file and the cause, after Go's text.
namespace strata::rpc::x509 {

// A file's path, for messages, and its content. Both are borrowed.
struct PemFile {
  const std::string& path;
  std::string_view content;
};

struct Certificates {
  std::vector<OwnedX509> all = {};  // in the file's order; at least one
  std::string warning = {};         // about a skipped block; empty: none
};

StatusOr<Certificates> ReadCertificates(const PemFile& file);

struct KeyPair {
  Certificates chain = {};  // the first is for the key
  OwnedKey key = {};
};

StatusOr<KeyPair> ReadKeyPair(const PemFile& certificate, const PemFile& key);

// Reads a certificate revocation list, which may also be in DER.
StatusOr<OwnedCrl> ReadCrl(const PemFile& file);

}  // namespace strata::rpc::x509
