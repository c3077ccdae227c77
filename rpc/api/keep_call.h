#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/wire_fields.h"
#include "engine/stamp.h"
#include "strata/erase.h"
#include "strata/keep.h"

// The gRPC methods for kept history; see node/proto/strata.proto. A decoder
// refuses a malformed message with InvalidArgument.
namespace strata::rpc {

// These two take a KeepRule.
inline constexpr char kSetKeepRuleMethod[] = "/strata.Keep/SetRule";
inline constexpr char kRemoveKeepRuleMethod[] = "/strata.Keep/RemoveRule";
inline constexpr char kListKeepRulesMethod[] = "/strata.Keep/ListRules";
inline constexpr char kPurgeMethod[] = "/strata.Keep/Purge";
// Takes a HistoryCall, whose `after` is the revision.
inline constexpr char kGapsMethod[] = "/strata.History/Gaps";
inline constexpr char kPurgedMethod[] = "/strata.History/PurgedRevision";
// Its messages are etcd's, and the request may have these fields of
// RangeRequest.
inline constexpr char kKeptRangeMethod[] = "/strata.History/Range";
inline constexpr uint32_t kUncountedField = 9060;
inline constexpr uint32_t kMaxBytesField = 9061;

std::string EncodeKeepRule(const KeepRule& rule);
StatusOr<KeepRule> DecodeKeepRule(std::string_view bytes);

std::string EncodeKeptPrefixes(const std::vector<KeptPrefix>& rules);
StatusOr<std::vector<KeptPrefix>> DecodeKeptPrefixes(std::string_view bytes);

std::string EncodePurgeRequest(const PurgeRequest& request);
// Borrows from `bytes`.
StatusOr<PurgeRequest> DecodePurgeRequest(std::string_view bytes);
// Without the remnants.
std::string EncodePurgeResult(const EraseResult& result);
StatusOr<EraseResult> DecodePurgeResult(std::string_view bytes);

struct GapList {
  std::string Encode() const;
  static StatusOr<GapList> Decode(std::string_view bytes);

  std::vector<HistoryGap> gaps = {};
  // At which any key can be read; 0 if the store has never kept history.
  Revision oldest = {};
};

struct PurgedRevisionResponse {
  Revision revision = {};
};

// The messages that the functions above encode and decode.
struct KeptPrefixes {
  std::vector<KeptPrefix> prefixes = {};
};
struct PurgeResponse {
  EraseResult result = {};
};

}  // namespace strata::rpc

namespace strata::wire {

// Adapts a time to nanoseconds since 1970, where 0 is none.
struct NanosOrZero {
  uint64_t Get() const {
    return *time ? Duration((*time)->time_since_epoch()).count() : 0;
  }
  void Set(uint64_t nanos) const {
    time->reset();
    if (nanos != 0) *time = engine::TimestampOf(static_cast<int64_t>(nanos));
  }

  std::optional<Timestamp>* time;
};

// Adapts an optional bool to 1 for true, 2 for false and 0 for none.
struct OneOrTwo {
  uint64_t Get() const { return !*value ? 0 : **value ? 1 : 2; }
  void Set(uint64_t number) const { *value = number == 1; }

  std::optional<bool>* value;
};

void Fields(auto& io, KeepRule& m) {
  io(1, "prefix", m.prefix, kKey);
  io(2, "age_nanos", m.age, kAudited);
  io(3, "max_bytes", m.max_bytes, kAudited);
}

void Fields(auto& io, KeptPrefix& m) {
  io(1, "rule", m.rule, kAlways);
  io(2, "oldest_revision", m.oldest_revision);
  io(3, "oldest_time_nanos", NanosOrZero{&m.oldest_time});
  io(4, "bytes", m.bytes);
  io(5, "versions", m.versions);
  io(6, "cut_short", m.cut_short);
  io(7, "lost", m.lost);
  io(8, "counted", OneOrTwo{&m.counted});
}

void Fields(auto& io, rpc::KeptPrefixes& m) { io(1, "prefixes", m.prefixes); }

void Fields(auto& io, PurgeRequest& m) {
  io(1, "key", m.key, kKey);
  io(2, "prefix", m.prefix, kAudited);
  // Decoding stops at one name more than the limit, which bounds the memory and
  // still lets the server see that the request has too many.
  io(3, "keys", AtMost{&m.keys, kPurgeNamesMax + 1}, kKey);
  io(4, "prefixes", AtMost{&m.prefixes, kPurgeNamesMax + 1}, kKey);
}

void Fields(auto& io, rpc::PurgeResponse& m) {
  PurgeCounts& counts = m.result.purged;
  io(1, "revision", m.result.revision);
  io(2, "keeps_deleted_keys", m.result.keeps_deleted_keys);
  io(3, "keys", counts.keys);
  io(4, "versions", counts.versions);
  io(5, "unmatched", counts.unmatched, kKey);
  io(6, "exact", counts.exact);
}

void Fields(auto& io, rpc::PurgedRevisionResponse& m) {
  io(1, "revision", m.revision);
}

void Fields(auto& io, HistoryGap& m) {
  constexpr HistoryGap::Cause kLast = HistoryGap::Cause::kLost;
  io(1, "begin", m.begin, kKey);
  io(2, "end", m.end, kRangeEnd);
  io(3, "cause", Enum{&m.cause, kLast, kLast});
  io(4, "prefix", m.prefix, kKey);
  io(5, "oldest_revision", m.oldest_revision);
  io(6, "oldest_time_nanos", NanosOrZero{&m.oldest_time});
}

void Fields(auto& io, rpc::GapList& m) {
  io(1, "gaps", m.gaps);
  io(2, "oldest", m.oldest);
}

}  // namespace strata::wire
