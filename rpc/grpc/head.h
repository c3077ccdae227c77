#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rpc/grpc/call.h"
#include "rpc/http/handler.h"

namespace strata::rpc {

struct GrpcShared;

// Reads the headers of one request after another. Accepts what a Go server
// accepts, which is more than the specification allows: as the authority, etcd
// clients send all their endpoints, a socket path, or nothing. Not thread-safe.
class HeadReader {
 public:
  explicit HeadReader(const GrpcShared* shared) : shared_(shared) {}

  enum class Kind {
    kMalformed,  // the stream is to be reset
    kRefused,    // see refusal()
    kCall,       // of gRPC; see TakeCall()
    kHttp,       // see TakeRequest()
  };
  // Why a call is not served: the response's status, and gRPC's.
  struct Refusal {
    int http_status = 200;
    Status status;
  };

  // For each request call Begin, Add for each header in order, and then End.
  void Begin();
  void Add(std::string_view name, std::string_view value);
  Kind End();

  const Refusal& refusal() const { return *refusal_; }
  CallHeaders TakeCall() { return std::move(call_); }
  // The request's path is still raw: with the query, and not decoded.
  HttpRequest TakeRequest();
  // The size of the headers, and whether some were dropped for being too long.
  size_t request_bytes() const { return request_bytes_; }
  bool truncated() const { return request_bytes_ > kMaxRequestBytes; }

 private:
  // Matches the HTTP server's limit.
  static constexpr size_t kMaxRequestBytes = 64 << 10;

  void AddPseudo(std::string_view name, std::string_view value);
  void AddGrpc(std::string_view name, std::string_view value);
  // Called after the last pseudo-header.
  void EndPseudos();
  void Refuse(int http_status, Status status);

  const GrpcShared* const shared_;
  std::string method_;  // these are reused
  std::string path_;
  std::string authority_;
  CallHeaders call_;
  HttpRequest request_;       // unused if the path names a gRPC method
  size_t request_bytes_ = 0;  // of its headers
  std::optional<Refusal> refusal_;
  uint32_t pseudos_ = 0;  // a bit for each pseudo-header seen
  int hosts_ = 0;
  bool malformed_ = false;
  bool regular_ = false;  // regular headers have begun
  bool is_grpc_ = false;  // by its content-type
};

// Matches "application/grpc", with or without a suffix.
bool IsGrpcType(std::string_view content_type);

// Parses gRPC's TimeoutValue and TimeoutUnit ("3S", "100m"); nullopt if
// invalid.
std::optional<Duration> ParseTimeout(std::string_view text);
// Like ParseTimeout, but as in etcd's JSON gateway the value may be negative or
// have more than eight digits. It is clamped to the range of Duration.
std::optional<Duration> ParseAnyTimeout(std::string_view text);

// Encodes a status message for the grpc-message header: '%' and bytes that are
// not printable ASCII become %XX.
std::string PercentEncoded(std::string_view message);

}  // namespace strata::rpc
