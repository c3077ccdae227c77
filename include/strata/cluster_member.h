#ifndef STRATA_INCLUDE_STRATA_CLUSTER_MEMBER_H_
#define STRATA_INCLUDE_STRATA_CLUSTER_MEMBER_H_

#include <string>
#include <vector>

#include "strata/types.h"

namespace strata {

struct ClusterMember {
  MemberId id{};
  std::string name = {};  // empty until the member has started
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};
  bool is_learner = false;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_CLUSTER_MEMBER_H_
