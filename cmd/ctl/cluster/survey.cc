#include "cmd/ctl/cluster/survey.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/patience.h"
#include "node/stats/status_extension.h"

namespace strata::ctl {
namespace {

constexpr Duration kProbeTimeout = std::chrono::seconds(2);
// A survey starts over if the membership changed during it.
constexpr int kSurveyAttempts = 3;

// An endpoint's status, requested after it has served a linearizable read,
// unless the status explains why it cannot.
struct Probe {
  std::string endpoint = {};
  Status error = {};
  etcdserverpb::StatusResponse status = {};
  node::StatusExtension extension = {};
  bool read_failed = false;
};

// Shared with the callbacks, which may run after the survey has ended.
using ProbeInbox = std::shared_ptr<Inbox<Probe>>;

Probe ProbeOf(const std::string& endpoint,
              const StatusOr<std::string>& response) {
  Probe probe = {.endpoint = endpoint, .error = response.status()};
  if (!response.ok()) return probe;
  if (!probe.status.ParseFromString(*response)) {
    probe.error = DataLossError("cannot decode its status");
  }
  probe.extension = node::StatusExtension::Of(*response);
  return probe;
}

// A full disk can keep a member from serving the read. Its status from `before`
// the read then names that cause, which a timeout would not.
void ProbeByReading(client::Channel* channel,
                    const client::CallSettings& settings, const Probe& before,
                    const ProbeInbox& inbox) {
  const auto finish = [=](const StatusOr<std::string>& response) {
    const bool is_explained = !response.ok() && before.extension.disk_full;
    Probe probe = is_explained ? before : ProbeOf(settings.endpoint, response);
    probe.read_failed = is_explained;
    inbox->Push(std::move(probe));
  };
  etcdserverpb::RangeRequest read;
  read.set_key("health");
  channel->Call("/etcdserverpb.KV/Range", read.SerializeAsString(), settings,
                [=](const StatusOr<std::string>& response) {
                  // Permissions are checked after the wait for the leader.
                  if (!response.ok() &&
                      response.status().code() != Code::kPermissionDenied) {
                    return finish(response);
                  }
                  channel->Call("/etcdserverpb.Maintenance/Status", "",
                                settings, finish);
                });
}

std::string ProblemIn(const Probe& probe) {
  if (probe.status.leader() == 0) return "it has no leader";
  if (probe.extension.awaits_vote) return "it has not received its vote yet";
  if (probe.extension.disk_full) return "its disk is full";
  const std::string self =
      Format("memberID:{} ", probe.status.header().member_id());
  for (const std::string& error : probe.status.errors()) {
    if (error.starts_with(self) && error.contains("CORRUPT")) {
      return "it has raised the CORRUPT alarm";
    }
  }
  return "";
}

// A new voter holds reads until it votes, so only its status can say why.
void StartProbe(client::Channel* channel, const client::CallSettings& settings,
                const ProbeInbox& inbox) {
  channel->Call("/etcdserverpb.Maintenance/Status", "", settings,
                [=](const StatusOr<std::string>& response) {
                  Probe probe = ProbeOf(settings.endpoint, response);
                  if (!response.ok() || probe.extension.awaits_vote) {
                    inbox->Push(std::move(probe));
                  } else {
                    ProbeByReading(channel, settings, probe, inbox);
                  }
                });
}

// `probes` has one for each of the member's client URLs.
std::string WhyUnreachable(const etcdserverpb::Member& member,
                           const std::map<std::string, Probe>& probes) {
  if (member.clienturls().empty()) return "it has not started";
  const Probe& probe = probes.at(member.clienturls(0));
  if (!probe.error.ok()) return probe.error.message();
  return Format("another member responds at its client URL {}", probe.endpoint);
}

// Records a successful probe. Returns false if it adds nothing.
bool RecordProbe(const Probe& probe, Survey* survey) {
  const auto found = std::ranges::find(
      survey->members, probe.status.header().member_id(), &MemberHealth::id);
  if (found == survey->members.end() || !found->endpoint.empty()) return false;
  found->endpoint = probe.endpoint;
  found->problem = ProblemIn(probe);
  found->avoids_leadership = probe.extension.avoids_leadership;
  return true;
}

StatusOr<Survey> ProbeMembers(Context& context, const Members& members) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  const std::vector<std::string> given = channel->endpoints();
  std::set<std::string> endpoints(given.begin(), given.end());
  Survey survey;
  for (const etcdserverpb::Member& member : members) {
    survey.members.push_back({.member = member});
    endpoints.insert(member.clienturls().begin(), member.clienturls().end());
  }
  const auto inbox = std::make_shared<Inbox<Probe>>(endpoints.size());
  const Duration timeout = context.stream_timeout > Duration::zero()
                               ? context.stream_timeout
                               : kProbeTimeout;
  for (const std::string& endpoint : endpoints) {
    StartProbe(channel, {.timeout = timeout, .endpoint = endpoint}, inbox);
  }
  std::map<std::string, Probe> probes;
  uint64_t term = 0;
  for (size_t reached = 0;
       probes.size() < endpoints.size() && reached < members.size();) {
    const Probe probe = inbox->Pop();
    probes[probe.endpoint] = probe;
    if (!probe.error.ok() || !RecordProbe(probe, &survey)) continue;
    ++reached;
    if (!probe.read_failed && probe.status.leader() != 0 &&
        probe.status.raftterm() >= term) {
      term = probe.status.raftterm();
      survey.leader = probe.status.leader();
    }
  }
  for (const auto& [endpoint, probe] : probes) {
    if (survey.leader == 0 && IsRefusal(probe.error)) return probe.error;
  }
  for (MemberHealth& one : survey.members) {
    if (!one.endpoint.empty()) continue;
    // Learners refuse linearizable reads.
    one.problem = one.member.islearner() ? "it is a learner"
                                         : WhyUnreachable(one.member, probes);
  }
  return survey;
}

// The local view of the member at `endpoint`, or of any if that is empty.
StatusOr<Members> LocalMembers(Context& context, const std::string& endpoint) {
  ASSIGN_OR_RETURN(
      const auto list,
      Call<etcdserverpb::MemberListResponse>(
          context, "/etcdserverpb.Cluster/MemberList",
          etcdserverpb::MemberListRequest(), {.endpoint = endpoint}));
  Members members(list.members().begin(), list.members().end());
  std::ranges::sort(members, {}, [](const etcdserverpb::Member& member) {
    return std::pair(member.name(), member.id());
  });
  return members;
}

bool SameMembers(const Members& a, const Members& b) {
  const auto encoded = &etcdserverpb::Member::SerializeAsString;
  return std::ranges::equal(a, b, {}, encoded, encoded);
}

}  // namespace

Members Survey::List() const {
  Members list;
  list.reserve(members.size());
  for (const MemberHealth& one : members) list.push_back(one.member);
  return list;
}

const MemberHealth* Survey::Find(uint64_t id) const {
  const auto found = std::ranges::find(members, id, &MemberHealth::id);
  return found == members.end() ? nullptr : &*found;
}

size_t Survey::CountVoters(const Ids& except) const {
  return std::ranges::count_if(members, [&](const MemberHealth& one) {
    return !one.member.islearner() && !except.contains(one.id());
  });
}

size_t Survey::CountHealthyVoters(const Ids& except) const {
  return std::ranges::count_if(members, [&](const MemberHealth& one) {
    return one.is_healthy_voter() && !except.contains(one.id());
  });
}

const MemberHealth* Survey::Successor(const Ids& except) const {
  const MemberHealth* best = nullptr;
  for (const MemberHealth& one : members) {
    if (!one.is_healthy_voter() || except.contains(one.id())) continue;
    if (best == nullptr || best->avoids_leadership) best = &one;
  }
  return best;
}

std::string Survey::Problems(const Ids& except) const {
  std::string text;
  for (const MemberHealth& one : members) {
    if (one.problem.empty() || except.contains(one.id())) continue;
    text += Format("; {}: {}", LabelOf(one.member), one.problem);
  }
  return text;
}

// The first list may be stale, but needs no quorum. A member that has just
// served a linearizable read has the current one, also in etcd 3.4.
StatusOr<Survey> TakeSurvey(Context& context) {
  ASSIGN_OR_RETURN(Members members, LocalMembers(context, ""));
  for (int attempt = 0; attempt < kSurveyAttempts; ++attempt) {
    ASSIGN_OR_RETURN(Survey survey, ProbeMembers(context, members));
    if (survey.leader == 0) return survey;
    // Reread the member list from a reachable member, preferably a healthy one.
    // A member with a problem may not have served the survey's linearizable
    // read, so its list may be stale.
    const auto reached =
        std::ranges::min_element(survey.members, {}, [](const auto& one) {
          return std::pair(one.endpoint.empty(), !one.problem.empty());
        });
    ASSIGN_OR_RETURN(Members current, LocalMembers(context, reached->endpoint));
    if (SameMembers(members, current)) return survey;
    members = std::move(current);
  }
  return UnavailableError("the cluster's membership keeps changing");
}

Status TransferLeadership(Context& context, const Survey& survey,
                          const MemberHealth& to) {
  const MemberHealth& leader = *survey.Find(survey.leader);
  const std::string what = Format("cannot move leadership from {} to {}",
                                  LabelOf(leader.member), LabelOf(to.member));
  if (leader.endpoint.empty()) {
    return UnavailableError(Format("{}: {}", what, leader.problem));
  }
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(to.id());
  const auto response = Call<etcdserverpb::MoveLeaderResponse>(
      context, "/etcdserverpb.Maintenance/MoveLeader", request,
      {.endpoint = leader.endpoint});
  return response.ok() ? Status::Ok() : response.status().WithContext(what);
}

StatusOr<bool> WantsJson(const Context& context) {
  const OutputFormat format = context.output->options().format;
  if (format == OutputFormat::kJson || format == OutputFormat::kPlain)
    return true;
  if (format == OutputFormat::kSimple) return false;
  return InvalidArgumentError(Format("{} prints only -w simple, json or plain",
                                     context.command->path()));
}

void AddMemberFields(const etcdserverpb::Member& member, JsonWriter* json) {
  json->Name("id").Add(HexId(member.id()));
  json->Name("name").Add(member.name());
}

}  // namespace strata::ctl
