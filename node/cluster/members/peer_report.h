#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/types.h"

namespace strata::node {

// What is wrong between a member and its peers, in sentences for an operator.
// Empty in a healthy cluster. A value.
struct PeerReport {
  // Both sides of a mistaken forcing serve clients.
  std::string two_clusters = {};
  // One for each peer that works, but not at its URLs.
  std::vector<std::string> unreachable = {};
  // The peers that respond, but exchange no messages with this member, and why.
  std::map<MemberId, std::string> refusals = {};
};

}  // namespace strata::node
