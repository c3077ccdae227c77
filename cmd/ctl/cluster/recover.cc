#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "cmd/ctl/cluster/survivors.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/patience.h"
#include "cmd/ctl/output/table.h"

namespace strata::ctl {
namespace {

struct RecoverOptions {
  std::string member = {};
  bool dry_run = false;
  bool yes = false;
  bool discard_later_commits = false;
  bool keep_revision = false;
  Duration wait = std::chrono::minutes(5);
};

using Survivors = std::vector<Survivor>;

const Survivor* FindSurvivor(const Survivors& survivors, MemberId id) {
  const auto found = std::ranges::find(survivors, id, &Survivor::id);
  return found == survivors.end() ? nullptr : &*found;
}

// Why the cluster cannot continue from `survivor`; empty if it can.
std::string WhyUnfit(const Survivor& survivor) {
  if (!survivor.damage.empty()) return "damaged";
  const bool joined = std::ranges::count(survivor.members, survivor.id,
                                         &snapshot::MemberRecord::id) > 0;
  return joined ? "" : "still joining";
}

// The voters of `chosen`, and how many of them are fit survivors.
struct VoterCount {
  size_t all = 0;
  size_t fit = 0;
};

VoterCount CountVoters(const Survivors& survivors, const Survivor& chosen) {
  VoterCount count;
  for (const snapshot::MemberRecord& member : chosen.members) {
    if (member.is_learner) continue;
    ++count.all;
    const Survivor* const survivor = FindSurvivor(survivors, member.id);
    if (survivor != nullptr && WhyUnfit(*survivor).empty()) ++count.fit;
  }
  return count;
}

Status CheckNoLeader(const Survivors& survivors) {
  for (const Survivor& survivor : survivors) {
    if (survivor.refused) {
      return FailedPreconditionError(
          Format("{}. To give up those members and their data, stop them first",
                 survivor.lost_quorum));
    }
    if (survivor.leader == MemberId()) continue;
    return FailedPreconditionError(Format(
        "{} has a leader, so the cluster has a quorum and needs no recovery. "
        "If members have only just failed, try again in a few seconds",
        survivor.name));
  }
  return Status::Ok();
}

// A line for each survivor that is not where the others dial it.
std::string DescribeMoves(const Survivors& survivors) {
  std::string text;
  for (const Survivor& survivor : survivors) {
    const auto self = std::ranges::find(survivor.members, survivor.id,
                                        &snapshot::MemberRecord::id);
    if (self == survivor.members.end() || survivor.peer_urls.empty() ||
        std::ranges::find_first_of(survivor.peer_urls, self->peer_urls) !=
            survivor.peer_urls.end()) {
      continue;
    }
    text += Format("{} has the peer URL {}, but the member list says {}.\n",
                   survivor.name, Join(survivor.peer_urls, ","),
                   Join(self->peer_urls, ","));
  }
  return text;
}

Status CheckQuorumIsLost(const Survivors& survivors) {
  const VoterCount voters = CountVoters(survivors, survivors.front());
  if (voters.fit <= voters.all / 2) return Status::Ok();
  const std::string quorum = Format("{} of {} voters run, which is a quorum. ",
                                    voters.fit, voters.all);
  if (DescribeMoves(survivors).empty()) {
    return FailedPreconditionError(
        Format("{}If they elect no leader, check their logs and the network "
               "between them, or stop those that you give up",
               quorum));
  }
  return FailedPreconditionError(
      Format("{}If their addresses have changed, start all members with the "
             "new URLs in --initial-cluster, --auto-rejoin, a new "
             "--recovery-id and --recover-from {}, which has the latest log",
             quorum, survivors.front().name));
}

bool HasLaterLog(const Survivor& other, const Survivor& own) {
  return std::tie(other.last_term, other.last_index) >
         std::tie(own.last_term, own.last_index);
}

Status CheckNothingIsDiscarded(const Survivors& survivors,
                               const Survivor& chosen) {
  const Survivor& first = survivors.front();
  if (!HasLaterLog(first, chosen)) return Status::Ok();
  const std::string unfit = WhyUnfit(first);
  return Status(
      Code::kFailedPrecondition,
      Format("refusing to recover: {} has a later log than {}, and may have "
             "acknowledged writes that it lacks. {} those writes up with "
             "--discard-later-commits",
             first.name, chosen.name,
             unfit.empty() ? Format("Pass --member {}, or give", first.name)
                           : Format("It is {}; give", unfit)),
      Reason::kLaterCommits);
}

// The best survivor, or the one that the user has named.
StatusOr<const Survivor*> ChooseSurvivor(const Survivors& survivors,
                                         const std::string& name) {
  for (const Survivor& survivor : survivors) {
    if (WhyUnfit(survivor).empty() && (name.empty() || name == survivor.name ||
                                       name == HexId(survivor.id.value()))) {
      return &survivor;
    }
  }
  return FailedPreconditionError(
      name.empty()
          ? "every survivor is damaged or has no data yet; restore a backup "
            "(docs/recovery.md)"
          : Format("--member {} is not a survivor with intact data", name));
}

void PrintSurvivors(const Survivors& survivors, std::ostream& out) {
  std::vector<Row> rows;
  bool has_best = false;
  for (const Survivor& one : survivors) {
    std::string state = WhyUnfit(one);
    if (state.empty())
      state = std::exchange(has_best, true) ? "intact" : "best";
    rows.push_back(
        {one.name, HexId(one.id.value()), std::to_string(one.last_term),
         std::to_string(one.last_index), std::to_string(one.revision), state});
  }
  const Survivor& first = survivors.front();
  for (const snapshot::MemberRecord& member : first.members) {
    if (FindSurvivor(survivors, member.id) != nullptr) continue;
    const bool runs = std::ranges::count(first.connected, member.id) > 0;
    rows.push_back({member.name, HexId(member.id.value()), "?", "?", "?",
                    runs ? "runs; add it to --endpoints" : "missing"});
  }
  out << DrawTable({"name", "id", "log term", "log index", "revision", "state"},
                   rows, TableStyle::kUnwrapped);
}

// A survivor that was down for long may not know the archive's newest timeline,
// so all of them are consulted.
Status CheckArchive(const Survivors& survivors, const Survivor& chosen,
                    const RecoverOptions& options, std::ostream& err) {
  uint64_t archived = 0;
  std::string error;
  for (const Survivor& survivor : survivors) {
    archived = std::max(archived, survivor.archived_revision);
    if (error.empty()) error = survivor.archive_error;
  }
  if (archived > chosen.revision) {
    const std::string loss = Format(
        "the archive has revision {}, and {} only {}. To keep the later "
        "writes, restore the archive instead",
        archived, chosen.name, chosen.revision);
    if (!options.discard_later_commits) {
      return FailedPreconditionError(
          Format("{}; to lose them, pass --discard-later-commits", loss));
    }
    err << "Warning: " << loss << ".\n";
  } else if (archived == 0 && !error.empty()) {
    err << "Warning: cannot tell whether the archive has later writes ("
        << error << "); check with `stratautl archive list`.\n";
  }
  return Status::Ok();
}

void PrintConsequences(const Survivors& survivors, const Survivor& chosen,
                       bool keep_revision, std::ostream& out) {
  out << chosen.name << " becomes a cluster of one, with its log up to entry "
      << chosen.last_index << ".\n"
      << "Writes after revision " << chosen.revision
      << " may be lost, even if they were acknowledged.\n";
  const Survivor& first = survivors.front();
  if (HasLaterLog(first, chosen)) {
    out << first.name << " has later log entries, up to " << first.last_index
        << ", which WILL be lost.\n";
  }
  out << (keep_revision ? "Their revisions are then used again, so restart "
                          "clients that watch or cache.\n"
                        : "The revision moves a billion ahead, so clients that "
                          "watch or cache read again.\n")
      << "Make sure that the missing members are down, and not merely cut "
         "off.\n"
         "The other survivors set their files aside and rejoin.\n"
      << std::flush;
}

bool AskYesOrNo(Context& context, const std::string& question) {
  *context.err << question << " [y/N] " << std::flush;
  std::string answer;
  if (!std::getline(*context.in, answer)) *context.err << "\n";
  answer = Lower(Trimmed(answer));
  return answer == "y" || answer == "yes";
}

// The members that any survivor knows, as for --initial-cluster.
StatusOr<std::string> ListOfMembers(const Survivors& survivors) {
  std::map<std::string, MemberId> named;
  std::set<std::string> urls;
  std::vector<std::string> pairs;
  for (const Survivor& survivor : survivors) {
    if (named.emplace(survivor.name, survivor.id).second) continue;
    return FailedPreconditionError(
        Format("two survivors are named {}; restart one with another --name",
               survivor.name));
  }
  for (const Survivor& survivor : survivors) {
    for (const snapshot::MemberRecord& member : survivor.members) {
      const Survivor* const running = FindSurvivor(survivors, member.id);
      const std::string& name =
          running != nullptr ? running->name : member.name;
      if (name.empty() ||
          named.emplace(name, member.id).first->second != member.id)
        continue;
      named[name] = MemberId();  // the most recent log has the current URLs
      for (const std::string& url : member.peer_urls) {
        if (urls.insert(url).second) pairs.push_back(name + "=" + url);
      }
    }
  }
  return Join(pairs, ",");
}

// The chosen member is last: by then the others have left the old cluster.
Status OrderRecovery(Context& context, const Survivors& survivors,
                     const Survivor& chosen,
                     node::rejoin::RecoverRequest order) {
  ASSIGN_OR_RETURN(order.initial_cluster, ListOfMembers(survivors));
  std::vector<std::string> waiting;
  const auto send = [&](const Survivor& survivor) {
    order.member = survivor.id;
    order.last_index = survivor.last_index;
    const Status sent = CallRecover(context, survivor.endpoint, order).status();
    if (sent.ok()) return Status::Ok();
    return sent.WithMessage(Format(
        "{} did not confirm the recovery: {}{}", survivor.name, sent.message(),
        waiting.empty()
            ? ""
            : Format(
                  ". Restart {}, whose data is unchanged, before you try again",
                  Join(waiting, ","))));
  };
  for (const Survivor& survivor : survivors) {
    if (survivor.id == chosen.id) continue;
    RETURN_IF_ERROR(send(survivor));
    waiting.push_back(survivor.name);
  }
  return send(chosen);
}

// Waits until `chosen` leads, and all survivors are its members.
Status AwaitRecovery(Context& context, const Survivors& survivors,
                     const Survivor& chosen, const std::string& id,
                     Duration wait) {
  std::string late = chosen.name;
  for (const Patience patience(wait); patience.Pause();) {
    const StatusOr<Survivor> now = CallRecover(context, chosen.endpoint);
    if (IsRefusal(now.status())) {
      return now.status().WithContext(
          "the recovery continues, but cannot be followed");
    }
    if (!now.ok()) continue;
    // It has no leader itself if the peers that have one refuse it.
    const bool restarted = now->recovery_id == id || now->leader != MemberId();
    if (restarted && now->history == chosen.history) {
      return FailedPreconditionError(
          Format("nothing was changed, because {} found a leader when it "
                 "restarted; see its log",
                 chosen.name));
    }
    if (now->leader == MemberId()) continue;
    const auto missing =
        std::ranges::find_if(survivors, [&](const Survivor& survivor) {
          return std::ranges::none_of(now->members, [&](const auto& member) {
            return member.name == survivor.name && !member.becomes_voter;
          });
        });
    if (missing == survivors.end()) return Status::Ok();
    late = missing->name;
  }
  return UnavailableError(Format(
      "the recovery continues, but {} is not back within --wait; see its log",
      late));
}

// Nothing in a dry run.
StatusOr<std::optional<node::rejoin::RecoverRequest>> ConfirmRecovery(
    Context& context, const RecoverOptions& options, const Survivor& chosen) {
  using Order = std::optional<node::rejoin::RecoverRequest>;
  if (!options.keep_revision && !chosen.keeps_history) {
    return FailedPreconditionError(
        Format("{} runs a release that discards the history when it moves the "
               "revision ahead. Restart it with this release, or pass "
               "--keep-revision and restart the clients that watch or cache",
               chosen.name));
  }
  if (options.dry_run) return Order();
  if (!options.yes &&
      !AskYesOrNo(context,
                  Format("Recover the cluster from {}?", chosen.name))) {
    return FailedPreconditionError(
        "not confirmed, so nothing was changed; --yes skips the question");
  }
  std::array<char, 8> random = {};
  Random::FillFromSystem(random);
  return Order(
      node::rejoin::RecoverRequest{.id = HexId(LoadBig64(random.data())),
                                   .from = chosen.name,
                                   .token = chosen.token,
                                   .skip_revisions = !options.keep_revision});
}

Status RecoverCluster(Context& context, const RecoverOptions& options) {
  ASSIGN_OR_RETURN(const Survivors survivors, FindSurvivors(context));
  RETURN_IF_ERROR(CheckNoLeader(survivors));
  PrintSurvivors(survivors, *context.out);
  *context.out << DescribeMoves(survivors) << std::flush;
  RETURN_IF_ERROR(CheckQuorumIsLost(survivors));
  ASSIGN_OR_RETURN(const Survivor* const chosen,
                   ChooseSurvivor(survivors, options.member));
  if (!options.discard_later_commits) {
    RETURN_IF_ERROR(CheckNothingIsDiscarded(survivors, *chosen));
  }
  PrintConsequences(survivors, *chosen, options.keep_revision, *context.out);
  RETURN_IF_ERROR(CheckArchive(survivors, *chosen, options, *context.err));
  ASSIGN_OR_RETURN(const auto order,
                   ConfirmRecovery(context, options, *chosen));
  if (!order) return Status::Ok();
  RETURN_IF_ERROR(OrderRecovery(context, survivors, *chosen, *order));
  RETURN_IF_ERROR(
      AwaitRecovery(context, survivors, *chosen, order->id, options.wait));
  *context.out
      << "The cluster is recovered from " << chosen->name
      << ". Missing members rejoin when they run with --auto-rejoin.\n";
  if (!chosen->auto_rejoin) {
    *context.out
        << "The survivors act as if they had that flag until they exit.\n";
  }
  return Status::Ok();
}

}  // namespace

void AddCluster(Command* root) {
  const auto options = std::make_shared<RecoverOptions>();
  Command* const recover =
      root->Add("cluster <command>", "Recovers from a lost quorum",
                Group::kCluster)
          ->Add("recover", "Continues from the best survivor of a lost quorum");
  recover->flags.Add("member", &options->member,
                     "Continue from this member instead of the best");
  recover->flags.Add(
      "discard-later-commits", &options->discard_later_commits,
      "Continue even if a survivor or the archive has later writes");
  recover->flags.Add("keep-revision", &options->keep_revision,
                     "Do not move the revision ahead; only safe if no client "
                     "has seen a later one");
  recover->flags.Add("dry-run", &options->dry_run,
                     "Show the survivors, and change nothing");
  recover->flags.Add("yes,y", &options->yes, "Do not ask for confirmation");
  recover->flags.Add("wait", &options->wait,
                     "How long to wait for the survivors to rejoin");
  recover->notes =
      "Use it only if a majority is permanently lost. It shows each "
      "survivor's\n"
      "log position and what may be lost, and asks before it makes one member "
      "a\n"
      "cluster of one, which the others rejoin. Example\n"
      "  cluster recover --endpoints a:2379,b:2379";
  recover->run = [options](Context& context) -> line::Outcome {
    if (!context.arguments.empty()) {
      return line::Outcome::BadArguments(
          "cluster recover takes no arguments; name a member with --member");
    }
    return SuggestUser(RecoverCluster(context, *options));
  };
}

}  // namespace strata::ctl
