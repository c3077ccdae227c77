#include "cmd/history/coverage.h"

#include "strata/db.h"

namespace strata::history {

Status ShowingHint(const Status& status) {
  if (status.hint().empty()) return status;
  return status.WithMessage(status.message() + "; " + status.hint())
      .WithHint("");
}

}  // namespace strata::history
