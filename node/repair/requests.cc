#include "node/repair/requests.h"

#include "engine/history/coding.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/command.h"

namespace strata::node::repair {

KeyWrites::KeyWrites(const etcdserverpb::InternalRaftRequest& request)
    : any(request.has_delete_range()) {
  if (any) deletes.push_back(&request.delete_range());
  if (request.has_put()) Add(request.put());
  if (request.has_txn()) Add(request.txn());
}

void KeyWrites::Add(const etcdserverpb::PutRequest& put) {
  any = true;
  puts.push_back(&put);
  if (deletes.empty()) ++leading_puts;
  reads_keys |= put.ignore_value() || put.ignore_lease();
  has_one_outcome &= !put.ignore_value();
}

void KeyWrites::Add(const etcdserverpb::TxnRequest& txn) {
  for (const auto& compare : txn.compare()) compares.push_back(&compare);
  reads_keys |= !compares.empty();
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) Add(op.request_put());
      if (op.has_request_txn()) Add(op.request_txn());
      any |= op.has_request_delete_range();
      if (op.has_request_delete_range())
        deletes.push_back(&op.request_delete_range());
      has_one_outcome &= op.has_request_range() ||
                         (branch == &txn.success() && !op.has_request_txn());
      reads_keys |= op.request_range().revision() > 0;
    }
  }
}

std::optional<engine::keep::KeepChange> KeepChangeOf(
    const etcdserverpb::InternalRaftRequest& request) {
  if (!ChangesKept(request)) return std::nullopt;
  auto change = engine::keep::DecodeRow<engine::keep::KeepChange>(
      "", request.header().keep_change());
  return change.ok() ? std::optional(*std::move(change)) : std::nullopt;
}

Status ForEachRequest(const DamagedLog& log, LogIndex after,
                      const VisitRequest& visit) {
  Command command;
  return log.ForEach(after, "searching", [&](const raft::Entry& entry) {
    if (!DecodeCommand(entry, &command).ok()) return Status::Ok();
    const auto* request =
        std::get_if<etcdserverpb::InternalRaftRequest>(&command);
    return request == nullptr ? Status::Ok() : visit(entry.index, *request);
  });
}

}  // namespace strata::node::repair
