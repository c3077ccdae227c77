#include "bench/cluster/lister.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

// Kubernetes' page. Values that are larger than pods get fewer rows.
constexpr uint64_t kMaxPageRows = 10'000;
constexpr uint64_t kPageBytes = kMaxPageRows * kPodBytes;
// Of a RangeResponse.
constexpr uint32_t kHeaderField = 1, kMoreField = 3, kCountField = 4;

}  // namespace

Lister::Lister(const std::string& prefix, size_t value_bytes, int series,
               std::function<Status(const Row&)> each, uint64_t expected_rows)
    : end_(PrefixEnd(prefix)),
      page_rows_(std::clamp<uint64_t>(
          kPageBytes / std::max<size_t>(1, value_bytes), 1, kMaxPageRows)),
      series_(series),
      each_(std::move(each)),
      expected_rows_(expected_rows),
      from_(prefix) {}

void Lister::SendNext(Pacer* pacer, Clock::time_point) {
  state_ = State::kStreaming;
  heard_ = Clock::now();
  pacer->caller()->CallStreaming(
      kRangeStreamMethod, EncodeRange(from_, end_),
      [this, pacer](const Status& status, std::string_view bytes) {
        if (state_ == State::kStreaming)
          pacer->Fail(TakePiece(pacer, status, bytes));
      });
}

bool Lister::Settled(Pacer* pacer) {
  if (state_ != State::kStreaming) return true;
  if (Clock::now() > heard_ + pacer->timeout()) {
    pacer->Fail(
        Status(Code::kDeadlineExceeded,
               Format("a list got no data for {}; raise --command-timeout",
                      DurationText(pacer->timeout()))));
  }
  return false;
}

double Lister::Progress() const {
  return expected_rows_ == 0 ? 0 : 1.0 * rows_ / expected_rows_;
}

Status Lister::TakePiece(Pacer* pacer, const Status& status,
                         std::string_view bytes) {
  if (status.code() == Code::kUnimplemented && rows_ == 0) {
    state_ = State::kPaging;
    RequestPage(pacer);
    return Status::Ok();
  }
  if (status.code() == Code::kOutOfRange) return ListCompactedError();
  RETURN_IF_ERROR(status.WithContext("list"));
  pacer->Complete(series_, std::exchange(heard_, Clock::now()));
  const std::string_view piece = client::BytesIn(bytes, 1);
  // Only the last piece has the header and the count.
  if (!client::BytesIn(piece, kHeaderField).empty()) state_ = State::kStreamed;
  count_ = static_cast<uint64_t>(client::NumberIn(piece, kCountField));
  return TakeRows(piece, state_ == State::kStreamed);
}

void Lister::RequestPage(Pacer* pacer) {
  pacer->Send(
      series_, Clock::now(), kRangeMethod,
      EncodeRange(from_, end_, page_rows_, revision_),
      [this, pacer](std::string_view page) { return TakePage(pacer, page); });
}

Status Lister::TakePage(Pacer* pacer, std::string_view page) {
  if (revision_ == 0) {
    revision_ = RevisionOf(page);
    count_ = static_cast<uint64_t>(client::NumberIn(page, kCountField));
  }
  const bool is_last = client::NumberIn(page, kMoreField) == 0;
  RETURN_IF_ERROR(TakeRows(page, is_last));
  if (!is_last) RequestPage(pacer);
  return Status::Ok();
}

Status Lister::TakeRows(std::string_view response, bool is_last) {
  const uint64_t rows_before = rows_;
  RETURN_IF_ERROR(
      ForEachField(response, kRowsField, [&](std::string_view bytes) {
        const Row row = DecodeRow(bytes);
        if (row.key < from_ || row.key >= end_) {
          return DataLossError(
              Format("a list returned {} out of order", Describe(row)));
        }
        from_.assign(row.key).push_back('\0');
        ++rows_;
        return each_(row);
      }));
  if (!is_last && rows_ == rows_before)
    return DataLossError("a list returned an empty page before its end");
  if (!is_last || rows_ == count_) return Status::Ok();
  return DataLossError(Format("a list returned {} of {} keys",
                              std::to_string(rows_), std::to_string(count_)));
}

}  // namespace strata::bench
