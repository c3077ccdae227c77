#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/status.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/plain_write.h"
#include "raft/types.h"

namespace strata::node {

// A decoded log entry. std::monostate: the empty entry of a new leader.
using Command = std::variant<std::monostate, raft::ConfChange,
                             etcdserverpb::InternalRaftRequest>;

// Decodes an entry as etcd does: a normal entry that is not an
// InternalRaftRequest is a bare v2 request. DataLoss, naming the entry, if it
// is neither. A request of several kinds keeps the one that etcd would apply.
StatusOr<Command> DecodeCommand(const raft::Entry& entry);
// As above, but overwrites *command, which can be reused for many entries.
Status DecodeCommand(const raft::Entry& entry, Command* command);

// An entry that is decoded in little memory, however many operations it has.
// Whatever opens or follows a store reads the log in this form.
struct Outline {
  // Null unless the command is a request.
  const etcdserverpb::InternalRaftRequest* request() const {
    return std::get_if<etcdserverpb::InternalRaftRequest>(&command);
  }

  // With `batch`, its transaction has only the author, and no operation.
  Command command;
  // The operations of a transaction that has no compare and no failure branch,
  // if they are PlainWrite::stays_encoded. Borrows from the entry.
  std::optional<PlainWrite> batch;
};
// Fails as DecodeCommand does, and overwrites *outline.
Status DecodeOutline(const raft::Entry& entry, Outline* outline);
Status DecodeOutline(raft::Entry&& entry, Outline* outline) = delete;
// Whether the entry is a put, a delete or a transaction. This is much quicker
// than decoding the entry, so a start skips such entries that are applied.
bool WritesOnlyKeys(const raft::Entry& entry);

// The message that an entry stores for `request`. A v2 request is logged bare,
// as etcd 3.4 and 3.5 do.
inline const google::protobuf::MessageLite& LoggedMessage(
    const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_v2()) return request.v2();
  return request;
}

// OK if every member can apply or refuse the command without diverging, which
// is nearly always so. Otherwise the error names the entry and what it needs,
// and the member stops. A whole log is checked before anything changes.
Status CheckCommand(const Command& command, LogIndex index);

// Appends the keys that a request probably writes, for Store::Prefetch: of a
// range the first, and of a transaction those that it writes if it succeeds.
// They are borrowed from the request.
void AddWrittenKeys(const etcdserverpb::InternalRaftRequest& request,
                    std::vector<std::string_view>* keys);

// The v2 request by which members up to etcd 3.5 announce their name and client
// URLs, or the cluster version.
struct V2Put {
  enum class Kind { kMemberAttributes, kClusterVersion };
  Kind kind;
  MemberId member;    // kMemberAttributes
  std::string value;  // JSON {"name":..,"clientURLs":[..]}, or the version
};
// NotFound for other requests that change nothing, as there are no v2 keys;
// Unimplemented for those that would create one.
StatusOr<V2Put> ParseV2Put(const etcdserverpb::Request& request);

}  // namespace strata::node
