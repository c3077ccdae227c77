#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/pacer.h"

namespace strata::bench {

// Lists a prefix as Kubernetes 1.37 does to fill its watch cache: with one
// RangeStream or, if the server responds Unimplemented, in pages at the
// revision of the first. Verifies that the keys ascend and match the server's
// count.
//
// It is either the whole traffic of a run, or other traffic calls its SendNext
// once and then its Settled. A stream is not a request in flight to the pacer,
// so that a failure or an interrupt need not wait for its end.
class Lister : public Traffic {
 public:
  // `each` verifies a row. Each piece or page counts in the pacer's `series`.
  // `expected_rows` is only for Progress.
  Lister(const std::string& prefix, size_t value_bytes, int series,
         std::function<Status(const Row&)> each, uint64_t expected_rows = 0);

  Duration NextDue() override {
    return state_ == State::kNew ? kClosedLoop : kEnded;
  }
  void SendNext(Pacer* pacer, Clock::time_point due) override;
  bool Settled(Pacer* pacer) override;
  double Progress() const override;

  uint64_t rows() const { return rows_; }
  bool paged() const { return state_ == State::kPaging; }

 private:
  enum class State { kNew, kStreaming, kStreamed, kPaging };

  Status TakePiece(Pacer* pacer, const Status& status, std::string_view bytes);
  void RequestPage(Pacer* pacer);
  Status TakePage(Pacer* pacer, std::string_view page);
  Status TakeRows(std::string_view response, bool is_last);

  const std::string end_;
  const uint64_t page_rows_;
  const int series_;
  const std::function<Status(const Row&)> each_;
  const uint64_t expected_rows_;
  State state_ = State::kNew;
  std::string from_;
  Clock::time_point heard_;  // when the stream began, or had its last piece
  int64_t revision_ = 0;     // of the pages
  uint64_t count_ = 0;       // the server's
  std::atomic<uint64_t> rows_ = 0;
};

}  // namespace strata::bench
