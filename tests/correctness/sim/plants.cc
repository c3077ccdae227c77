#include "tests/correctness/sim/plants.h"

#include <algorithm>
#include <iterator>

namespace strata::sim {
namespace {

// The injected bugs that the simulation need not find. The tests of raft/ and
// wal/ find them, except the last one, which history_test.cc finds: it needs a
// leader that is paused just before a lease ends.
constexpr std::string_view kFoundElsewhere[] = {"raft/commit_old_term",
                                                "raft/persist_replaced",
                                                "raft/count_incoming_only",
                                                "raft/overlapping_changes",
                                                "raft/campaign_before_apply",
                                                "raft/check_only_previous",
                                                "raft/trust_compacted",
                                                "raft/trust_snapshot",
                                                "raft/vote_in_doubt",
                                                "raft/lead_in_doubt",
                                                "raft/doubt_ignores_logs",
                                                "raft/doubt_ends_early",
                                                "wal/restart_crc",
                                                "server/forward_revoke"};

bool IsFoundElsewhere(std::string_view name) {
  return std::count(std::begin(kFoundElsewhere), std::end(kFoundElsewhere),
                    name) > 0;
}

}  // namespace

std::vector<planted::Mistake> Plants() {
  std::vector<planted::Mistake> plants;
  for (const char* module :
       {"raft/", "wal/", "server/", "damage/", "rejoin/"}) {
    for (const planted::Mistake& mistake : planted::All()) {
      if (mistake.name.starts_with(module) && !IsFoundElsewhere(mistake.name)) {
        plants.push_back(mistake);
      }
    }
  }
  return plants;
}

std::string_view FindPlant(std::string_view text) {
  for (const planted::Mistake& mistake : Plants()) {
    if (mistake.name.find(text) != std::string_view::npos ||
        mistake.what.find(text) != std::string_view::npos) {
      return mistake.name;
    }
  }
  return "";
}

}  // namespace strata::sim
