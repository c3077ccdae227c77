#include "node/limits/load/budgeted_reads.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/format.h"
#include "node/limits/load/diff_reads.h"

namespace strata::node {
namespace {

// The work (see RangeScan) that a thread does between other calls: about 250
// small key-values. And the work of one slice on the pool.
constexpr size_t kShortWork = 512;
constexpr size_t kSliceWork = 4096;
// Replaces kShortWork under load (IsBusy), so that a flood of requests does not
// occupy the thread that receives them.
constexpr size_t kTinyWork = 64;

// `Reads` is TxnReads or DiffReads.
template <typename Reads>
using BeginOf = std::function<StatusOr<std::unique_ptr<Reads>>()>;
template <typename Reads>
using ResultOf = StatusOr<decltype(std::declval<Reads>().Take())>;
template <typename Reads>
using DoneOf = std::function<void(ResultOf<Reads>)>;

// Does `work` and charges for it. The response is only measured until it is
// complete, so a read that ends in a refusal takes no memory for it.
template <typename Reads>
StatusOr<bool> ChargedStep(Reads* reads, size_t work, CallBudget* call) {
  ASSIGN_OR_RETURN(const bool complete, reads->Step(work));
  if (call == nullptr) return complete;
  const uint64_t total =
      reads->memory_bytes() +
      call->CostOf(reads->response_bytes(), reads->response_keys());
  RETURN_IF_ERROR(call->CheckSize(total));
  RETURN_IF_ERROR(call->Reserve(complete ? total : reads->memory_bytes()));
  return complete;
}

// Releases the reads before `done`, which may end the call that they borrow
// from. `outcome` is an error, or says that they are complete.
template <typename Reads>
void Deliver(std::unique_ptr<Reads> reads, const Status& outcome,
             const DoneOf<Reads>& done) {
  ResultOf<Reads> result =
      outcome.ok() ? ResultOf<Reads>(reads->Take()) : outcome;
  reads = nullptr;
  done(std::move(result));
}

template <typename Reads>
struct LongRead {
  ReadPool::Next RunSlice();

  CallBudget* call = nullptr;
  BeginOf<Reads> begin = nullptr;
  std::unique_ptr<Reads> reads = nullptr;
  DoneOf<Reads> done = nullptr;
};

template <typename Reads>
ReadPool::Next LongRead<Reads>::RunSlice() {
  Status status;
  if (call != nullptr && call->cancelled()) {
    status = Status(Code::kCanceled, "context canceled");
  } else if (reads == nullptr) {
    if (call != nullptr && !call->WithinShare()) return ReadPool::Next::kWait;
    auto begun = begin();
    status = begun.status();
    if (begun.ok()) reads = std::move(*begun);
  }
  if (status.ok()) {
    const StatusOr<bool> complete = ChargedStep(reads.get(), kSliceWork, call);
    if (complete.ok() && !*complete) return ReadPool::Next::kMore;
    status = complete.status();
  }
  Deliver(std::move(reads), status, done);
  return ReadPool::Next::kDone;
}

template <typename Reads>
void Enqueue(ReadPool* pool, LongRead<Reads> read,
             ReadPool::Priority priority) {
  const void* connection =
      read.call == nullptr ? nullptr : read.call->account();
  const auto shared = std::make_shared<LongRead<Reads>>(std::move(read));
  pool->Add(connection, [shared] { return shared->RunSlice(); }, priority);
}

bool IsBusy(ReadPool* pool, const CallBudget* call) {
  if (call == nullptr || call->account() == nullptr) return false;
  const Budget& budget = call->account()->budget();
  return budget.used() > budget.limit() / 2 || !call->WithinShare() ||
         pool->HasJobsOf(call->account());
}

template <typename Reads>
bool MustWaitForShare(const Reads& reads, const CallBudget* call) {
  return call != nullptr && reads.response_bytes() > CallBudget::kFreeBytes &&
         !call->WithinShare();
}

template <typename Reads>
void RunOrRefuse(ReadPool* pool, CallBudget* call, BeginOf<Reads> begin,
                 DoneOf<Reads> done) {
  StatusOr<std::unique_ptr<Reads>> reads = begin();
  if (!reads.ok()) return done(reads.status());
  StatusOr<bool> complete = (*reads)->Step(kTinyWork);
  if (complete.ok() && !*complete && !IsBusy(pool, call)) {
    complete = (*reads)->Step(kShortWork - kTinyWork);
  }
  if (complete.ok() && (!*complete || MustWaitForShare(**reads, call))) {
    *reads = nullptr;
    return Enqueue<Reads>(
        pool,
        {.call = call, .begin = std::move(begin), .done = std::move(done)},
        ReadPool::Priority::kNormal);
  }
  if (complete.ok()) complete = ChargedStep(reads->get(), /*work=*/0, call);
  Deliver(std::move(*reads), complete.status(), done);
}

}  // namespace

void ReadOrRefuse(ReadPool* pool, CallBudget* call, BeginReads begin,
                  ReadsDone done) {
  RunOrRefuse<TxnReads>(pool, call, std::move(begin), std::move(done));
}

void ReadDiffOrRefuse(ReadPool* pool, CallBudget* call,
                      BeginOf<DiffReads> begin, DoneOf<DiffReads> done) {
  RunOrRefuse<DiffReads>(pool, call, std::move(begin), std::move(done));
}

void ReadAfterApply(ReadPool* pool, CallBudget* call,
                    std::unique_ptr<TxnReads> reads, ReadsDone done) {
  if (call != nullptr) call->MarkApplied();
  done = [done = std::move(done)](StatusOr<TxnResult> result) {
    if (!result.ok()) return done(AppliedWithoutResponse(result.status()));
    done(std::move(result));
  };
  const StatusOr<bool> complete = ChargedStep(reads.get(), kShortWork, call);
  if (!complete.ok() || *complete) {
    return Deliver(std::move(reads), complete.status(), done);
  }
  Enqueue<TxnReads>(
      pool, {.call = call, .reads = std::move(reads), .done = std::move(done)},
      ReadPool::Priority::kUrgent);
}

Status AppliedWithoutResponse(const Status& cause) {
  // Clients look for "too many requests" to decide on a retry.
  const std::string why = cause.code() == Code::kResourceExhausted
                              ? "it does not fit into --grpc-memory-bytes"
                              : cause.message();
  return Status(Code::kUnknown,
                Format("etcdserver: the request was applied, but its response "
                       "cannot be returned ({}); do not send it again",
                       why));
}

}  // namespace strata::node
