#ifndef STRATA_RPC_API_HISTORY_CALL_H_
#define STRATA_RPC_API_HISTORY_CALL_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/change_selection.h"
#include "engine/stamp.h"
#include "engine/time_bounds.h"

// The gRPC methods behind a Client's RevisionAt, History and Changes; see
// proto/strata.proto. The structs borrow their bytes.
namespace strata::rpc {

inline constexpr char kRevisionAtMethod[] = "/strata.History/RevisionAt";
inline constexpr char kKeyHistoryMethod[] = "/strata.History/KeyHistory";
inline constexpr char kChangesMethod[] = "/strata.History/Changes";

inline constexpr uint32_t kWatchStampsField = 9010;
inline constexpr uint32_t kEventTimeField = 9010;
inline constexpr uint32_t kEventUserField = 9011;
inline constexpr uint32_t kEventByField = 9012;
inline constexpr uint32_t kEventSequenceField = 9013;
inline constexpr uint32_t kEventEndsRevisionField = 9014;
inline constexpr uint32_t kEventDeadlineField = 9020;

// Appends an Event's time and names, which take EventStampSize bytes.
void AppendEventStamp(const engine::Stamp& stamp, std::string* out);
size_t EventStampSize(const engine::Stamp& stamp);

struct HistoryCall {
  std::string Encode() const;
  static StatusOr<HistoryCall> Decode(std::string_view bytes);

  // As in a RangeRequest.
  std::string_view key = {};
  std::string_view range_end = {};
  Revision after{};    // as in ChangesOptions
  uint64_t taken = 0;  // changes of the next revision that the caller has
  Revision until{};    // 0: the current revision
  int64_t limit = 0;   // 0: none
  bool reverse = false;
  engine::ChangeSelection selection = {};
  std::string_view page_token = {};
  int64_t time_nanos = 0;  // since 1970
  bool serializable = false;
};

struct HistoryPage {
  // Appends all but the events, which the server has appended as field 1.
  void AppendPosition(std::string* out) const;
  static StatusOr<HistoryPage> Decode(std::string_view bytes);

  std::vector<std::string_view> events = {};
  Revision after{};
  uint64_t taken = 0;
  Revision until{};
  bool selected = false;  // false from a server that ignores the selection
  std::string next_page_token = {};
};

std::string EncodeTimeBounds(const engine::TimeBounds& bounds);
StatusOr<engine::TimeBounds> DecodeTimeBounds(std::string_view bytes);

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_HISTORY_CALL_H_
