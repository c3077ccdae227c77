#ifndef STRATA_INCLUDE_STRATA_ARCHIVE_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_ARCHIVE_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "strata/status.h"
#include "strata/types.h"

namespace strata {

// The S3 client. It is a library of its own (//:strata_s3), because the
// embedded store links no networking.
struct S3Driver;
const S3Driver* GetS3Driver();

// How to reach the server of an s3:// URL. EC2's instance metadata service is
// never queried.
struct S3Options {
  enum class Addressing : uint8_t {
    kAuto,  // kPath with a custom endpoint or a dot in the bucket, else kHost
    kPath,  // https://endpoint/bucket/key
    kHost   // https://bucket.endpoint/key
  };

  // Such as "https://minio.example:9000". Empty: $AWS_ENDPOINT_URL_S3, then
  // $AWS_ENDPOINT_URL, then AWS's endpoint for the region.
  std::string endpoint = {};
  // Empty: $AWS_REGION, then $AWS_DEFAULT_REGION, then "us-east-1".
  std::string region = {};
  Addressing addressing = Addressing::kAuto;
  // The certificate authorities to trust. Empty: $AWS_CA_BUNDLE, then the
  // system's.
  std::string ca_file = {};
  // A file in the format of ~/.aws/credentials, which is reread when it
  // changes. Empty: $AWS_ACCESS_KEY_ID, $AWS_SECRET_ACCESS_KEY and
  // $AWS_SESSION_TOKEN, then $AWS_SHARED_CREDENTIALS_FILE, then a web identity
  // or container credentials, as the variables describe them (docs/backup.md).
  std::string credentials_file = {};
  // Db::Open requires GetS3Driver() here. A Member has it already.
  const S3Driver* driver = nullptr;
  // The server-side encryption that uploads request: "AES256", "aws:kms" or
  // "aws:kms:dsse". Empty: "aws:kms" with a key, else the bucket's default.
  std::string sse = {};
  // The ID, ARN or alias of the KMS key. Empty: the server chooses.
  std::string sse_kms_key_id = {};
};

// Continuous backup: see docs/backup.md. Writes never wait for the archive.
struct ArchiveOptions {
  // "file:///directory" or "s3://bucket/prefix". Empty: nothing is archived.
  std::string url = {};
  S3Options s3 = {};
  // If set, objects are encrypted with the first key in this file. The other
  // keys only decrypt.
  std::string key_file = {};
  // How often new changes are uploaded; from 10 ms to one hour.
  Duration interval = std::chrono::seconds(1);
  // A new base (a full snapshot) is taken when the changes since the last one
  // have outgrown it, or after this time if there are any.
  Duration base_interval = std::chrono::hours(24);
  // Every point within this time stays restorable. Older bases are deleted
  // with their changes. Zero: nothing is deleted.
  Duration retention = std::chrono::hours(7 * 24);
  // The most memory used for changes that are not yet archived. Beyond it they
  // are dropped, and the archive has a gap until the next base.
  uint64_t max_backlog_bytes = 128 << 20;
};

// The state of a store's archive. On a Member it may be a few intervals old.
struct ArchiveStatus {
  Revision revision{};  // the newest that can be restored; 0: none is known
  // The age of the oldest change that cannot be restored yet; 0 if there is
  // none.
  Duration lag{};
  uint64_t backlog_bytes = 0;
  uint64_t gaps = 0;  // recorded since the store was opened
  Status error = {};  // why archiving fails now; OK if it does not
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_ARCHIVE_OPTIONS_H_
