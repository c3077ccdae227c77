#include "plugins/postgres/log.h"

#include <algorithm>
#include <chrono>
#include <string>

namespace strata::postgres {
namespace {

// How often Read queries if no notification arrives.
constexpr Duration kPollInterval = std::chrono::milliseconds(500);
// PostgreSQL's limit for a value is 1 GiB.
constexpr uint64_t kAppendBytesMax = 1'000'000'000;
constexpr uint64_t kReadBytesMax = 64 << 20;
// Leaves room for arithmetic in a bigint.
constexpr uint64_t kIndexMax = uint64_t{1} << 62;

// The columns of Statements::read.
enum Column { kLastOfLog, kDeliveredAt, kIndex, kAppendedAt, kEntry };

}  // namespace

Log::Log(Database* database)
    : sql_(database->sql),
      appender_(database),
      barrier_(database),
      reader_(database, Session::Listen::kYes) {}

Status Log::Append(std::span<const std::string_view> entries) {
  STRATA_RETURN_IF_ERROR(delivered().status());
  const std::string array = EncodeByteaArray(entries);
  if (array.size() > kAppendBytesMax) {
    return InvalidArgumentError("a batch of " + std::to_string(array.size()) +
                                " bytes exceeds the limit of 1 GB");
  }
  return appender_.Run(sql_.append, {array}).status();
}

StatusOr<Log::Entries> Log::Read(uint64_t after, uint64_t max_bytes,
                                 Duration wait) {
  const Deadline deadline = DeadlineAfter(wait);
  while (true) {
    // Whatever committed since the previous query has sent a notification.
    if (end_.has_value() && *end_ <= after) {
      reader_.AwaitAppend(std::min(deadline, DeadlineAfter(kPollInterval)));
    }
    STRATA_ASSIGN_OR_RETURN(Entries entries, ReadOnce(after, max_bytes));
    if (!entries.empty() || HasPassed(deadline)) return entries;
  }
}

StatusOr<Log::Entries> Log::ReadOnce(uint64_t after, uint64_t max_bytes) {
  end_ = std::nullopt;
  STRATA_ASSIGN_OR_RETURN(const Delivered expected, delivered());
  STRATA_ASSIGN_OR_RETURN(
      const Rows rows,
      reader_.Run(sql_.read, {EncodeBigint(expected.index),
                              EncodeBigint(std::min(after, kIndexMax)),
                              EncodeBigint(std::clamp<uint64_t>(
                                  max_bytes, 1, kReadBytesMax))}));
  STRATA_RETURN_IF_ERROR(Verify(expected, rows));
  end_ = rows.Number(0, kLastOfLog);
  Entries entries;
  if (*end_ <= after) return entries;
  int row = 0;
  for (; row < rows.size() && rows.Number(row, kIndex) == after + 1; ++row) {
    entries.push_back({++after, std::string(rows.Bytes(row, kEntry))});
  }
  if (entries.empty()) return MissingEntryError(after + 1);
  if (after > expected.index) {
    const std::lock_guard lock(mutex_);
    delivered_ = {after, rows.Number(row - 1, kAppendedAt)};
  }
  return entries;
}

Status Log::MissingEntryError(uint64_t index) {
  STRATA_ASSIGN_OR_RETURN(const Rows snapshot,
                          reader_.Run(sql_.newest_snapshot));
  const std::string entry = "entry " + std::to_string(index);
  if (index <= snapshot.Number(0, 0)) {
    return OutOfRangeError(entry + " was trimmed");
  }
  return DataLossError(entry +
                       " was deleted from the table, and no snapshot covers "
                       "it; restore the tables");
}

StatusOr<uint64_t> Log::LastIndex() {
  STRATA_ASSIGN_OR_RETURN(const Delivered expected, delivered());
  STRATA_ASSIGN_OR_RETURN(
      const Rows rows,
      barrier_.Run(sql_.last_index, {EncodeBigint(expected.index)}));
  STRATA_RETURN_IF_ERROR(Verify(expected, rows));
  return rows.Number(0, kLastOfLog);
}

StatusOr<Log::Delivered> Log::delivered() {
  const std::lock_guard lock(mutex_);
  if (!loss_.ok()) return loss_;
  return delivered_;
}

Status Log::Verify(const Delivered& expected, const Rows& rows) {
  const bool replaced = !rows.IsNull(0, kDeliveredAt) &&
                        rows.Number(0, kDeliveredAt) != expected.appended_at;
  if (!replaced && rows.Number(0, kLastOfLog) >= expected.index) {
    return Status::Ok();
  }
  const std::lock_guard lock(mutex_);
  loss_ = DataLossError(
      "the database has lost committed entry " +
      std::to_string(expected.index) +
      ", probably in an asynchronous failover or a restore; to continue "
      "without the lost writes, restart every instance with an empty "
      "directory");
  return loss_;
}

}  // namespace strata::postgres
