#include "bench/driver/verified_call.h"

#include <optional>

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
  end_ = int64_t{number} + 1;
  began_ = ledger_->Now();
}

void VerifiedCall::PrepareMissingGet(uint32_t number) {
  PrepareGet(number);
  key = key_ += '.';
  end_ = number;
}

void VerifiedCall::PrepareScan(uint32_t number, uint64_t length,
                               bool descending, uint64_t end) {
  PrepareGet(number);
  kind = Kind::kScan;
  limit = length;
  reverse = descending;
  end_ = descending ? -1 : static_cast<int64_t>(end);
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
    wrong_ =
        DataLossError("wrong result: a read of " + QuotedShort(key) +
                      " returned the unexpected key " + QuotedShort(found));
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
  const int64_t step = reverse ? -1 : 1;
  int64_t next = number_;
  const auto skip_to = [&](int64_t number) {
    for (; (number - next) * step > 0; next += step) {
      if (!ledger_->Allows(static_cast<uint32_t>(next), std::nullopt, began_)) {
        return Wrong(next, "is missing, although its put was acknowledged");
      }
    }
    return Status::Ok();
  };
  for (const FoundRow& row : rows_) {
    RETURN_IF_ERROR(skip_to(row.number));
    if (row.number != next) return Wrong(row.number, "is out of order");
    if (!ledger_->Allows(row.number, row.version, began_)) {
      return Wrong(next,
                   "has a stale value: a later write was acknowledged before "
                   "the read began");
    }
    next += step;
  }
  return rows_.size() < limit ? skip_to(end_) : Status::Ok();
}

Status VerifiedCall::Wrong(int64_t number, std::string_view what) const {
  std::string name;
  dataset_->MakeKey(static_cast<uint32_t>(number), &name);
  return DataLossError("wrong result: key " + QuotedShort(name) + " " +
                       std::string(what));
}

}  // namespace strata::bench
