#ifndef STRATA_RPC_API_KEEP_CALL_H_
#define STRATA_RPC_API_KEEP_CALL_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "strata/erase.h"
#include "strata/keep.h"

// The gRPC methods for kept history; see proto/strata.proto. A decoder refuses
// a malformed message with InvalidArgument.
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

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_KEEP_CALL_H_
