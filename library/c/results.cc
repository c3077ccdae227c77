#include "library/c/results.h"

#include <algorithm>
#include <cstring>
#include <variant>

#include "library/c/times.h"

namespace strata::c {
namespace {

// The most that AddCopy allocates for records that may never come.
constexpr size_t kReservedRecordsMax = 1024;
constexpr size_t kReservedBytesMax = size_t{1} << 20;

strata_record ToRecord(const KeyValue& kv) {
  // An empty view may be null, which memcpy and printf do not accept.
  const auto bytes = [](std::string_view view) {
    return strata_bytes{view.empty() ? "" : view.data(), view.size()};
  };
  return {.key = bytes(kv.key),
          .value = bytes(kv.value),
          .create_revision = kv.create_revision.value(),
          .mod_revision = kv.mod_revision.value(),
          .version = kv.version,
          .lease = kv.lease.value(),
          .deleted = 0,
          .previous = nullptr};
}

// Consecutive changes share one copy.
strata_bytes KeepName(const std::string& name,
                      std::forward_list<std::string>* names) {
  if (name.empty()) return {"", 0};
  if (names->empty() || names->front() != name) names->push_front(name);
  return {names->front().data(), name.size()};
}

}  // namespace

Status Result::Set(const RangeResult& range) {
  result_.type = STRATA_RANGE;
  result_.revision = range.revision.value();
  result_.count = range.count;
  result_.more = range.more;
  return AddAll(range);
}

Status Result::Set(const PutResult& put) {
  result_.type = STRATA_PUT;
  result_.revision = put.revision.value();
  return AddAll(put.prev);
}

Status Result::Set(const DeleteRangeResult& deleted) {
  result_.type = STRATA_DELETE;
  result_.revision = deleted.revision.value();
  result_.count = deleted.deleted;
  return AddAll(deleted.prev);
}

Status Result::Set(const TxnResult& txn) {
  result_.type = STRATA_TXN;
  result_.revision = txn.revision.value();
  result_.succeeded = txn.succeeded;
  for (const OpResult& response : txn.responses) {
    Result& nested = *nested_.emplace_back(std::make_unique<Result>());
    RETURN_IF_ERROR(std::visit(
        [&nested](const auto& each) { return nested.Set(each); }, response));
    responses_.push_back(nested.Finish());
  }
  return Status::Ok();
}

void Result::Set(FoundRecords found) {
  records_.reserve(found.size());
  owners_.reserve(found.size());
  for (std::optional<Record>& record : found) {
    records_.push_back(ToRecord(record ? **record : KeyValue()));
    records_.back().deleted = !record.has_value();
    if (record) owners_.push_back(*std::move(record));
  }
}

Status Result::AddAll(const RangeResult& range) {
  ASSIGN_OR_RETURN(owners_, Decode(range));
  records_.reserve(owners_.size());
  for (const Record& record : owners_) records_.push_back(ToRecord(*record));
  return Status::Ok();
}

void Result::AddCopy(const KeyValue& kv, size_t expected) {
  const size_t size = kv.key.size() + kv.value.size();
  if (!copies_.has_value()) {
    expected = std::min(expected, kReservedRecordsMax);
    records_.reserve(expected);
    copies_.emplace(std::min(expected * size, kReservedBytesMax) + size + 1);
  }
  char* const key = static_cast<char*>(copies_->allocate(size, 1));
  char* const value = key + kv.key.size();
  strata_record& record = records_.emplace_back(ToRecord(kv));
  std::memcpy(key, record.key.data, record.key.size);
  std::memcpy(value, record.value.data, record.value.size);
  record.key.data = key;
  if (record.value.size > 0) record.value.data = value;
}

void Result::Add(const Record& record) {
  owners_.push_back(record);
  records_.push_back(ToRecord(*record));
}

void Result::Add(const WatchedChange& change) {
  Add(change.kv);
  records_.back().deleted = change.is_delete;
  SetPrevious(change.prev);
  stamps_.push_back(
      {ToMicroseconds(change.time), KeepName(change.user, &users_)});
  if (!change.by.empty() || !authors_.empty()) {
    authors_.resize(stamps_.size(), {"", 0});
    authors_.back() = KeepName(change.by, &author_names_);
  }
  if (!change.deadline && expiries_.empty()) return;
  expiries_.resize(stamps_.size());
  expiries_.back() = {ToMicroseconds(change.deadline), change.expired()};
}

void Result::Add(const KeyDiff& diff) {
  if (diff.after.has_value()) {
    Add(*diff.after);
  } else {
    // `before` owns the key.
    records_.emplace_back(ToRecord({.key = diff.key()})).deleted = 1;
  }
  SetPrevious(diff.before);
}

void Result::SetPrevious(const std::optional<Record>& previous) {
  if (!previous.has_value()) return;
  owners_.push_back(*previous);
  previous_.push_back(std::make_unique<strata_record>(ToRecord(**previous)));
  records_.back().previous = previous_.back().get();
}

const strata_result* Result::Finish() {
  result_.records = records_.data();
  result_.record_count = records_.size();
  result_.responses = responses_.data();
  result_.response_count = responses_.size();
  result_.stamps = stamps_.empty() ? nullptr : stamps_.data();
  return &result_;
}

ResultOr PublishRecord(const StatusOr<std::optional<Record>>& record) {
  RETURN_IF_ERROR(record.status());
  const auto result = std::make_shared<Result>();
  if (record->has_value()) result->Add(**record);
  return Publish(result);
}

ResultOr PublishRecords(StatusOr<FoundRecords> found) {
  RETURN_IF_ERROR(found.status());
  const auto result = std::make_shared<Result>();
  result->Set(*std::move(found));
  return Publish(result);
}

Status VisitRecord(const StatusOr<std::optional<Record>>& record,
                   strata_visit visit, void* context) {
  if (!record.ok()) return record.status();
  if (record->has_value()) {
    const strata_record lent = ToRecord(***record);
    visit(context, &lent);
  }
  return Status::Ok();
}

extern "C" const strata_error* strata_result_expiries(
    const strata_result* result, const strata_expiry** expiries) {
  return Create(expiries, [&]() -> StatusOr<const strata_expiry*> {
    const auto found = std::dynamic_pointer_cast<Result>(Lookup(result));
    if (found == nullptr) return BadHandle(result, "strata_result");
    return found->expiries();
  });
}

extern "C" const strata_error* strata_result_authors(
    const strata_result* result, const strata_bytes** authors) {
  return Create(authors, [&]() -> StatusOr<const strata_bytes*> {
    const auto found = std::dynamic_pointer_cast<Result>(Lookup(result));
    if (found == nullptr) return BadHandle(result, "strata_result");
    return found->authors();
  });
}

}  // namespace strata::c
