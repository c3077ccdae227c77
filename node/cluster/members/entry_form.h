#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "raft/message.h"
#include "raft/shell/transport.h"

// A member's attributes and the cluster version have two forms in the log: v2
// requests, and request types of their own. etcd 3.4 panics on the typed form
// and etcd 3.7 on v2 requests. A proposer cannot know the release of a member
// that has not started yet, so the sender of an entry converts it for each
// receiver. Both forms have the same effect and carry the same request id.
namespace strata::node {

// etcd 3.5 and 3.6 read both. Each gets the form that it writes itself, because
// as the leader it forwards entries unchanged, to 3.4 or to 3.7.
enum class EntryForm {
  kUnknown,  // the receiver has not reported its release
  kV2,       // up to 3.5
  kTyped,    // 3.6 and later
};

// The form to send to a member of release `server_version` ("3.7.1").
EntryForm EntryFormFor(std::string_view server_version);

// Whether `message` has an entry that may not be in `form`. Cheap: it reads
// only the top-level field numbers of each entry.
bool NeedsConversion(const raft::Message& message, EntryForm form);

// Returns `message` with its entries in `form`, or nullopt for kUnknown: the
// message must not be sent yet.
std::optional<raft::Message> ConvertEntries(raft::Message message,
                                            EntryForm form);

// Returns an adapter with which a transport applies ConvertEntries to the
// messages for one peer.
std::unique_ptr<raft::EntryAdapter> NewEntryAdapter();

}  // namespace strata::node
