#ifndef STRATA_BENCH_CLUSTER_LISTER_H_
#define STRATA_BENCH_CLUSTER_LISTER_H_

#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/pacer.h"

namespace strata::bench {

// Lists a prefix page by page, and verifies that the keys ascend. It is either
// the whole traffic of a run, or other traffic calls its SendNext once.
class Lister : public Traffic {
 public:
  // `each` verifies a row. `series` is passed to Pacer::Send.
  Lister(const std::string& prefix, size_t value_bytes, int series,
         std::function<Status(const Row&)> each);

  Duration NextDue() override { return begun_ ? kEnded : kClosedLoop; }
  // Requests the next page, whose response requests the one after it.
  void SendNext(Pacer* pacer, Clock::time_point due) override;

  uint64_t rows() const { return rows_; }

 private:
  Status TakePage(Pacer* pacer, std::string_view page);

  const std::string end_;
  const uint64_t page_rows_;
  const int series_;
  const std::function<Status(const Row&)> each_;
  std::string from_;
  bool begun_ = false;
  uint64_t rows_ = 0;
};

}  // namespace strata::bench

#endif  // STRATA_BENCH_CLUSTER_LISTER_H_
