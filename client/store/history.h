#ifndef STRATA_CLIENT_STORE_HISTORY_H_
#define STRATA_CLIENT_STORE_HISTORY_H_

#include <functional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/store/diff.h"
#include "strata/changes.h"

// Db's RevisionAt, History and Changes over the network, by the methods of
// rpc/api/history_call.h. etcd, Strata 1.0 and the gRPC proxy lack those.
namespace strata::client {

StatusOr<Revision> RevisionAt(const ReadCall& call, Timestamp time,
                              bool serializable);

// Unimplemented if a member lacks the method.
StatusOr<std::vector<WatchedChange>> KeyHistory(const ReadCall& call,
                                                std::string_view key,
                                                const HistoryOptions& options,
                                                bool serializable);

// Where a member lacks the method, `replay` reads the remaining changes.
using ReplayChanges = std::function<ChangeIterator(const ChangesOptions&)>;
ChangeIterator Changes(ReadCall call, ReplayChanges replay,
                       const ChangesOptions& options, bool serializable);

}  // namespace strata::client

#endif  // STRATA_CLIENT_STORE_HISTORY_H_
