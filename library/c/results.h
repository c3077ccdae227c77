#pragma once

#include <cstddef>
#include <forward_list>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <vector>

#include "library/c/handles.h"
#include "strata/c.h"
#include "strata/db.h"

namespace strata::c {

// A strata_result and the memory that it points to. One thread builds it; it is
// immutable after Finish.
class Result : public Object {
 public:
  Status Set(const RangeResult& range);
  Status Set(const PutResult& put);
  Status Set(const DeleteRangeResult& deleted);
  Status Set(const TxnResult& txn);
  void Set(FoundRecords found);

  // Copies the bytes. The first call allocates for `expected` such records.
  void AddCopy(const KeyValue& kv, size_t expected);
  void Add(const Record& record);
  void Add(const WatchedChange& change);
  void Add(const KeyDiff& diff);
  size_t size() const { return records_.size(); }
  void set_revision(Revision revision) { result_.revision = revision.value(); }

  const strata_expiry* expiries() const {
    return expiries_.empty() ? nullptr : expiries_.data();
  }

  const strata_bytes* authors() const {
    return authors_.empty() ? nullptr : authors_.data();
  }

  // Call last.
  const strata_result* Finish();

 private:
  Status Set(const std::unique_ptr<TxnResult>& txn) { return Set(*txn); }
  Status AddAll(const RangeResult& range);
  // Of the last record.
  void SetPrevious(const std::optional<Record>& previous);

  strata_result result_ = {};
  std::vector<strata_record> records_;
  std::vector<std::unique_ptr<strata_record>> previous_;
  std::vector<Record> owners_;  // of the bytes of both
  std::optional<std::pmr::monotonic_buffer_resource> copies_;  // of AddCopy
  std::vector<strata_stamp> stamps_;
  std::vector<strata_expiry> expiries_;   // empty if no change has a deadline
  std::forward_list<std::string> users_;  // of stamps_, the last one first
  std::vector<strata_bytes> authors_;     // empty if no change has one
  std::forward_list<std::string> author_names_;
  std::vector<std::unique_ptr<Result>> nested_;
  std::vector<const strata_result*> responses_;
};

using ResultOr = StatusOr<const strata_result*>;

// These hand a result to the C program, which frees it.
inline const strata_result* Publish(const std::shared_ptr<Result>& result) {
  return Publish(result->Finish(), result);
}
ResultOr PublishRecord(const StatusOr<std::optional<Record>>& record);
ResultOr PublishRecords(StatusOr<FoundRecords> found);

// Lends the record to the C program, if there is one.
Status VisitRecord(const StatusOr<std::optional<Record>>& record,
                   strata_visit visit, void* context);

template <typename Response>
ResultOr PublishResponse(const StatusOr<Response>& response) {
  RETURN_IF_ERROR(response.status());
  const auto result = std::make_shared<Result>();
  RETURN_IF_ERROR(result->Set(*response));
  return Publish(result);
}

}  // namespace strata::c
