#include "node/limits/load/txn_reads.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "engine/errors.h"
#include "engine/store/lease_table.h"

namespace strata::node {
namespace {

// Upper bounds of what the encoding adds to an operation, to a key-value, and
// to the key and value of a put.
constexpr uint64_t kOpBytes = 64;
constexpr uint64_t kKeyFrameBytes = 5;
constexpr uint64_t kKeyValueFieldBytes = 56;

using NestedRequest = std::unique_ptr<TxnRequest>;
using NestedResult = std::unique_ptr<TxnResult>;

bool Covers(const KeyRange& outer, const KeyRange& inner) {
  if (!outer.Contains(inner.key)) return false;
  if (inner.single() || outer.open_ended()) return true;
  return !outer.single() && !inner.open_ended() && inner.end <= outer.end;
}

}  // namespace

TxnReads::TxnReads(const engine::Store& store, TxnRequest request,
                   Purpose purpose, std::optional<Timestamp> hide_until)
    : request_(std::move(request)),
      purpose_(purpose),
      store_(&store),
      hide_until_(hide_until),
      reader_(store.Pin()) {
  result_.revision = reader_->revision();
  branching_.push_back({.request = &request_, .result = &result_});
}

TxnReads::TxnReads(TxnRequest request, DeferredResult applied)
    : request_(std::move(request)),
      reader_(std::move(applied.reader)),
      result_(std::move(applied.result)) {}

StatusOr<bool> TxnReads::Step(size_t work) {
  if (!planned_) {
    ASSIGN_OR_RETURN(planned_, ChooseBranches(&work));
    if (!planned_) return false;
    Plan(request_, &result_);
    RETURN_IF_ERROR(put_error_);
    RETURN_IF_ERROR(range_error_);
  }
  for (; next_read_ < reads_.size(); ++next_read_) {
    ASSIGN_OR_RETURN(const bool done, StepRead(reads_[next_read_], &work));
    if (!done) return false;
  }
  return true;
}

StatusOr<bool> TxnReads::StepRead(const Read& read, size_t* work) {
  if (hide_until_ && read.request.revision <= Revision(0)) {
    if (!overdue_)
      overdue_.emplace(reader_.get(), read.request.range, *hide_until_);
    ASSIGN_OR_RETURN(const bool found, overdue_->Step(work));
    if (!found) return false;
  }
  if (scan_ == nullptr) scan_ = Begin(read);
  ASSIGN_OR_RETURN(const bool done, scan_->Step(work));
  if (!done) return false;
  Finish(read);
  if (overdue_)
    RETURN_IF_ERROR(overdue_->Hide(read.request.limit, read.result));
  overdue_.reset();
  return true;
}

StatusOr<std::optional<bool>> TxnReads::StepCompare(const Compare& compare,
                                                    size_t* work) {
  std::optional<bool> holds;
  if (hide_until_) {
    if (!overdue_) overdue_.emplace(reader_.get(), &compare, *hide_until_);
    ASSIGN_OR_RETURN(const bool done, overdue_->Step(work));
    if (!done) return holds;
    holds = overdue_->holds();
    overdue_.reset();
    return holds;
  }
  if (compare_ == nullptr) compare_ = reader_->Scan(compare);
  ASSIGN_OR_RETURN(const bool done, compare_->Step(work));
  if (done) holds = std::exchange(compare_, nullptr)->holds();
  return holds;
}

StatusOr<bool> TxnReads::ChooseBranches(size_t* work) {
  for (; !branching_.empty(); branching_.pop_front()) {
    Branching& txn = branching_.front();
    const std::vector<Compare>& compares = txn.request->compare;
    bool holds = true;
    for (; holds && txn.next_compare < compares.size(); ++txn.next_compare) {
      ASSIGN_OR_RETURN(const std::optional<bool> outcome,
                       StepCompare(compares[txn.next_compare], work));
      if (!outcome.has_value()) return false;
      holds = *outcome;
    }
    AddEmptyResponses(txn, holds);
  }
  return true;
}

void TxnReads::AddEmptyResponses(const Branching& txn, bool succeeded) {
  txn.result->succeeded = succeeded;
  std::vector<OpResult>& responses = txn.result->responses;
  for (const Op& op : succeeded ? txn.request->success : txn.request->failure) {
    if (const auto* nested = std::get_if<NestedRequest>(&op)) {
      auto result = std::make_unique<TxnResult>();
      branching_.push_back({.request = nested->get(), .result = result.get()});
      responses.emplace_back(std::move(result));
    } else if (std::holds_alternative<PutRequest>(op)) {
      responses.emplace_back(PutResult());
    } else if (std::holds_alternative<DeleteRangeRequest>(op)) {
      responses.emplace_back(DeleteRangeResult());
    } else {
      responses.emplace_back(RangeResult());
    }
  }
}

void TxnReads::Plan(const TxnRequest& txn, TxnResult* result) {
  const std::vector<Op>& ops = result->succeeded ? txn.success : txn.failure;
  for (size_t i = 0; i < ops.size(); ++i) {
    OpResult& response = result->responses[i];
    bytes_ += kOpBytes;
    if (const auto* nested = std::get_if<NestedRequest>(&ops[i])) {
      Plan(**nested, std::get<NestedResult>(response).get());
    } else if (const auto* range = std::get_if<RangeRequest>(&ops[i])) {
      PlanRead(*range, &std::get<RangeResult>(response));
    } else if (const auto* put = std::get_if<PutRequest>(&ops[i])) {
      if (put->prev_kv) {
        PlanRead({.range = {put->key, {}}},
                 &std::get<PutResult>(response).prev);
      }
      if (purpose_.has_value()) {
        PreviewPut(*put);
      } else {
        ++changes_;
      }
    } else {
      const auto& erase = std::get<DeleteRangeRequest>(ops[i]);
      auto& erased = std::get<DeleteRangeResult>(response);
      if (erase.prev_kv) PlanRead({.range = erase.range}, &erased.prev);
      if (purpose_.has_value()) deletes_.push_back(erase.range);
      changes_ += static_cast<uint32_t>(erased.deleted);
    }
  }
}

void TxnReads::PlanRead(const RangeRequest& request, RangeResult* result) {
  if (!purpose_.has_value() && !IsDeferred(request.range)) {
    for (const std::string_view kv : result->kvs) bytes_ += kv.size();
    keys_ += result->kvs.size();
    return;
  }
  // Unlike a range by itself, one in a transaction is refused for a negative
  // revision below the compacted one (-1 if there was none).
  if (purpose_ != Purpose::kRange && request.revision != Revision(0) &&
      range_error_.ok()) {
    range_error_ = engine::CheckRevision(request.revision, reader_->revision(),
                                         reader_->compacted());
  }
  if (purpose_ == Purpose::kPreview && request.revision <= Revision(0)) {
    PreviewRead(request);
    const auto covers = [&](const KeyRange& deleted) {
      return Covers(deleted, request.range);
    };
    if (std::ranges::any_of(deletes_, covers)) return;
  }
  reads_.push_back({.request = request, .result = result, .changes = changes_});
}

void TxnReads::PreviewPut(const PutRequest& put) {
  puts_.push_back(&put);
  if (put_error_.ok() && (put.ignore_value || put.ignore_lease)) {
    const auto found =
        store_->Range({.range = {put.key, {}}, .count_only = true});
    put_error_ = found.status();
    if (found.ok() && found->count == 0) put_error_ = errors::KeyNotFound();
  }
  if (put_error_.ok() && put.lease != LeaseId(0) &&
      !store_->leases().Find(put.lease).has_value()) {
    put_error_ = errors::LeaseNotFound();
  }
}

// Adds the transaction's own puts that the read will return.
void TxnReads::PreviewRead(const RangeRequest& request) {
  if (request.count_only) return;
  for (const PutRequest* put : puts_) {
    if (!request.range.Contains(put->key)) continue;
    bytes_ += kKeyValueFieldBytes + put->key.size() +
              (request.keys_only ? 0 : put->value.size());
    ++keys_;
  }
}

std::unique_ptr<engine::RangeScan> TxnReads::Begin(const Read& read) const {
  if (purpose_ == Purpose::kRange && !overdue_) {
    return reader_->Scan(read.request, std::nullopt);
  }
  RangeRequest request = read.request;
  request.uncounted = purpose_ == Purpose::kPreview;
  if (overdue_) request.limit = overdue_->Widen(request.limit);
  if (read.changes == 0) return reader_->Scan(request, reader_->revision());
  return reader_->Scan(request, reader_->revision() + 1,
                       read.changes == changes_ ? 0 : read.changes);
}

void TxnReads::Finish(const Read& read) {
  bytes_ += scan_->bytes();
  keys_ += scan_->keys();
  memory_bytes_ += scan_->memory_bytes();
  if (purpose_ != Purpose::kPreview) *read.result = scan_->Take();
  scan_ = nullptr;
}

uint64_t TxnReads::response_keys() const {
  return keys_ + (scan_ == nullptr ? 0 : scan_->keys());
}

uint64_t TxnReads::response_bytes() const {
  return kOpBytes + bytes_ + (scan_ == nullptr ? 0 : scan_->bytes()) +
         response_keys() * kKeyFrameBytes;
}

uint64_t TxnReads::memory_bytes() const {
  return memory_bytes_ + (scan_ == nullptr ? 0 : scan_->memory_bytes()) +
         (overdue_ ? overdue_->memory_bytes() : 0);
}

TxnResult TxnReads::Take() {
  if (purpose_.has_value() && purpose_ != Purpose::kPreview) {
    reader_->CountRanges(reads_.size());
  }
  return std::move(result_);
}

}  // namespace strata::node
