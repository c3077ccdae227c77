#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "extras/archive/store/s3/address.h"
#include "extras/archive/store/s3/credentials.h"
#include "rpc/http/handler.h"

// Interprets what an S3 server returns.
namespace strata::archive::s3 {

struct ListedKey {
  std::string key = {};
  uint64_t bytes = 0;
};

struct ListPage {
  std::vector<ListedKey> keys = {};
  std::string next_token = {};  // empty on the last page
};

// Parses the response to ListObjectsV2. Unavailable if it is anything else, or
// is incomplete: it must never pass for a shorter listing.
StatusOr<ListPage> ParseListPage(std::string_view xml);

// The value of a header, whose `name` is in lower case; empty if it is missing.
std::string HeaderOf(const rpc::HttpResponse& response, std::string_view name);

// Makes a server's message fit for the log: it may repeat parts of the request.
std::string WithoutSecrets(std::string text, const Credentials& credentials);

// Whether a failed request, to S3 or STS, may succeed if it is repeated.
bool IsTransient(const rpc::HttpResponse& response);
// Whether it may succeed with new temporary credentials.
bool IsUnknownSession(const rpc::HttpResponse& response);

// How a request was sent.
struct RequestContext {
  const Address& address;
  const Credentials& credentials;
  std::string credentials_origin = {};
  int64_t wall_now = 0;
  std::string method = {};
};

// Turns a response other than 2xx into an error that says what to do, and that
// contains no secret: Unavailable if a retry may succeed, NotFound only if the
// server says that the key is missing, Unauthenticated for refused
// credentials, PermissionDenied for a forbidden request, AlreadyExists for a
// failed If-None-Match, ResourceExhausted for a full bucket, and otherwise
// FailedPrecondition, with Reason::kColdObject for a storage class that must be
// restored first.
Status ExplainFailure(const rpc::HttpResponse& response,
                      const RequestContext& context);

}  // namespace strata::archive::s3
