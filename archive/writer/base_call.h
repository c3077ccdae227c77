#ifndef STRATA_ARCHIVE_WRITER_BASE_CALL_H_
#define STRATA_ARCHIVE_WRITER_BASE_CALL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire.h"

// The gRPC method behind `stratactl archive base`, in protobuf's wire format.
namespace strata::archive {

inline constexpr char kTakeBaseMethod[] = "/strata.Archive/TakeBase";

// Both the request and the response. A request without a ticket asks for a
// base. The client then sends each response back, until one has a timeline.
struct BaseCall {
  uint64_t ticket = 0;
  std::string timeline = {};
  int64_t revision = 0;

  std::string Encode() const {
    std::string bytes;
    wire::AppendUint(&bytes, 1, ticket);
    wire::AppendBytes(&bytes, 2, timeline);
    wire::AppendInt(&bytes, 3, revision);
    return bytes;
  }
  static StatusOr<BaseCall> Decode(std::string_view bytes) {
    BaseCall call;
    wire::Reader reader(bytes);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == 1) call.ticket = field.varint;
      if (field.number == 2) call.timeline = field.bytes;
      if (field.number == 3) call.revision = static_cast<int64_t>(field.varint);
    }
    if (reader.ok()) return call;
    return InvalidArgumentError("cannot decode the message of TakeBase");
  }
};

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_WRITER_BASE_CALL_H_
