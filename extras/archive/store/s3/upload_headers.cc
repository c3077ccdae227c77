#include "extras/archive/store/s3/upload_headers.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/md5.h>

#include <string>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::archive::s3 {

StatusOr<Headers> EncryptionHeaders(const S3Options& options) {
  const std::string key = Trimmed(options.sse_kms_key_id);
  std::string kind = Lower(Trimmed(options.sse));
  if (kind == "aes256") kind = "AES256";
  if (kind.empty() && key.empty()) return Headers();
  if (kind.empty()) kind = "aws:kms";
  if (kind != "AES256" && kind != "aws:kms" && kind != "aws:kms:dsse") {
    return InvalidArgumentError(
        Format("invalid S3 server-side encryption {}: expected AES256, aws:kms "
               "or aws:kms:dsse",
               QuotedShort(Trimmed(options.sse))));
  }
  Headers headers = {{"x-amz-server-side-encryption", kind}};
  if (key.empty()) return headers;
  if (kind == "AES256") {
    return InvalidArgumentError(
        "a KMS key needs the S3 server-side encryption aws:kms or "
        "aws:kms:dsse, not AES256");
  }
  if (!IsVisibleAscii(key)) {
    return InvalidArgumentError(
        Format("invalid KMS key {}: expected an ID, an ARN or alias/NAME",
               QuotedShort(key, 200)));
  }
  headers["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  return headers;
}

// Every S3 server knows Content-MD5, but OpenSSL has no MD5 in FIPS mode.
Headers::value_type ChecksumHeader(std::string_view body) {
  std::string md5(MD5_DIGEST_LENGTH, '\0');
  if (EVP_Digest(body.data(), body.size(),
                 reinterpret_cast<unsigned char*>(md5.data()), nullptr,
                 EVP_md5(), nullptr) == 1) {
    return {"content-md5", EncodeBase64(md5)};
  }
  ERR_clear_error();
  std::string sha256;
  CHECK(FromHex(Sha256Hex(body), &sha256));
  return {"x-amz-checksum-sha256", EncodeBase64(sha256)};
}

}  // namespace strata::archive::s3
