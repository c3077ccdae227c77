#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "cmd/ctl/cluster/survey.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"

namespace strata::ctl {
namespace {

// The time that each removal gets even without --wait: etcd refuses membership
// changes until its peers have been connected for five seconds.
constexpr Duration kRemovalPatience = std::chrono::seconds(10);

struct PruneOptions {
  std::vector<std::string> keep = {};
  std::vector<std::string> remove = {};
  bool dry_run = false;
  Duration wait{};
};

line::Outcome Unsafe(const std::string& why) {
  return {FailedPreconditionError(why), line::Exit::kInterrupted};
}

// Finds the members that `options` exclude.
line::Outcome FindSurplus(const Survey& survey, const PruneOptions& options,
                          Survey::Ids* surplus) {
  const bool keep = !options.keep.empty();
  Survey::Ids named;
  Status absent;
  for (const std::string& word : keep ? options.keep : options.remove) {
    const StatusOr<uint64_t> id = FindMember(survey.List(), Trimmed(word));
    if (id.ok()) {
      named.insert(*id);
    } else if (id.status().code() == Code::kNotFound) {
      absent = id.status();
    } else {
      return {id.status(), line::Exit::kBadArguments};
    }
  }
  for (const MemberHealth& one : survey.members) {
    if (named.contains(one.id()) == keep) continue;
    if (keep && !absent.ok()) {
      // A member has no name until it starts, so it may be the absent one.
      if (one.member.name().empty()) continue;
      return {absent.WithContext(
                  Format("not removing {}, because --keep may have a typo",
                         one.member.name())),
              line::Exit::kBadArguments};
    }
    surplus->insert(one.id());
  }
  return {};
}

// If the members that stay have a healthy quorum, so does every step on the
// way there, provided that the unhealthy ones are removed first.
line::Outcome CheckRemaining(const Survey& survey, const Survey::Ids& surplus) {
  const size_t voters = survey.CountVoters(surplus);
  if (voters == 0) {
    return line::Outcome::BadArguments("no voting member would remain");
  }
  const size_t healthy = survey.CountHealthyVoters(surplus);
  if (healthy >= QuorumOf(voters)) return {};
  return Unsafe(
      Format("the remaining members would have no quorum: {} of {} voters are "
             "healthy{}",
             healthy, voters, survey.Problems(surplus)));
}

// Unhealthy members first, and the leader last.
std::vector<MemberHealth> InRemovalOrder(const Survey& survey,
                                         const Survey::Ids& surplus) {
  std::vector<MemberHealth> order;
  for (const MemberHealth& one : survey.members) {
    if (surplus.contains(one.id())) order.push_back(one);
  }
  std::ranges::stable_sort(order, {}, [&](const MemberHealth& one) {
    return std::pair(one.is_healthy_voter(), one.id() == survey.leader);
  });
  return order;
}

// One run of `member prune`.
class Prune {
 public:
  Prune(Context* context, const PruneOptions& options, bool json)
      : context_(*context),
        options_(options),
        json_(json),
        patience_(options.wait) {}

  line::Outcome Run() {
    line::Outcome outcome;
    do {
      outcome = Step();
    } while (outcome.exit_code() == 0
                 ? !done_
                 : !IsRefusal(outcome.status()) && patience_.Pause());
    if (json_) {
      *context_.out << Json(outcome.status()) << "\n";
    } else if (done_ && removed_.empty()) {
      *context_.out << "No member to remove\n";
    }
    return outcome;
  }

 private:
  // Removes at most one member.
  line::Outcome Step() {
    ASSIGN_OR_RETURN(const Survey survey, TakeSurvey(context_));
    if (survey.leader == 0) {
      return Unsafe(
          Format("no member serves linearizable reads{}", survey.Problems({})));
    }
    // A removal whose response was lost may have been applied.
    if (pending_.id() != 0 && survey.Find(pending_.id()) == nullptr) {
      Report(std::exchange(pending_, {}));
    }
    Survey::Ids surplus;
    line::Outcome outcome = FindSurplus(survey, options_, &surplus);
    if (outcome.exit_code() == 0 && !surplus.empty()) {
      outcome = CheckRemaining(survey, surplus);
    }
    if (outcome.exit_code() != 0) return outcome;
    const std::vector<MemberHealth> order = InRemovalOrder(survey, surplus);
    done_ = order.empty() || options_.dry_run;
    if (!done_) return Remove(survey, surplus, order.front().member);
    for (const MemberHealth& one : order) Report(one.member);
    return {};
  }

  Status Remove(const Survey& survey, const Survey::Ids& surplus,
                const etcdserverpb::Member& member) {
    if (pending_.id() != member.id()) patience_.Extend(kRemovalPatience);
    pending_ = member;
    // --endpoints may list only members that are about to exit.
    std::vector<std::string> endpoints;
    for (const MemberHealth& one : survey.members) {
      if (one.is_healthy_voter() && !surplus.contains(one.id())) {
        endpoints.push_back(one.endpoint);
      }
    }
    ASSIGN_OR_RETURN(client::Channel* const channel, context_.channel());
    RETURN_IF_ERROR(channel->SetEndpoints(endpoints));
    if (survey.leader == member.id()) {
      const MemberHealth& successor = *survey.Successor(surplus);
      RETURN_IF_ERROR(TransferLeadership(context_, survey, successor));
      Say(Format("Moved leadership from {} to {}", LabelOf(member),
                 LabelOf(successor.member)));
    }
    etcdserverpb::MemberRemoveRequest request;
    request.set_id(member.id());
    const auto response = Call<etcdserverpb::MemberRemoveResponse>(
        context_, "/etcdserverpb.Cluster/MemberRemove", request);
    if (!response.ok()) {
      return response.status().WithContext(
          Format("cannot remove {}", LabelOf(member)));
    }
    Report(std::exchange(pending_, {}));
    return Status::Ok();
  }

  void Say(const std::string& line) {
    if (!json_) *context_.out << line << "\n" << std::flush;
  }

  void Report(const etcdserverpb::Member& member) {
    removed_.push_back(member);
    Say((options_.dry_run ? "Would remove member " : "Removed member ") +
        LabelOf(member) +
        (member.name().empty() ? "" : Format(" ({})", HexId(member.id()))));
  }

  std::string Json(const Status& status) const {
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Begin('{');
    json.Name("dry_run").Add(options_.dry_run);
    json.Name("removed").Begin('[');
    for (const etcdserverpb::Member& member : removed_) {
      json.Begin('{');
      AddMemberFields(member, &json);
      json.End('}');
    }
    json.End(']');
    json.Name("error").Add(status.message());
    json.End('}');
    return json.Take();
  }

  Context& context_;
  const PruneOptions options_;
  const bool json_;
  Patience patience_;
  etcdserverpb::Member pending_;  // being removed; ID 0: none
  Members removed_;
  bool done_ = false;
};

line::Outcome RunPrune(Context& context, const PruneOptions& options) {
  if (!context.arguments.empty() ||
      options.keep.empty() == options.remove.empty()) {
    return line::Outcome::BadArguments(
        "member prune needs either --keep or --remove, with comma-separated "
        "names or IDs");
  }
  const StatusOr<bool> json = WantsJson(context);
  if (!json.ok()) return {json.status(), line::Exit::kBadFeature};
  RETURN_IF_ERROR(context.channel().status());
  return Prune(&context, options, *json).Run();
}

}  // namespace

void AddMemberPrune(Command* member) {
  const auto options = std::make_shared<PruneOptions>();
  Command* const prune =
      member->Add("prune", "Shrinks the cluster safely, one member at a time");
  prune->flags.Add(
      "keep", &options->keep,
      "Names or IDs of the members to keep; all others are removed");
  prune->flags.Add("remove", &options->remove,
                   "Names or IDs of the members to remove, if they exist");
  prune->flags.Add("dry-run", &options->dry_run,
                   "Only report what would be removed");
  prune->flags.Add("wait", &options->wait,
                   "How long to wait for the cluster to become healthy enough");
  prune->notes =
      "Moves leadership to a member that stays, and may be repeated. Exits "
      "with\n"
      "5 if the remaining members would have no healthy quorum. While a name "
      "in\n"
      "--keep is not a member, nothing is removed. Example\n"
      "  member prune --keep a,b,c --wait 2m";
  prune->run = [options](Context& context) {
    return RunPrune(context, *options);
  };
}

}  // namespace strata::ctl
