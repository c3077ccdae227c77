#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "cmd/ctl/cluster/survey.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"

namespace strata::ctl {
namespace {

// The time that a transfer gets to succeed and be noticed, even without --wait.
constexpr Duration kTransferPatience = std::chrono::seconds(3);

struct DrainOptions {
  bool check = false;
  Duration wait{};
};

// One run of `member drain`.
class Drain {
 public:
  Drain(Context* context, const DrainOptions& options)
      : context_(*context), options_(options), patience_(options.wait) {}

  line::Outcome Run(bool json) {
    line::Outcome outcome = Step();
    while (!IsFinal(outcome) && patience_.Pause()) outcome = Step();
    if (outcome.exit_code() != 0) return outcome;
    *context_.out << (json ? Json() : Text()) << "\n";
    if (IsSafe()) return {};
    return line::Outcome::Silently(static_cast<int>(line::Exit::kInterrupted));
  }

 private:
  const MemberHealth& target() const { return *survey_.Find(id_); }
  size_t Quorum() const { return QuorumOf(survey_.CountVoters()); }
  size_t Others() const { return survey_.CountHealthyVoters({id_}); }
  bool IsSafe() const { return survey_.leader != 0 && Others() >= Quorum(); }

  bool IsFinal(const line::Outcome& outcome) const {
    if (outcome.exit_code() != 0) {
      return IsRefusal(outcome.status()) ||
             outcome.status().code() == Code::kNotFound;
    }
    // No wait makes it safe to stop one of one or two members.
    return IsSafe() || (survey_.leader != 0 && survey_.members.size() <= 2 &&
                        !target().member.islearner());
  }

  // Surveys the cluster. Success means that no transfer is left to do.
  line::Outcome Step() {
    line::Outcome outcome = Look();
    if (outcome.exit_code() != 0 || !MustTransfer()) return outcome;
    if (!std::exchange(tried_, true)) patience_.Extend(kTransferPatience);
    RETURN_IF_ERROR(
        TransferLeadership(context_, survey_, *survey_.Successor({id_})));
    moved_ = true;
    outcome = Look();
    if (outcome.exit_code() != 0 || !MustTransfer()) return outcome;
    return UnavailableError(
        Format("leadership has returned to {}", LabelOf(target().member)));
  }

  bool MustTransfer() const {
    return !options_.check && survey_.leader == id_ && Others() > 0;
  }

  line::Outcome Look() {
    if (context_.arguments.empty() && id_ == 0) {
      ASSIGN_OR_RETURN(const auto status,
                       Call<etcdserverpb::StatusResponse>(
                           context_, "/etcdserverpb.Maintenance/Status",
                           etcdserverpb::StatusRequest()));
      id_ = status.header().member_id();
    }
    ASSIGN_OR_RETURN(survey_, TakeSurvey(context_));
    const StatusOr<uint64_t> found = FindMember(
        survey_.List(), id_ != 0 ? HexId(id_) : context_.arguments[0]);
    if (!found.ok()) return {found.status(), line::Exit::kBadArguments};
    id_ = *found;
    return {};
  }

  std::string Reason() const {
    if (survey_.leader == 0) {
      return Format("no member serves linearizable reads{}",
                    survey_.Problems({}));
    }
    return Format("the quorum is {} of {}, and {}{}{} healthy{}", Quorum(),
                  survey_.CountVoters(),
                  IsSafe() || Others() == 0 ? "" : "only ", Others(),
                  Others() == 1 ? " other voter is" : " other voters are",
                  survey_.Problems({id_}));
  }

  std::string Text() const {
    const std::string name = LabelOf(target().member);
    const MemberHealth* const leader = survey_.Find(survey_.leader);
    std::string text;
    if (survey_.leader == id_) {
      text = Format("{} is the leader\n", name);
    } else if (moved_ && leader != nullptr) {
      text = Format("Moved leadership from {} to {}\n", name,
                    LabelOf(leader->member));
    }
    return Format("{}{} to stop {}: {}", text, IsSafe() ? "Safe" : "Not safe",
                  name, Reason());
  }

  std::string Json() const {
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Begin('{');
    AddMemberFields(target().member, &json);
    json.Name("safe").Add(IsSafe());
    json.Name("reason").Add(Reason());
    json.Name("moved_leadership").Add(moved_);
    json.Name("quorum").Add(Quorum());
    json.Name("other_healthy_voters").Add(Others());
    json.Name("members").Begin('[');
    for (const MemberHealth& one : survey_.members) {
      json.Begin('{');
      AddMemberFields(one.member, &json);
      json.Name("leader").Add(one.id() == survey_.leader);
      json.Name("healthy_voter").Add(one.is_healthy_voter());
      json.Name("avoids_leadership").Add(one.avoids_leadership);
      json.Name("problem").Add(one.problem);
      json.End('}');
    }
    json.End(']');
    json.End('}');
    return json.Take();
  }

  Context& context_;
  const DrainOptions options_;
  Patience patience_;
  Survey survey_;
  uint64_t id_ = 0;  // 0: not known yet
  bool tried_ = false;
  bool moved_ = false;
};

line::Outcome RunDrain(Context& context, const DrainOptions& options) {
  if (context.arguments.size() > 1) {
    return line::Outcome::BadArguments("member drain takes one name or ID");
  }
  if (context.arguments.empty() && context.client.endpoints.size() != 1) {
    return line::Outcome::BadArguments(
        "name the member to drain, or give only its address in --endpoints");
  }
  const StatusOr<bool> json = WantsJson(context);
  if (!json.ok()) return {json.status(), line::Exit::kBadFeature};
  RETURN_IF_ERROR(context.channel().status());
  return Drain(&context, options).Run(*json);
}

}  // namespace

void AddMemberDrain(Command* member) {
  const auto options = std::make_shared<DrainOptions>();
  Command* const drain =
      member->Add("drain [name|id]", "Prepares a member for being stopped");
  drain->flags.Add("check", &options->check,
                   "Only report; do not move leadership");
  drain->flags.Add("wait", &options->wait,
                   "How long to wait until it is safe to stop the member");
  drain->notes =
      "Moves leadership away from the member, and reports whether the other\n"
      "voters that are healthy and caught up form a quorum. Without an\n"
      "argument, drains the member at --endpoints. Exits with 0 if it is safe\n"
      "to stop the member, 5 if it is not, and 1 after an error. Example\n"
      "  member drain a --wait 1m";
  drain->run = [options](Context& context) {
    return RunDrain(context, *options);
  };
}

}  // namespace strata::ctl
