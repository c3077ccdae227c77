#include "extras/archive/store/s3/responses.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "extras/archive/store/s3/xml.h"
#include "rpc/http/text.h"

namespace strata::archive::s3 {
namespace {

constexpr std::string_view kColdCode = "InvalidObjectState";

Status InvalidListing(const std::string& why) {
  return UnavailableError(Format(
      "the server's listing {}; check that the endpoint is an S3 server", why));
}

bool IsOneOf(std::string_view code,
             std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

// The bucket's region, if the response blames that of the request.
std::string ExpectedRegion(const rpc::HttpResponse& response,
                           const std::string& code) {
  if (response.status / 100 != 3 &&
      !IsOneOf(code, {"AuthorizationHeaderMalformed", "InvalidRegion",
                      "IllegalLocationConstraintException"})) {
    return "";
  }
  const std::string region = HeaderOf(response, "x-amz-bucket-region");
  return region.empty() ? ElementText(response.body, "Region") : region;
}

std::string EncryptionAdvice(const std::string& method) {
  if (method == "GET") return "; a KMS key needs kms:Decrypt";
  if (method != "PUT") return "";
  return "; a KMS key needs kms:GenerateDataKey, and the bucket's policy may "
         "require --archive-s3-sse or a certain --archive-s3-sse-kms-key-id";
}

std::string ColdAdvice(const rpc::HttpResponse& response) {
  const std::string name = ElementText(response.body, "StorageClass");
  return Format(
      "the object is in {}; make it readable with `aws s3api restore-object`",
      name.empty() ? "a storage class such as GLACIER or DEEP_ARCHIVE"
                   : Format("the storage class {}", name));
}

// The error's code, and what to do about it, if anything.
std::pair<Code, std::string> Diagnose(const rpc::HttpResponse& response,
                                      const std::string& code,
                                      const RequestContext& context) {
  const int status = response.status;
  const std::string& origin = context.credentials_origin;
  if (status == 507 ||
      IsOneOf(code, {"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"})) {
    return {Code::kResourceExhausted,
            "raise the bucket's quota, or shorten the archive's retention"};
  }
  if (IsTransient(response)) return {Code::kUnavailable, ""};
  if (code == kColdCode) {
    return {Code::kFailedPrecondition, ColdAdvice(response)};
  }
  if (status == 412) return {Code::kAlreadyExists, ""};
  if (Lower(code).starts_with("kms")) {
    return {
        Code::kFailedPrecondition,
        "check that the KMS key exists in the bucket's region, and is enabled"};
  }
  const std::string region = ExpectedRegion(response, code);
  if (!region.empty() && region != context.address.region) {
    return {Code::kFailedPrecondition,
            Format("the bucket is in region {}, not {}; set the S3 region or "
                   "AWS_REGION",
                   region, context.address.region)};
  }
  if (status / 100 == 3) {
    return {Code::kFailedPrecondition,
            "redirects are not followed; check the S3 endpoint and region"};
  }
  if (code == "NoSuchBucket") {
    return {Code::kFailedPrecondition, "create the bucket, or correct the URL"};
  }
  if (code == "RequestTimeTooSkewed") {
    return {
        Code::kFailedPrecondition,
        Format("this machine's clock says {} and the server's {}; synchronize "
               "them",
               rpc::HttpDate(context.wall_now), HeaderOf(response, "date"))};
  }
  if (IsOneOf(code, {"InvalidAccessKeyId", "SignatureDoesNotMatch"})) {
    return {Code::kUnauthenticated,
            Format("check the access key and its secret in {}", origin)};
  }
  if (IsUnknownSession(response)) {
    return {Code::kUnauthenticated,
            Format("renew the session token in {}", origin)};
  }
  if (status == 401 || status == 403) {
    return {Code::kPermissionDenied,
            Format("check that the key in {} is allowed s3:ListBucket and "
                   "s3:GetObject, and for archiving also s3:PutObject and "
                   "s3:DeleteObject{}",
                   origin, EncryptionAdvice(context.method))};
  }
  return {Code::kFailedPrecondition,
          code.empty() ? "this is not an S3 response; check the S3 endpoint, "
                         "its scheme and the addressing style"
                       : ""};
}

}  // namespace

StatusOr<ListPage> ParseListPage(std::string_view xml) {
  const auto result = TakeElement(&xml, "ListBucketResult");
  if (!result) return InvalidListing("has no complete ListBucketResult");
  ListPage page;
  const std::string truncated = Trimmed(ElementText(*result, "IsTruncated"));
  if (truncated == "true") {
    page.next_token = ElementText(*result, "NextContinuationToken");
  }
  if (truncated != "false" && page.next_token.empty()) {
    return InvalidListing("says neither that it ends nor where it continues");
  }
  std::string_view rest = *result;
  while (const auto contents = TakeElement(&rest, "Contents")) {
    ListedKey listed = {.key = ElementText(*contents, "Key")};
    const std::string size = Trimmed(ElementText(*contents, "Size"));
    const char* const end = size.data() + size.size();
    const auto parsed = std::from_chars(size.data(), end, listed.bytes);
    if (listed.key.empty() || parsed.ec != std::errc() || parsed.ptr != end) {
      return InvalidListing("has an entry without a key or a size");
    }
    page.keys.push_back(std::move(listed));
  }
  if (rest.find("<Contents") != rest.npos) {
    return InvalidListing("has an incomplete entry");
  }
  return page;
}

std::string HeaderOf(const rpc::HttpResponse& response, std::string_view name) {
  for (const auto& [each, value] : response.headers) {
    if (Lower(each) == name) return value;
  }
  return "";
}

std::string WithoutSecrets(std::string text, const Credentials& credentials) {
  for (const std::string* const secret :
       {&credentials.session_token, &credentials.secret_access_key}) {
    if (secret->empty()) continue;
    for (size_t at = 0; (at = text.find(*secret, at)) != text.npos;
         at += secret->size()) {
      text.replace(at, secret->size(), secret->size(), '*');
    }
  }
  return Printable(text, 300);
}

bool IsTransient(const rpc::HttpResponse& response) {
  const int status = response.status;
  return (status >= 500 ? status != 501 : status == 408 || status == 429) ||
         IsOneOf(
             ElementText(response.body, "Code"),
             {"RequestTimeout", "SlowDown", "OperationAborted",
              "ConditionalRequestConflict", "IncompleteBody", "BadDigest",
              "XAmzContentSHA256Mismatch", "Throttling", "ThrottlingException",
              "KMS.ThrottlingException", "IDPCommunicationError"});
}

bool IsUnknownSession(const rpc::HttpResponse& response) {
  return IsOneOf(ElementText(response.body, "Code"),
                 {"ExpiredToken", "InvalidToken", "InvalidTokenId",
                  "TokenRefreshRequired", "InvalidAccessKeyId"});
}

Status ExplainFailure(const rpc::HttpResponse& response,
                      const RequestContext& context) {
  const std::string code = ElementText(response.body, "Code");
  if (response.status == 404 && code == "NoSuchKey") {
    return NotFoundError("no such object");
  }
  std::string said = std::to_string(response.status);
  if (!code.empty()) said += " " + code;
  const std::string message = ElementText(response.body, "Message");
  if (!message.empty()) said += Format(" ({})", message);
  const auto [error, advice] = Diagnose(response, code, context);
  return Status(error,
                Format("{} returned {}{}", context.address.url,
                       WithoutSecrets(said, context.credentials),
                       advice.empty() ? "" : ": " + Printable(advice, 800)),
                code == kColdCode ? Reason::kColdObject : Reason::kNone);
}

}  // namespace strata::archive::s3
