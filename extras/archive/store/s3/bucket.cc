#include "extras/archive/store/s3/bucket.h"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <optional>
#include <utility>

#include "base/format.h"
#include "extras/archive/store/s3/upload_headers.h"

namespace strata::archive::s3 {
namespace {

// The size limit for an error, or a response whose body is not used.
constexpr uint64_t kMaxMessageBytes = 64 << 10;
// A thousand keys of 1024 bytes, each byte escaped.
constexpr uint64_t kMaxListingBytes = 8 << 20;
// The bytes that the kernel may still be sending after the last write.
constexpr uint64_t kSocketBufferBytes = 4 << 20;

bool IsSuccess(const rpc::HttpResponse& response) {
  return response.status / 100 == 2;
}

bool IsInconclusive(const Status& status) {
  return status.code() == Code::kUnavailable ||
         status.code() == Code::kCanceled;
}

}  // namespace

// Collects one response on the client's thread. The caller may read it once
// `outcome` is set.
class Bucket::Receiver : public rpc::FetchHandler {
 public:
  Receiver(Bucket* bucket, uint64_t max_bytes)
      : bucket_(bucket), max_bytes_(max_bytes) {}

  bool OnHead(const rpc::HttpResponse& head) override {
    response = head;
    if (!IsSuccess(head)) max_bytes_ = kMaxMessageBytes;
    const std::string length = HeaderOf(head, "content-length");
    uint64_t bytes = 0;
    std::from_chars(length.data(), length.data() + length.size(), bytes);
    too_large_ = bytes > max_bytes_;
    if (!too_large_) response.body.reserve(bytes);
    return !too_large_;
  }

  bool OnBody(std::string_view bytes) override {
    too_large_ = (received += bytes.size()) > max_bytes_;
    if (!too_large_) response.body.append(bytes);
    return !too_large_;
  }

  void OnDone(const Status& status) override {
    const MutexLock lock(&bucket_->mutex_);
    if (!too_large_) {
      outcome = status.ok() ? status : UnavailableError(status.message());
    } else if (IsSuccess(response)) {
      outcome = OutOfRangeError(
          Format("the response is larger than {} bytes", max_bytes_));
    } else {
      outcome = Status::Ok();  // the status code is enough
    }
    bucket_->changed_.NotifyAll();
  }

  rpc::HttpResponse response;
  std::atomic<uint64_t> received = 0;
  std::optional<Status> outcome;  // guarded by the bucket's mutex

 private:
  Bucket* const bucket_;
  uint64_t max_bytes_;
  bool too_large_ = false;
};

Bucket::Bucket(BucketParts parts)
    : parts_(std::move(parts)),
      random_(parts_.random_seed),
      client_(rpc::HttpClient::New("s3", parts_.tls.get())) {}

Status Bucket::Put(const std::string& key, std::string_view bytes) {
  const bool only_if_new = only_if_new_;
  Status first = Upload(key, bytes, only_if_new);
  if (first.code() != Code::kPermissionDenied &&
      first.code() != Code::kAlreadyExists) {
    return first;
  }
  // On AWS, a policy forbids overwrites by denying uploads that lack
  // If-None-Match. Other servers may not support that header.
  Status second = Upload(key, bytes, !only_if_new);
  if (second.ok()) only_if_new_ = !only_if_new;
  if (second.ok() || IsInconclusive(second)) return second;
  const auto stored = Get(key, bytes.size());
  if (stored.ok() && *stored == bytes) return Status::Ok();
  if (IsInconclusive(stored.status())) return stored.status();
  if (first.code() == Code::kAlreadyExists ||
      second.code() == Code::kAlreadyExists) {
    return Status(Code::kPermissionDenied,
                  "the object exists, and the bucket forbids overwriting it");
  }
  return first;
}

Status Bucket::Upload(const std::string& key, std::string_view bytes,
                      bool only_if_new) {
  UnsignedRequest request = RequestFor("PUT", key);
  request.headers = parts_.upload_headers;
  request.headers.insert(ChecksumHeader(bytes));
  if (only_if_new) request.headers["if-none-match"] = "*";
  return Send(std::move(request), bytes, kMaxMessageBytes,
              [this](const rpc::HttpResponse& response) {
                // Some web servers return 200 to any request.
                if (!HeaderOf(response, "etag").empty()) return Status::Ok();
                return UnavailableError(
                    Format("{} returned no ETag; check that it is an S3 server",
                           parts_.address.url));
              });
}

StatusOr<std::string> Bucket::Get(const std::string& key, uint64_t max_bytes) {
  std::string bytes;
  RETURN_IF_ERROR(Send(RequestFor("GET", key), "", max_bytes,
                       [&](rpc::HttpResponse& response) {
                         bytes = std::move(response.body);
                         return Status::Ok();
                       }));
  return bytes;
}

StatusOr<ListPage> Bucket::List(const ListQuery& query) {
  UnsignedRequest request = RequestFor("GET", "");
  request.query = {{"list-type", "2"},
                   {"max-keys", std::to_string(query.max_keys)},
                   {"prefix", query.prefix},
                   {"start-after", query.start_after},
                   {"continuation-token", query.token}};
  std::erase_if(request.query, [](auto& pair) { return pair.second.empty(); });
  ListPage page;
  const Status status =
      Send(std::move(request), "", kMaxListingBytes,
           [&](const rpc::HttpResponse& response) {
             ASSIGN_OR_RETURN(page, ParseListPage(response.body));
             return Status::Ok();
           });
  if (status.code() == Code::kNotFound) {
    return FailedPreconditionError(
        Format("{} took the bucket's name for a key; the S3 endpoint must not "
               "include the bucket",
               parts_.address.url));
  }
  RETURN_IF_ERROR(status);
  return page;
}

Status Bucket::Delete(const std::string& key) {
  const Status status =
      Send(RequestFor("DELETE", key), "", kMaxMessageBytes,
           [](const rpc::HttpResponse&) { return Status::Ok(); });
  return status.code() == Code::kNotFound ? Status::Ok() : status;
}

void Bucket::Cancel() {
  const MutexLock lock(&mutex_);
  canceled_ = true;
  changed_.NotifyAll();
}

UnsignedRequest Bucket::RequestFor(std::string method,
                                   const std::string& key) const {
  const std::string& bucket = parts_.address.path;
  return {.method = std::move(method),
          .host = parts_.address.host,
          .path = key.empty() && !bucket.empty() ? bucket : bucket + "/" + key};
}

Status Bucket::Send(UnsignedRequest request, std::string_view body,
                    uint64_t max_response_bytes, const Accept& accept) {
  request.body_sha256 = Sha256Hex(body);
  const Time last_start = client_->Now() + parts_.retry.give_up_after;
  Duration backoff = parts_.retry.first_backoff;
  const bool lists = request.query.contains("list-type");
  Duration extra_time = Duration::zero();
  for (int attempt = 1;; ++attempt, backoff *= 2) {
    const Time began = client_->Now();
    auto response = Attempt(request, body, max_response_bytes, extra_time);
    if (lists && client_->Now() - began >= parts_.retry.timeout) {
      extra_time = parts_.retry.slow_listing;
    }
    Status status = response.ok() ? accept(*response) : response.status();
    if (status.code() != Code::kUnavailable ||
        attempt >= parts_.retry.attempts ||
        client_->Now() + backoff > last_start) {
      return status;
    }
    BackOff(backoff);
  }
}

StatusOr<rpc::HttpResponse> Bucket::Attempt(const UnsignedRequest& request,
                                            std::string_view body,
                                            uint64_t max_response_bytes,
                                            Duration extra_time) {
  CredentialSource& source = *parts_.credentials;
  const Transport transport = [this](rpc::FetchRequest fetch) {
    return Transfer(std::move(fetch), Duration::zero());
  };
  for (bool renewed = false;; renewed = true) {
    ASSIGN_OR_RETURN(const Credentials credentials,
                     source.Current(parts_.clock->WallNow(), transport));
    rpc::FetchRequest fetch = Signed(request, body, credentials);
    fetch.max_response_bytes = max_response_bytes;
    ASSIGN_OR_RETURN(rpc::HttpResponse response,
                     Transfer(std::move(fetch), extra_time));
    if (IsSuccess(response)) return response;
    if (renewed || !IsUnknownSession(response) ||
        !source.Discard(credentials)) {
      return ExplainFailure(response, {.address = parts_.address,
                                       .credentials = credentials,
                                       .credentials_origin = source.origin(),
                                       .wall_now = parts_.clock->WallNow(),
                                       .method = request.method});
    }
  }
}

rpc::FetchRequest Bucket::Signed(const UnsignedRequest& request,
                                 std::string_view body,
                                 const Credentials& credentials) const {
  SignedRequest result = Sign(request, credentials, parts_.address.region,
                              parts_.clock->WallNow());
  return {.url = parts_.address.url,
          .method = request.method,
          .path = std::move(result.target),
          .headers = std::move(result.headers),
          .body = std::string(body),
          .idempotent = true,
          .host = request.host};
}

StatusOr<rpc::HttpResponse> Bucket::Transfer(rpc::FetchRequest request,
                                             Duration extra_time) {
  const std::string url = request.url;
  const uint64_t sent = request.body.size();
  request.headers.emplace_back("User-Agent", "strata");
  request.connect_timeout = parts_.retry.timeout;
  request.idle_timeout =
      TimeFor(std::min(sent, kSocketBufferBytes)) + extra_time;
  const auto receiver =
      std::make_shared<Receiver>(this, request.max_response_bytes);
  const MutexLock lock(&mutex_);
  if (canceled_) return Status(Code::kCanceled, "canceled");
  // The client's own timeouts say which step stalled, so they get a head start.
  const Time start = client_->Now() + parts_.retry.timeout + extra_time;
  const auto fetch = client_->Start(std::move(request), receiver);
  while (!receiver->outcome.has_value()) {
    const Time deadline = start + TimeFor(sent + receiver->received);
    const Duration left = deadline - client_->Now();
    if (canceled_ || left <= Duration::zero()) {
      fetch->Cancel();
      if (canceled_) return Status(Code::kCanceled, "canceled");
      return UnavailableError(
          Format("{}: the transfer is slower than {} bytes/s", url,
                 parts_.retry.min_bytes_per_second));
    }
    changed_.WaitFor(&mutex_, left);
  }
  RETURN_IF_ERROR(receiver->outcome->WithContext(url));
  return std::move(receiver->response);
}

Duration Bucket::TimeFor(uint64_t bytes) const {
  return parts_.retry.timeout +
         std::chrono::milliseconds(bytes * 1000 /
                                   parts_.retry.min_bytes_per_second);
}

void Bucket::BackOff(Duration most) {
  const MutexLock lock(&mutex_);
  const auto ticks = static_cast<uint64_t>(most.count());
  const Time end = client_->Now() + Duration(random_.Between(ticks / 2, ticks));
  while (!canceled_ && client_->Now() < end) {
    changed_.WaitFor(&mutex_, end - client_->Now());
  }
}

}  // namespace strata::archive::s3
