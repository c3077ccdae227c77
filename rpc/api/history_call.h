#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "base/wire_fields.h"
#include "engine/history/change_selection.h"
#include "engine/history/time_bounds.h"
#include "engine/stamp.h"
#include "rpc/api/etcd_fields.h"

// The gRPC methods behind a Client's RevisionAt, History and Changes; see
// node/proto/strata.proto. The structs borrow their bytes.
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

// One change in a HistoryPage. Only the server uses this struct: the client
// decodes a page's events with the same code as the events of a watch.
struct HistoryEvent {
  int type = 0;  // an EventType
  std::string kv = {};
  std::optional<std::string> prev_kv = std::nullopt;
  engine::Stamp stamp = {};
  uint32_t sequence = 0;
  bool ends_revision = false;
  std::optional<int64_t> deadline_nanos = std::nullopt;
};

struct HistoryPage {
  // Appends this page's fields to `out`, into which the server has already
  // encoded the events as field 1.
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

namespace strata::wire {

void Fields(auto& io, rpc::HistoryCall& m) {
  // Limits the memory for decoding `skip_prefixes`. It is far more than
  // ChangeSelection::CheckLimits accepts, so no valid request is affected.
  constexpr size_t kDecodedPrefixesMax = 1024;
  engine::ChangeSelection& selection = m.selection;
  io(1, "key", m.key, kKey);
  io(2, "range_end", m.range_end, kRangeEnd);
  io(3, "after", m.after);
  io(4, "taken", m.taken);
  io(5, "until", m.until);
  io(6, "limit", m.limit);
  io(7, "prev_kv", selection.prev_kv);
  io(8, "time_nanos", m.time_nanos);
  io(9, "serializable", m.serializable);
  io(10, "reverse", m.reverse);
  io(11, "by", selection.by, kNoKey);
  io(12, "user", selection.user, kNoKey);
  io(13, "deleted", selection.deleted);
  io(14, "keys_only", selection.keys_only);
  io(15, "skip_gaps", selection.skip_gaps);
  io(16, "page_token", m.page_token, kNoKey);
  // `component` and `skip_prefixes` are not marked as keys, so that a proxy
  // does not prepend its namespace to them. They match the part of a key after
  // the prefix that all keys of the range share, and the namespace is part of
  // that prefix.
  io(17, "component", selection.component, kNoKey);
  io(18, "skip_prefixes", AtMost{&selection.skip_prefixes, kDecodedPrefixesMax},
     kNoKey);
}

void Fields(auto& io, rpc::HistoryEvent& m) {
  io(1, "type", m.type);
  io(2, "kv", Encoded{EtcdKeyValue(), &m.kv}, kAlways);
  io(3, "prev_kv", Encoded{EtcdKeyValue(), &m.prev_kv});
  io(rpc::kEventTimeField, "time_micros", m.stamp.micros);
  io(rpc::kEventUserField, "user", m.stamp.user, kNoKey);
  io(rpc::kEventByField, "by", m.stamp.by, kNoKey);
  io(rpc::kEventSequenceField, "sequence", m.sequence);
  io(rpc::kEventEndsRevisionField, "ends_revision", m.ends_revision);
  io(rpc::kEventDeadlineField, "deadline_nanos", m.deadline_nanos);
}

void Fields(auto& io, rpc::HistoryPage& m) {
  io(1, "events", Encoded{rpc::HistoryEvent(), &m.events});
  io(2, "after", m.after);
  io(3, "taken", m.taken);
  io(4, "until", m.until);
  io(5, "selected", m.selected);
  io(6, "next_page_token", m.next_page_token, kNoKey);
}

void Fields(auto& io, engine::TimeBounds& m) {
  io(1, "earliest", m.earliest);
  io(2, "latest", m.latest);
  io(3, "ambiguous", m.ambiguous);
  io(4, "compacted", m.compacted);
}

}  // namespace strata::wire
