#include "cmd/ctl/output/rows.h"

#include "base/bytes.h"
#include "base/strings.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

std::string BoolText(bool value) { return value ? "true" : "false"; }

// "37%"
std::string FreeShare(const etcdserverpb::StatusResponse& status) {
  const int64_t size = std::max<int64_t>(status.dbsize(), 1);
  return std::to_string(100 - status.dbsizeinuse() * 100 / size) + "%";
}

}  // namespace

List MembersList(const etcdserverpb::MemberListResponse& answer) {
  List list;
  list.headers = {"ID",         "Status",       "Name",
                  "Peer Addrs", "Client Addrs", "Is Learner"};
  for (const auto& member : answer.members()) {
    list.rows.push_back(
        {HexId(member.id()), member.name().empty() ? "unstarted" : "started",
         member.name(), Join(member.peerurls(), ","),
         Join(member.clienturls(), ","), BoolText(member.islearner())});
  }
  return list;
}

List HealthList(const std::vector<EndpointHealth>& endpoints) {
  List list;
  list.headers = {"endpoint", "health", "took", "error"};
  for (const auto& one : endpoints) {
    list.rows.push_back(
        {one.endpoint, BoolText(one.health), one.took, one.error});
  }
  return list;
}

List StatusList(const std::vector<EndpointStatus>& endpoints, Release release) {
  // The columns that depend on this were added in 3.6.
  const bool more = release >= Release::k3_6;
  const auto add = [more](Row* row, const Row& cells) {
    if (more) row->insert(row->end(), cells.begin(), cells.end());
  };
  List list;
  list.headers = {"endpoint", "ID", "version"};
  add(&list.headers, {"storage version"});
  list.headers.emplace_back("db size");
  add(&list.headers, {"in use", "percentage not in use", "quota"});
  for (const char* header : {"is leader", "is learner", "raft term",
                             "raft index", "raft applied index", "errors"}) {
    list.headers.emplace_back(header);
  }
  add(&list.headers, {"downgrade target version", "downgrade enabled"});
  for (const auto& [endpoint, status] : endpoints) {
    const uint64_t member = status.header().member_id();
    Row row = {endpoint, HexId(member), status.version()};
    add(&row, {status.storageversion()});
    row.push_back(HumanBytes(status.dbsize()));
    add(&row, {HumanBytes(status.dbsizeinuse()), FreeShare(status),
               HumanBytes(status.dbsizequota())});
    row.push_back(BoolText(status.leader() == member));
    row.push_back(BoolText(status.islearner()));
    row.push_back(std::to_string(status.raftterm()));
    row.push_back(std::to_string(status.raftindex()));
    row.push_back(std::to_string(status.raftappliedindex()));
    row.push_back(Join(status.errors(), ", "));
    add(&row, {status.downgradeinfo().targetversion(),
               BoolText(status.downgradeinfo().enabled())});
    list.rows.push_back(std::move(row));
  }
  return list;
}

List HashKvList(const std::vector<EndpointHashKv>& endpoints, Release release) {
  const bool with_revision = release >= Release::k3_6;
  List list;
  list.headers = {"endpoint", "hash"};
  if (with_revision) list.headers.emplace_back("hash_revision");
  for (const auto& [endpoint, answer] : endpoints) {
    Row row = {endpoint, std::to_string(answer.hash())};
    if (with_revision) row.push_back(std::to_string(answer.hash_revision()));
    list.rows.push_back(std::move(row));
  }
  return list;
}

}  // namespace strata::ctl
