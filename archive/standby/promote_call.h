#ifndef STRATA_ARCHIVE_STANDBY_PROMOTE_CALL_H_
#define STRATA_ARCHIVE_STANDBY_PROMOTE_CALL_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire.h"

// The gRPC method behind `stratactl standby promote`, and its two messages in
// protobuf's wire format. The call is idempotent, so a client repeats it until
// the response says `promoted`.
namespace strata::archive {

inline constexpr char kPromoteMethod[] = "/strata.Standby/Promote";

struct PromoteRequest {
  bool force = false;
  bool keep_revision = false;
  // Not sent. In the server, until it replies: whether the client has
  // disconnected.
  std::function<bool()> abandoned = [] { return false; };

  std::string Encode() const {
    std::string bytes;
    wire::AppendUint(&bytes, 1, force ? 1 : 0);
    wire::AppendUint(&bytes, 2, keep_revision ? 1 : 0);
    return bytes;
  }

  static StatusOr<PromoteRequest> Decode(std::string_view bytes) {
    PromoteRequest request;
    wire::Reader reader(bytes);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == 1) request.force = field.varint != 0;
      if (field.number == 2) request.keep_revision = field.varint != 0;
    }
    if (reader.ok()) return request;
    return InvalidArgumentError("cannot decode the request to promote");
  }
};

struct PromoteResponse {
  // False: the promotion is decided, and the member is about to restart.
  bool promoted = false;
  // Once promoted: the primary's last revision that the standby had applied,
  // and the revision at which it continued.
  int64_t last_revision = 0;
  int64_t first_revision = 0;
  // Lines for the operator: about the primary, and the alarms that were
  // cleared.
  std::string remarks = {};

  std::string Encode() const {
    std::string bytes;
    wire::AppendUint(&bytes, 1, promoted ? 1 : 0);
    wire::AppendInt(&bytes, 2, last_revision);
    wire::AppendInt(&bytes, 3, first_revision);
    wire::AppendBytes(&bytes, 4, remarks);
    return bytes;
  }

  static StatusOr<PromoteResponse> Decode(std::string_view bytes) {
    PromoteResponse response;
    wire::Reader reader(bytes);
    for (wire::Field field; reader.Next(&field);) {
      const auto number = static_cast<int64_t>(field.varint);
      if (field.number == 1) response.promoted = number != 0;
      if (field.number == 2) response.last_revision = number;
      if (field.number == 3) response.first_revision = number;
      if (field.number == 4) response.remarks = field.bytes;
    }
    if (reader.ok()) return response;
    return DataLossError("cannot decode the response of the standby");
  }
};

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_STANDBY_PROMOTE_CALL_H_
