#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "node/limits/load/budget.h"
#include "node/limits/load/read_pool.h"
#include "node/limits/load/txn_reads.h"

// Runs the reads of a call within its budget. Short reads, by the count of
// index entries and bytes, finish on the caller's thread; others run in slices
// on the pool, and stop when the call is cancelled.
//
// `done` is called once, unless the pool is stopped. If it gets a result, the
// memory for the response is reserved. `call` is used until then; null means
// that there is no budget.
namespace strata::node {

using BeginReads = std::function<StatusOr<std::unique_ptr<TxnReads>>()>;
using ReadsDone = std::function<void(StatusOr<TxnResult>)>;

// For a read, or a write that has not been proposed: may refuse it. A long read
// starts over when its turn comes, so that it holds nothing while it is queued;
// `begin` is then called again.
void ReadOrRefuse(ReadPool* pool, CallBudget* call, BeginReads begin,
                  ReadsDone done);

// The same for a page of a diff (node/limits/load/diff_reads.h).
class DiffReads;
struct DiffPage;
void ReadDiffOrRefuse(
    ReadPool* pool, CallBudget* call,
    std::function<StatusOr<std::unique_ptr<DiffReads>>()> begin,
    std::function<void(StatusOr<DiffPage>)> done);

// For a write that has been applied. Its response was admitted before, and
// fails only if the data has grown far past the budget since, or is damaged.
// The error is then AppliedWithoutResponse.
void ReadAfterApply(ReadPool* pool, CallBudget* call,
                    std::unique_ptr<TxnReads> reads, ReadsDone done);

// Unknown, which no client retries; says that the write was applied.
Status AppliedWithoutResponse(const Status& cause);

}  // namespace strata::node
