#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "tests/correctness/fuzz/input.h"

// A small data directory with damage that an input selects, for the targets of
// the repair. It has keys, a lease, times, deadlines, kept history, an index
// file and a log. It is built without a store, whose clock and threads would
// make an input give different files in each run.
namespace strata::fuzz {

inline constexpr char kDamagedDirectory[] = "/old";
inline constexpr char kDamagedDatabase[] = "/old/member/snap/db";

struct DamagedStore {
  std::unique_ptr<FakeEnv> env;
  bool intact = true;  // the input has asked for no damage
};

// Builds the store, and damages it as `input` says. The first byte selects the
// store's variant. Each edit after it changes either bytes of a file, or a row
// or log record before its checksum is computed. In one variant the pages have
// no checksums, as if etcd had written them.
DamagedStore MakeDamagedStore(Input input);

std::vector<std::string> DamagedStoreSamples();

}  // namespace strata::fuzz
