#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "tests/correctness/history/truth.h"
#include "tests/correctness/sim/member.h"

namespace strata::sim {

// The committed changes (tests/correctness/history/truth.h), read from the
// stores of simulated members.
class Truth : public testing::Truth {
 public:
  explicit Truth(SimWorld* world) : world_(world) {}

  // Reads the changes that the member has applied since the last call.
  void Look(Member* member);
  // The member was killed, so its changes are compared again from the start.
  void Forget(MemberId member) { cursors_.erase(member); }

 private:
  struct Cursor {
    int64_t next = 0;
    int64_t revision = 0;  // the member's; never decreases
  };

  SimWorld* const world_;
  std::map<MemberId, Cursor> cursors_;
  std::vector<Shown> shown_;  // of one revision; its memory is used again
};

}  // namespace strata::sim
