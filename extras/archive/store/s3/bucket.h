#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/status.h"
#include "extras/archive/store/s3/address.h"
#include "extras/archive/store/s3/credential_source.h"
#include "extras/archive/store/s3/responses.h"
#include "extras/archive/store/s3/signature.h"
#include "rpc/http/client.h"
#include "rpc/net/tls.h"

namespace strata::archive::s3 {

struct RetryPolicy {
  int attempts = 5;
  // Doubles after each attempt; the pause is random between half and all of it.
  Duration first_backoff = std::chrono::milliseconds(100);
  // No attempt starts after this time.
  Duration give_up_after = std::chrono::seconds(30);
  // An attempt may take this long, plus the time for its bytes at this rate.
  Duration timeout = std::chrono::seconds(10);
  uint64_t min_bytes_per_second = 32 << 10;
  // A server needs long to list over many delete markers. So after a listing
  // has timed out, its later attempts wait this much longer.
  Duration slow_listing = std::chrono::minutes(3);
};

struct BucketParts {
  Address address = {};
  std::unique_ptr<CredentialSource> credentials = nullptr;
  std::unique_ptr<rpc::TlsContext> tls = nullptr;  // null for http
  const Loop* clock = nullptr;
  uint64_t random_seed = 0;
  RetryPolicy retry = {};
  Headers upload_headers = {};
};

struct ListQuery {
  std::string prefix = {};
  std::string start_after = {};
  std::string token = {};  // of the previous page
  size_t max_keys = 0;
};

// Makes the four requests that an archive needs, and retries those that fail
// with Unavailable. Each has a length and a signed SHA-256 of its body, the
// form that every S3 server accepts. It contacts no host but those of the
// address and of the credentials' role. Errors are those of ExplainFailure, or
// Canceled. Thread-safe.
class Bucket {
 public:
  explicit Bucket(BucketParts parts);

  // If the bucket forbids overwrites and has the key, OK only if it has these
  // bytes: an earlier attempt stored them, and its response was lost.
  Status Put(const std::string& key, std::string_view bytes);
  // OutOfRange if the object is larger than `max_bytes`.
  StatusOr<std::string> Get(const std::string& key, uint64_t max_bytes);
  StatusOr<ListPage> List(const ListQuery& query);
  Status Delete(const std::string& key);

  // Ends the requests in flight, and all later ones.
  void Cancel();

 private:
  class Receiver;
  // Consumes a 2xx response. An error counts as that of the attempt.
  using Accept = std::function<Status(rpc::HttpResponse&)>;

  UnsignedRequest RequestFor(std::string method, const std::string& key) const;
  Status Upload(const std::string& key, std::string_view bytes,
                bool only_if_new);
  Status Send(UnsignedRequest request, std::string_view body,
              uint64_t max_response_bytes, const Accept& accept);
  StatusOr<rpc::HttpResponse> Attempt(const UnsignedRequest& request,
                                      std::string_view body,
                                      uint64_t max_response_bytes,
                                      Duration extra_time);
  rpc::FetchRequest Signed(const UnsignedRequest& request,
                           std::string_view body,
                           const Credentials& credentials) const;
  // Waits for the response; Unavailable if the transfer fails or is too slow.
  StatusOr<rpc::HttpResponse> Transfer(rpc::FetchRequest request,
                                       Duration extra_time);
  Duration TimeFor(uint64_t bytes) const;
  void BackOff(Duration most);

  const BucketParts parts_;
  // Whether uploads begin with If-None-Match, because the policy demands it.
  std::atomic<bool> only_if_new_ = false;
  Mutex mutex_;
  CondVar changed_;
  bool canceled_ GUARDED_BY(mutex_) = false;
  Random random_ GUARDED_BY(mutex_);
  // Last, so that its thread stops before the rest is destroyed.
  const std::unique_ptr<rpc::HttpClient> client_;
};

}  // namespace strata::archive::s3
