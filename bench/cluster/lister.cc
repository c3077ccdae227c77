#include "bench/cluster/lister.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "client/store/codec.h"

namespace strata::bench {
namespace {

// 500 pods, which is the page size of Kubernetes' clients.
constexpr uint64_t kPageBytes = 5'000'000;
constexpr uint64_t kMaxPageRows = 10'000;

}  // namespace

Lister::Lister(const std::string& prefix, size_t value_bytes, int series,
               std::function<Status(const Row&)> each)
    : end_(PrefixEnd(prefix)),
      page_rows_(std::clamp<uint64_t>(
          kPageBytes / std::max<size_t>(1, value_bytes), 1, kMaxPageRows)),
      series_(series),
      each_(std::move(each)),
      from_(prefix) {}

void Lister::SendNext(Pacer* pacer, Clock::time_point due) {
  begun_ = true;
  pacer->Send(
      series_, due, kRangeMethod, EncodeRange(from_, end_, page_rows_),
      [this, pacer](std::string_view page) { return TakePage(pacer, page); });
}

Status Lister::TakePage(Pacer* pacer, std::string_view page) {
  const uint64_t rows_before = rows_;
  RETURN_IF_ERROR(ForEachField(page, kRowsField, [&](std::string_view bytes) {
    const Row row = DecodeRow(bytes);
    if (row.key < from_ || row.key >= end_) {
      return DataLossError("a list returned " + Describe(row) +
                           " out of order");
    }
    from_.assign(row.key).push_back('\0');
    ++rows_;
    return each_(row);
  }));
  if (client::NumberIn(page, 3) == 0) return Status::Ok();
  if (rows_ == rows_before) {
    return DataLossError("a list returned an empty page before its end");
  }
  SendNext(pacer, Clock::now());
  return Status::Ok();
}

}  // namespace strata::bench
