#include "plugins/postgres/libpq.h"

namespace strata::postgres {

// For programs that link libpq. libpq_lazy.cc overrides it.
[[gnu::weak]] Status LoadLibpq() { return Status::Ok(); }

}  // namespace strata::postgres
