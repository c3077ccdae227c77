#pragma once

#include <vector>

#include "cmd/ctl/output/output.h"
#include "cmd/ctl/output/table.h"

// The lists that the simple and table formats share, with the columns of the
// given release.
namespace strata::ctl {

struct List {
  Row headers;
  std::vector<Row> rows;
};

List MembersList(const etcdserverpb::MemberListResponse& answer);
List HealthList(const std::vector<EndpointHealth>& endpoints);
List StatusList(const std::vector<EndpointStatus>& endpoints, Release release);
List HashKvList(const std::vector<EndpointHashKv>& endpoints, Release release);

}  // namespace strata::ctl
