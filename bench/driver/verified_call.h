#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "bench/driver/ledger.h"
#include "bench/driver/target.h"
#include "bench/workloads/dataset.h"

namespace strata::bench {

// A call on numbered keys whose result is checked against a ledger. It can be
// prepared again after Finish. Used by one thread.
class VerifiedCall : public Call {
 public:
  VerifiedCall(const Dataset* dataset, Ledger* ledger)
      : dataset_(dataset), ledger_(ledger) {}

  void PrepareGet(uint32_t number);
  // A get of a key that is never written.
  void PrepareMissingGet(uint32_t number);
  // No record from `end` on has been written yet.
  void PrepareScan(uint32_t number, uint64_t length, bool descending,
                   uint64_t end);
  void PrepareWrite(const std::vector<uint32_t>& numbers, bool erase);

  void Row(std::string_view found, std::string_view value) final;

  // Call it after the target reported success. Returns DataLoss if a row is
  // wrong, stale, missing or out of order.
  Status Finish();

  uint32_t number() const { return number_; }  // of a read's key
  // The keys that the call read or wrote.
  uint64_t keys() const { return rows_.size() + changes.size(); }

 protected:
  ~VerifiedCall() = default;

 private:
  struct FoundRow {
    uint32_t number = 0;
    uint32_t version = 0;
  };

  void Reset(Kind new_kind);
  Status CheckRows() const;
  Status Wrong(int64_t number, std::string_view what) const;

  const Dataset* const dataset_;
  Ledger* const ledger_;

  std::string key_;
  uint32_t number_ = 0;
  uint64_t records_ = 0;  // a scan's `end`
  bool missing_ = false;  // the key of a get is never written
  uint32_t began_ = 0;
  std::vector<FoundRow> rows_;
  Status wrong_;

  std::vector<uint32_t> written_;
  std::vector<std::string> bytes_;  // a key and a value for each change
  std::vector<Change> changes_;
};

}  // namespace strata::bench
