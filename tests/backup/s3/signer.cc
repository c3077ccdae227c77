// Signs requests for signature_test.py, and sends none.
//
// signer CREDENTIALS_FILE reads one request per line: seconds since 1970,
// region, method, host, path, body, and the query's names and values, separated
// by commas and each in hexadecimal. For each it prints the target and the
// headers, separated by tabs. A PUT has a checksum and the KMS key alias/k.

#include <iostream>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/strings.h"
#include "extras/archive/store/s3/credential_source.h"
#include "extras/archive/store/s3/signature.h"
#include "extras/archive/store/s3/upload_headers.h"

int main(int argc, char** argv) {
  namespace s3 = strata::archive::s3;
  CHECK_EQ(argc, 2);
  const auto source = s3::CredentialSource::Open(
      argv[1], {}, "", strata::Env::Posix(), strata::Logger::Null());
  if (!source.ok()) {
    std::cerr << source.status().message() << "\n";
    return 1;
  }
  for (std::string line; std::getline(std::cin, line);) {
    std::vector<std::string> fields;
    for (const std::string& hex : strata::Split(line, ',')) {
      CHECK(strata::FromHex(hex, &fields.emplace_back()));
    }
    s3::UnsignedRequest request = {.method = fields.at(2),
                                   .host = fields.at(3),
                                   .path = fields.at(4),
                                   .body_sha256 = s3::Sha256Hex(fields.at(5))};
    if (request.method == "PUT") {
      request.headers =
          s3::EncryptionHeaders({.sse_kms_key_id = "alias/k"}).value();
      request.headers.insert(s3::ChecksumHeader(fields[5]));
    }
    for (size_t i = 6; i < fields.size(); i += 2) {
      request.query[fields[i]] = fields.at(i + 1);
    }
    const s3::SignedRequest result =
        s3::Sign(request, (*source)->Current(0, {}).value(), fields[1],
                 std::stoll(fields[0]) * 1'000'000'000);
    std::cout << result.target;
    for (const auto& [name, value] : result.headers) {
      std::cout << "\t" << name << ": " << value;
    }
    std::cout << "\n";
  }
  return 0;
}
