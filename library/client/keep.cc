#include "library/client/keep.h"

#include <algorithm>
#include <utility>

#include "base/wire.h"
#include "engine/history/history_gap.h"
#include "engine/history/keep_requests.h"
#include "rpc/api/history_call.h"
#include "rpc/channel/codec.h"

namespace strata::client {

StatusOr<std::string> CallKeep(const ReadCall& call, std::string_view method,
                               std::string request) {
  StatusOr<std::string> response = call(method, std::move(request));
  if (response.status().code() != Code::kUnimplemented) return response;
  return UnimplementedError(
             "the server has no rules or purges: it is etcd, a proxy, or a "
             "Strata before 1.2")
      .WithReason(Reason::kKeepUnsupported);
}

StatusOr<EraseResult> CallPurge(const ReadCall& call,
                                const PurgeRequest& request) {
  // Strata 1.4 and older would purge all keys.
  RETURN_IF_ERROR(engine::RefusePurgeOfAllKeys(request));
  ASSIGN_OR_RETURN(const auto names, engine::NamesOf(request));
  ASSIGN_OR_RETURN(
      const std::string response,
      CallKeep(call, rpc::kPurgeMethod,
               rpc::EncodePurgeRequest(engine::RequestFor(names))));
  return rpc::DecodePurgeResult(response);
}

StatusOr<Revision> PurgedRevision(const ReadCall& call, bool serializable) {
  const rpc::HistoryCall request = {.serializable = serializable};
  ASSIGN_OR_RETURN(const std::string response,
                   call(rpc::kPurgedMethod, request.Encode()));
  return Revision(NumberIn(response, 1));
}

StatusOr<Revision> KnownPurgedRevision(const ReadCall& call,
                                       bool serializable) {
  StatusOr<Revision> purged = PurgedRevision(call, serializable);
  if (purged.status().code() == Code::kUnimplemented) return Revision();
  return purged;
}

StatusOr<rpc::GapList> ListGaps(const ReadCall& call, const KeyRange& range,
                                Revision revision, int64_t limit,
                                bool serializable, Revision until) {
  const rpc::HistoryCall request = {.key = range.key,
                                    .range_end = range.end,
                                    .after = revision,
                                    .until = until,
                                    .limit = limit,
                                    .serializable = serializable};
  ASSIGN_OR_RETURN(const std::string response,
                   call(rpc::kGapsMethod, request.Encode()));
  return rpc::GapList::Decode(response);
}

Status WithGapHint(const Status& error, const ReadCall& call,
                   const KeyRange& range, Revision revision,
                   bool serializable) {
  if (error.reason() != Reason::kCompacted) return error;
  const auto list = ListGaps(call, range, revision, 1, serializable);
  if (!list.ok() || list->gaps.empty()) return error;
  return error.WithHint(errors::NotKept(list->gaps.front()).hint());
}

Status WithOldestHint(const Status& error, const ReadCall& call,
                      bool serializable) {
  if (error.reason() != Reason::kCompacted) return error;
  constexpr std::string_view kAll("\0", 1);
  const auto list = ListGaps(call, {kAll, kAll}, Revision(1), 0, serializable);
  if (!list.ok() || list->gaps.empty()) return error;
  const HistoryGap& longest =
      *std::ranges::min_element(list->gaps, {}, &HistoryGap::oldest_revision);
  return error.WithHint(errors::NotKept(longest).hint());
}

StatusOr<RangeResult> ReadPastRange(const ReadCall& call,
                                    const RangeRequest& request,
                                    bool serializable) {
  StatusOr<std::string> recent =
      call("/etcdserverpb.KV/Range", Encode(request, serializable));
  if (recent.ok()) return DecodeRange(*std::move(recent));
  if (recent.status().reason() != Reason::kCompacted) return recent.status();
  std::string bytes = Encode(request, serializable);
  wire::AppendNonZero(&bytes, rpc::kUncountedField, request.uncounted ? 1 : 0);
  wire::AppendNonZero(&bytes, rpc::kMaxBytesField,
                      static_cast<int64_t>(request.max_bytes));
  StatusOr<std::string> kept = call(rpc::kKeptRangeMethod, std::move(bytes));
  if (kept.ok()) return DecodeRange(*std::move(kept));
  if (kept.status().code() == Code::kUnimplemented) return recent.status();
  return WithGapHint(kept.status(), call, request.range, request.revision,
                     serializable);
}

}  // namespace strata::client
