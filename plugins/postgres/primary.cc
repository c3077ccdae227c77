#include "plugins/postgres/primary.h"

#include <string>

namespace strata::postgres {

DialOrder Primary::order() const {
  const std::lock_guard lock(mutex_);
  return order_;
}

StatusOr<uint64_t> Primary::Adopt(const Address& address, uint64_t timeline) {
  const std::lock_guard lock(mutex_);
  // At the same address it is a restored database, which the log reports.
  if (timeline != 0 && timeline < newest_timeline_ &&
      !address.IsSameHost(newest_)) {
    if (!order_.known) order_.first_host = address.position + 1;
    return UnavailableError(
        address.ToString() + " accepts writes, but was replaced by " +
        newest_.ToString() +
        ", which has a later timeline; stop it, or restart this instance if "
        "the database has moved there");
  }
  newest_timeline_ = timeline;
  newest_ = address;
  if (order_.known != address) ++epoch_;
  order_ = {.known = address, .first_host = address.position};
  return epoch_;
}

void Primary::Abandon(uint64_t epoch) {
  const std::lock_guard lock(mutex_);
  if (epoch != epoch_ || !order_.known) return;
  order_ = {.known = std::nullopt, .first_host = order_.first_host + 1};
}

bool Primary::IsCurrent(uint64_t epoch) const {
  const std::lock_guard lock(mutex_);
  return epoch == epoch_ && order_.known;
}

bool Primary::IsSuperseded(uint64_t epoch) const {
  const std::lock_guard lock(mutex_);
  return epoch != epoch_;
}

}  // namespace strata::postgres
