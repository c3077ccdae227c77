#pragma once

#include <string_view>
#include <vector>

#include "library/client/diff.h"
#include "rpc/api/keep_call.h"

// Kept history over the network, by the methods of rpc/api/keep_call.h.
namespace strata::client {

// Calls a method of strata.Keep, and explains the error of a server without it.
StatusOr<std::string> CallKeep(const ReadCall& call, std::string_view method,
                               std::string request);
// The first half of Db::Purge.
StatusOr<EraseResult> CallPurge(const ReadCall& call,
                                const PurgeRequest& request);

// Db::PurgedRevision. The second returns 0 if the server lacks the method.
StatusOr<Revision> PurgedRevision(const ReadCall& call, bool serializable);
StatusOr<Revision> KnownPurgedRevision(const ReadCall& call, bool serializable);

// Unimplemented if a member lacks the method. `limit`: 0 for kGapsMax.
StatusOr<rpc::GapList> ListGaps(const ReadCall& call, const KeyRange& range,
                                Revision revision, int64_t limit,
                                bool serializable, Revision until = {});

// gRPC carries no hint. If `error` says that `revision` is compacted, this asks
// why.
Status WithGapHint(const Status& error, const ReadCall& call,
                   const KeyRange& range, Revision revision, bool serializable);
// The same for a call without keys: names those that reach back furthest.
Status WithOldestHint(const Status& error, const ReadCall& call,
                      bool serializable);

// etcd's Range, and Strata's if the revision is compacted.
StatusOr<RangeResult> ReadPastRange(const ReadCall& call,
                                    const RangeRequest& request,
                                    bool serializable);

}  // namespace strata::client
