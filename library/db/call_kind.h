#pragma once

namespace strata::api {

// How library/db/guard/ admits a call during a shortage, and reports its
// failure.
enum class CallKind {
  kGet,  // a read that is too short to be counted twice
  kRead,
  kWrite,
};

}  // namespace strata::api
