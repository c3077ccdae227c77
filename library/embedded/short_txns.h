#pragma once

#include <cstdint>
#include <optional>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/plain_ops.h"
#include "strata/db.h"

// The two common shapes of a Txn that need no protobuf message. A request has
// one of them only if node::CheckTxn would accept it.
namespace strata::embed {

// Whether the request only gets the current records of several single keys.
bool OnlyGets(const TxnRequest& request, uint64_t max_ops);
// Reads them with one GetMany. REQUIRES: OnlyGets(request)
StatusOr<TxnResult> RunGets(const Db& db, const TxnRequest& request);

// If the request compares single keys, and then puts or deletes one key, this
// returns that write. Its other branch is empty, or has one get.
std::optional<engine::PlainOp> GuardedWriteOf(const TxnRequest& request,
                                              uint64_t max_ops);
// The result of such a request, once its compares have held.
TxnResult ResultOfGuardedWrite(const engine::PlainOp& op,
                               const WriteResult& written);

}  // namespace strata::embed
