#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "library/client/diff.h"
#include "library/db/emulated_changes.h"
#include "strata/changes.h"

// Db's RevisionAt, History and Changes over the network, by the methods of
// rpc/api/history_call.h. etcd lacks those.
namespace strata::client {

StatusOr<Revision> RevisionAt(const ReadCall& call, Timestamp time,
                              bool serializable);

// Unimplemented if a member lacks the method.
StatusOr<std::vector<WatchedChange>> KeyHistory(const ReadCall& call,
                                                std::string_view key,
                                                const HistoryOptions& options,
                                                bool serializable);

// Where a member lacks the method, as etcd does, the rest is emulated on `db`
// with `replay`.
struct ChangesFallback {
  api::WeakDb db;
  api::PlainChanges replay;
};
StatusOr<std::unique_ptr<api::SelectedChanges>> Changes(
    ReadCall call, ChangesFallback fallback, const ChangesOptions& options,
    bool serializable);

}  // namespace strata::client
