#include "cmd/common/archive_flags.h"

#include <string>

namespace strata::line {
namespace {

StatusOr<S3Options::Addressing> ParseAddressing(const std::string& text) {
  if (text == "auto" || text.empty()) return S3Options::Addressing::kAuto;
  if (text == "path") return S3Options::Addressing::kPath;
  if (text == "host") return S3Options::Addressing::kHost;
  return InvalidArgumentError("must be auto, path or host");
}

}  // namespace

void AddArchiveAccessFlags(ArchiveOptions* options, Flags* flags) {
  flags->Add("archive-key-file", &options->key_file,
             "File with the archive's AES-256 keys, one per line; the first "
             "encrypts, and all decrypt");
  flags->Add("archive-s3-endpoint", &options->s3.endpoint,
             "URL of the S3 server (default: $AWS_ENDPOINT_URL_S3, "
             "$AWS_ENDPOINT_URL, or AWS's)");
  flags->Add("archive-s3-region", &options->s3.region,
             "The bucket's region (default: $AWS_REGION, $AWS_DEFAULT_REGION, "
             "or us-east-1)");
  flags
      ->AddCustom("archive-s3-addressing", "auto",
                  "Where a request names the bucket: auto, path or host",
                  Store(&options->s3.addressing, ParseAddressing))
      ->words = {"auto", "path", "host"};
  flags->Add("archive-s3-ca-file", &options->s3.ca_file,
             "CA certificates for the S3 server (default: $AWS_CA_BUNDLE, or "
             "the system's)");
  flags->Add("archive-s3-credentials-file", &options->s3.credentials_file,
             "File like ~/.aws/credentials, reread when it changes (default: "
             "$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, a web identity, "
             "or container credentials)");
  flags->Add("archive-s3-sse", &options->s3.sse,
             {"AES256", "aws:kms", "aws:kms:dsse"},
             "Server-side encryption of uploads: AES256, aws:kms or "
             "aws:kms:dsse (default: the bucket's)");
  flags->Add(
      "archive-s3-sse-kms-key-id", &options->s3.sse_kms_key_id,
      "ID, ARN or alias of the KMS key that encrypts uploads; implies aws:kms");
}

}  // namespace strata::line
