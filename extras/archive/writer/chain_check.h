#pragma once

#include <cstdint>
#include <optional>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/proof.h"

namespace strata::archive {

// Checks that a timeline's end can be restored from its newest base, and
// follows the results of `stratautl archive verify`. It reads names and small
// records, so only a verification finds damage inside a segment or a part. Used
// by one thread.
class ChainCheck {
 public:
  // `archive` must outlive this object.
  explicit ChainCheck(const Archive* archive) : archive_(archive) {}

  // Continues the check for about a dozen requests, and starts over when it has
  // reached the end. Blocks. Fails only if the archive cannot be read.
  Status Step(const TimelineEnd& end);

  // Why `end` cannot be trusted. Only a new base clears it.
  Status Problem(const TimelineEnd& end) const {
    return end.base == base_ ? problem_ : Status::Ok();
  }
  int64_t last_verified_time() const { return verified_time_; }
  bool verify_failed() const { return failure_.time > verified_time_; }

 private:
  void ReadVerifications();
  Status CheckChain(const BaseName& base, LogIndex end);

  const Archive* const archive_;
  std::optional<BaseName> base_;
  LogIndex reached_;  // the segments lead from base_ to here
  Status problem_;
  int64_t verified_time_ = 0;
  VerifyFailure failure_;
};

}  // namespace strata::archive
