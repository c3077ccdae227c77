#include <google/protobuf/message.h>

#include <variant>

#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"
#include "cmd/utl/readers/describe.h"
#include "node/cluster/lineage/history.h"
#include "node/common/message_text.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/command.h"

namespace strata::utl {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr size_t kShown = 64;

std::string Count(int count, const std::string& what) {
  return Format("{} {}", count, what);
}

// Formats a range: "a" to "b". In etcd, an end of "\0" means unbounded.
std::string RangeText(const std::string& key, const std::string& end) {
  if (end.empty()) return QuotedShort(key);
  if (end == std::string(1, '\0')) return Format("from {}", QuotedShort(key));
  return Format("{} to {}", QuotedShort(key), QuotedShort(end));
}

std::string PutText(const etcdserverpb::PutRequest& put) {
  std::string text = Format("put {}, value of {} bytes", QuotedShort(put.key()),
                            put.value().size());
  if (put.lease() != 0) {
    text += Format(", lease {}", HexId(static_cast<uint64_t>(put.lease())));
  }
  return text;
}

std::string TxnText(const etcdserverpb::TxnRequest& txn) {
  return Format("txn of {}{}{}", Count(txn.compare_size(), "compares, "),
                Count(txn.success_size(), "operations on success, "),
                Count(txn.failure_size(), "on failure"));
}

std::string V2Text(const etcdserverpb::Request& request) {
  return Format("v2 {} {} {}", request.method(),
                Printable(request.path(), kShown),
                Printable(request.val(), 2 * kShown));
}

// Masks passwords and tokens, which a dump of the log must not reveal.
void HideSecrets(InternalRaftRequest* request) {
  const auto hide = [](std::string* secret) {
    if (!secret->empty()) *secret = "(hidden)";
  };
  if (request->has_authenticate()) {
    hide(request->mutable_authenticate()->mutable_password());
    hide(request->mutable_authenticate()->mutable_simple_token());
  }
  if (request->has_auth_user_add()) {
    hide(request->mutable_auth_user_add()->mutable_password());
    hide(request->mutable_auth_user_add()->mutable_hashedpassword());
  }
  if (request->has_auth_user_change_password()) {
    auto* const change = request->mutable_auth_user_change_password();
    hide(change->mutable_password());
    hide(change->mutable_hashedpassword());
  }
}

// Describes any other request by its field names.
std::string FieldsText(const InternalRaftRequest& request) {
  InternalRaftRequest rest = request;
  rest.clear_header();
  rest.clear_id();
  HideSecrets(&rest);
  const std::string text = Printable(node::MessageText(rest), 4 * kShown);
  return text.empty() ? "unknown request" : text;
}

std::string RequestText(const InternalRaftRequest& request) {
  if (request.has_put()) return PutText(request.put());
  if (request.has_txn()) return TxnText(request.txn());
  if (node::ChangesLimits(request)) return "change of limits";
  if (node::ChangesKept(request)) {
    return request.has_compaction() ? "purge" : "change of kept history";
  }
  if (request.has_v2()) return V2Text(request.v2());
  if (request.has_delete_range()) {
    return Format("delete {}", RangeText(request.delete_range().key(),
                                         request.delete_range().range_end()));
  }
  if (request.has_range()) {
    return Format("range {}", RangeText(request.range().key(),
                                        request.range().range_end()));
  }
  if (request.has_compaction()) {
    return Format("compact at {}", request.compaction().revision());
  }
  return FieldsText(request);
}

// Empty unless a logged-in user made the request.
std::string UserText(const etcdserverpb::RequestHeader& header) {
  if (header.username().empty() || header.without_login()) return "";
  return Format(", by user {}", QuotedShort(header.username()));
}

std::string ConfChangeText(const raft::ConfChange& change) {
  std::string text;
  switch (change.type) {
    case raft::ConfChangeType::kAddNode:
      text = "add member ";
      break;
    case raft::ConfChangeType::kRemoveNode:
      text = "remove member ";
      break;
    case raft::ConfChangeType::kUpdateNode:
      text = "update member ";
      break;
    case raft::ConfChangeType::kAddLearnerNode:
      text = "add learner ";
      break;
  }
  text += HexId(change.node.value());
  if (!change.context.empty()) text += " " + Printable(change.context, 256);
  return text;
}

}  // namespace

std::string EntryTypeName(raft::EntryType type) {
  switch (type) {
    case raft::EntryType::kNormal:
      return "normal";
    case raft::EntryType::kConfChange:
      return "conf change";
    case raft::EntryType::kConfChangeV2:
      return "conf change v2";
  }
  return std::to_string(static_cast<uint64_t>(type));
}

std::string DescribeEntry(const raft::Entry& entry) {
  const StatusOr<node::Command> command = node::DecodeCommand(entry);
  if (!command.ok()) return command.status().message();
  if (const auto* change = std::get_if<raft::ConfChange>(&*command)) {
    return ConfChangeText(*change);
  }
  if (const auto* request = std::get_if<InternalRaftRequest>(&*command)) {
    return RequestText(*request) + UserText(request->header());
  }
  if (const auto mark = node::DecodeMark(entry.data)) {
    return Format(
        "the empty entry of a leader, marked with lineage {} ({}) and epoch {}",
        HexId(mark->lineage.id), node::OriginName(mark->lineage.origin),
        HexId(mark->nonce));
  }
  return "the empty entry of a new leader";
}

}  // namespace strata::utl
