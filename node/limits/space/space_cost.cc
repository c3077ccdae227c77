#include "node/limits/space/space_cost.h"

#include "node/state/command.h"

namespace strata::node {
namespace {

// The headers of a record in the database and of its tombstone.
constexpr int64_t kRecordOverhead = 128;

// Counts both branches, and nested transactions.
int64_t CountPuts(const etcdserverpb::TxnRequest& txn) {
  int64_t puts = 0;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) ++puts;
      if (op.has_request_txn()) puts += CountPuts(op.request_txn());
    }
  }
  return puts;
}

}  // namespace

int64_t SpaceCost(const etcdserverpb::InternalRaftRequest& request,
                  uint64_t encoded_bytes) {
  int64_t records = request.has_put() || request.has_lease_grant() ? 1 : 0;
  if (request.has_txn()) records += CountPuts(request.txn());
  return SpaceCost(records, encoded_bytes);
}

int64_t SpaceCost(int64_t records, uint64_t encoded_bytes) {
  if (records == 0) return 0;
  return CostOfBytes(encoded_bytes) + records * kRecordOverhead;
}

EntryEffect EffectOf(const raft::Entry& entry) {
  Outline outline;
  if (!DecodeOutline(entry, &outline).ok()) return {};
  if (outline.batch)
    return {.cost = SpaceCost(outline.batch->puts(), entry.data.size())};
  const auto* request = outline.request();
  if (request == nullptr) return {};
  return {.cost = SpaceCost(*request, entry.data.size()),
          .compacts = request->has_compaction()};
}

}  // namespace strata::node
