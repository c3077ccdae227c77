#include "bench/driver/verified_call.h"

#include <algorithm>
#include <optional>

#include "base/format.h"
#include "base/text.h"

namespace strata::bench {

void VerifiedCall::Reset(Kind new_kind) {
  kind = new_kind;
  reverse = false;
  changes = {};
  rows_.clear();
}

void VerifiedCall::PrepareGet(uint32_t number) {
  Reset(Kind::kGet);
  dataset_->MakeKey(number, &key_);
  key = key_;
  limit = 1;
  number_ = number;
  missing_ = false;
  began_ = ledger_->Now();
}

void VerifiedCall::PrepareMissingGet(uint32_t number) {
  PrepareGet(number);
  key = key_ += '.';
  missing_ = true;
}

void VerifiedCall::PrepareScan(uint32_t number, uint64_t length,
                               bool descending, uint64_t end) {
  PrepareGet(number);
  kind = Kind::kScan;
  limit = length;
  reverse = descending;
  records_ = end;
}

void VerifiedCall::PrepareWrite(const std::vector<uint32_t>& numbers,
                                bool erase) {
  Reset(Kind::kWrite);
  written_ = numbers;
  bytes_.resize(2 * numbers.size());
  changes_.resize(numbers.size());
  for (size_t i = 0; i < numbers.size(); ++i) {
    bool existed = false;
    const uint32_t version = ledger_->BeginWrite(numbers[i], erase, &existed);
    dataset_->MakeKey(numbers[i], &bytes_[2 * i]);
    changes_[i] = {.erase = erase, .key = bytes_[2 * i], .existed = existed};
    if (erase) continue;
    dataset_->MakeValue(numbers[i], version, &bytes_[2 * i + 1]);
    changes_[i].value = bytes_[2 * i + 1];
  }
  changes = changes_;
}

// This is part of the measured latency, so the ledger is consulted later.
void VerifiedCall::Row(std::string_view found, std::string_view value) {
  if (!wrong_.ok()) return;
  const std::optional<uint32_t> number = dataset_->NumberOf(found);
  if (!number.has_value() || rows_.size() == limit ||
      (kind == Kind::kGet && found != key)) {
    wrong_ = DataLossError(
        Format("wrong result: a read of {} returned the unexpected key {}",
               QuotedShort(key), QuotedShort(found)));
    return;
  }
  const std::optional<uint32_t> version = dataset_->VersionOf(*number, value);
  if (!version.has_value()) {
    wrong_ = Wrong(*number, "has a value that was never written to it");
    return;
  }
  rows_.push_back({*number, *version});
}

Status VerifiedCall::Finish() {
  if (kind != Kind::kWrite) return wrong_.ok() ? CheckRows() : wrong_;
  for (const uint32_t number : written_) ledger_->EndWrite(number);
  return Status::Ok();
}

Status VerifiedCall::CheckRows() const {
  // A scan may return keys that were inserted after it began.
  uint64_t highest = std::max<uint64_t>(number_ + 1, records_);
  for (const FoundRow& row : rows_)
    highest = std::max<uint64_t>(highest, row.number + 1);
  const uint64_t layers = dataset_->LayersBelow(highest);
  const auto position_of = [&](uint32_t number) {
    return static_cast<int64_t>(dataset_->PositionOf(number, layers));
  };
  const int64_t step = reverse ? -1 : 1;
  int64_t next = position_of(number_);
  const auto skip_to = [&](int64_t position) {
    for (; (position - next) * step > 0; next += step) {
      const auto number = static_cast<uint32_t>(
          dataset_->NumberAt(static_cast<uint64_t>(next), layers));
      if (!ledger_->Allows(number, std::nullopt, began_)) {
        return Wrong(number, "is missing, although its put was acknowledged");
      }
    }
    return Status::Ok();
  };
  for (const FoundRow& row : rows_) {
    const int64_t position = position_of(row.number);
    RETURN_IF_ERROR(skip_to(position));
    if (position != next) return Wrong(row.number, "is out of order");
    if (!ledger_->Allows(row.number, row.version, began_)) {
      return Wrong(row.number,
                   "has a stale value: a later write was acknowledged before "
                   "the read began");
    }
    next += step;
  }
  if (rows_.size() == limit || missing_) return Status::Ok();
  if (kind == Kind::kGet) return skip_to(next + 1);
  return skip_to(
      reverse ? -1
              : static_cast<int64_t>(dataset_->EndPosition(records_, layers)));
}

Status VerifiedCall::Wrong(int64_t number, std::string_view what) const {
  std::string name;
  dataset_->MakeKey(static_cast<uint32_t>(number), &name);
  return DataLossError(
      Format("wrong result: key {} {}", QuotedShort(name), what));
}

}  // namespace strata::bench
