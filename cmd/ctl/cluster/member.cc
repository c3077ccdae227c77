#include <memory>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/ctl/cluster/member_names.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/text.h"
#include "cmd/daemon/flags/values.h"

namespace strata::ctl {
namespace {

using google::protobuf::RepeatedPtrField;

// Validates the URLs before the request is sent, as etcd's client does.
line::Outcome SetPeerUrls(const std::string& urls,
                          RepeatedPtrField<std::string>* target) {
  if (urls.empty()) {
    return line::Outcome::BadArguments("member peer urls not provided");
  }
  RETURN_IF_ERROR(daemon::ParseUrls(urls).status());
  for (const std::string& url : Split(urls, ',')) *target->Add() = url;
  return {};
}

// Finds the member that the command's only argument denotes.
line::Outcome TakeId(Context& context, uint64_t* id) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments("member ID is not provided");
  }
  return ResolveMember(context, context.arguments[0], id);
}

// Prints the variables with which to start the new member.
void PrintVariables(const std::string& name, const std::string& peer_urls,
                    const etcdserverpb::MemberAddResponse& answer,
                    std::ostream* out) {
  std::vector<std::string> cluster;
  for (const auto& member : answer.members()) {
    const bool is_new = member.id() == answer.member().id();
    for (const std::string& url : member.peerurls()) {
      cluster.push_back((is_new ? name : member.name()) + "=" + url);
    }
  }
  *out << "\nETCD_NAME=" << Quoted(name)
       << "\nETCD_INITIAL_CLUSTER=" << Quoted(Join(cluster, ","))
       << "\nETCD_INITIAL_ADVERTISE_PEER_URLS=" << Quoted(peer_urls)
       << "\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n";
}

struct AddOptions {
  std::string peer_urls = {};
  bool learner = false;
};

line::Outcome Add(Context& context, const AddOptions& options) {
  const auto& arguments = context.arguments;
  if (arguments.empty()) {
    return line::Outcome::BadArguments("member name not provided");
  }
  if (arguments.size() > 1) {
    std::string message = "too many arguments";
    for (const std::string& argument : arguments) {
      if (!Lower(argument).starts_with("http")) continue;
      message += Format(", did you mean --peer-urls={}", argument);
    }
    return line::Outcome::BadArguments(message);
  }
  etcdserverpb::MemberAddRequest request;
  line::Outcome wrong =
      SetPeerUrls(options.peer_urls, request.mutable_peerurls());
  if (wrong.exit_code() != 0) return wrong;
  request.set_islearner(options.learner);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::MemberAddResponse>(
                       context, "/etcdserverpb.Cluster/MemberAdd", request));
  RETURN_IF_ERROR(context.output->MemberAdd(answer));
  if (context.output->options().format == OutputFormat::kSimple) {
    PrintVariables(arguments[0], options.peer_urls, answer, context.out);
  }
  return {};
}

line::Outcome Remove(Context& context) {
  uint64_t id = 0;
  line::Outcome wrong = TakeId(context, &id);
  if (wrong.exit_code() != 0) return wrong;
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(id);
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::MemberRemoveResponse>(
                       context, "/etcdserverpb.Cluster/MemberRemove", request));
  return context.output->MemberRemove(id, answer);
}

line::Outcome Update(Context& context, const std::string& peer_urls) {
  uint64_t id = 0;
  line::Outcome wrong = TakeId(context, &id);
  if (wrong.exit_code() != 0) return wrong;
  etcdserverpb::MemberUpdateRequest request;
  request.set_id(id);
  wrong = SetPeerUrls(peer_urls, request.mutable_peerurls());
  if (wrong.exit_code() != 0) return wrong;
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::MemberUpdateResponse>(
                       context, "/etcdserverpb.Cluster/MemberUpdate", request));
  return context.output->MemberUpdate(id, answer);
}

line::Outcome Promote(Context& context) {
  uint64_t id = 0;
  line::Outcome wrong = TakeId(context, &id);
  if (wrong.exit_code() != 0) return wrong;
  etcdserverpb::MemberPromoteRequest request;
  request.set_id(id);
  ASSIGN_OR_RETURN(
      const auto answer,
      Call<etcdserverpb::MemberPromoteResponse>(
          context, "/etcdserverpb.Cluster/MemberPromote", request));
  return context.output->MemberPromote(id, answer);
}

line::Outcome ListMembers(Context& context, const std::string& consistency) {
  if (consistency != "l" && consistency != "s") {
    return {InvalidArgumentError(
                Format("unknown consistency flag {}", Quoted(consistency))),
            line::Exit::kBadFeature};
  }
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(consistency == "l");
  ASSIGN_OR_RETURN(const auto answer,
                   Call<etcdserverpb::MemberListResponse>(
                       context, "/etcdserverpb.Cluster/MemberList", request));
  return context.output->MemberList(answer);
}

void AddAdd(Command* member) {
  const auto options = std::make_shared<AddOptions>();
  Command* const add = member->Add("add <name>", "Adds a member");
  add->flags.Add("peer-urls", &options->peer_urls,
                 "Comma-separated peer URLs of the new member");
  add->flags.Add("learner", &options->learner,
                 "Add the member as a non-voting learner");
  add->notes =
      "Add the member first, then start it with the printed variables.\n"
      "Example\n"
      "  member add d --peer-urls http://10.0.0.4:2380 --learner";
  add->run = [options](Context& context) { return Add(context, *options); };
}

void AddUpdate(Command* member) {
  const auto peer_urls = std::make_shared<std::string>();
  Command* const update =
      member->Add("update <name|id>", "Updates a member's peer URLs");
  update->flags.Add("peer-urls", peer_urls.get(),
                    "Comma-separated new peer URLs of the member");
  update->notes =
      "Example\n"
      "  member update d --peer-urls http://10.0.0.4:2380";
  update->run = [peer_urls](Context& context) {
    return Update(context, *peer_urls);
  };
}

void AddList(Command* member) {
  const auto consistency = std::make_shared<std::string>("l");
  Command* const list = member->Add("list", "Lists all members");
  list->flags.Add("consistency", consistency.get(), {"l", "s"},
                  "l: linearizable; s: serializable (the member's local view)");
  list->notes =
      "Prints id, status, name, peer URLs, client URLs and whether it is a\n"
      "learner. Example\n"
      "  member list -w table";
  list->run = [consistency](Context& context) {
    return ListMembers(context, *consistency);
  };
}

}  // namespace

void AddMember(Command* root) {
  Command* const member = root->Add(
      "member <command>", "Manages cluster membership", Group::kCluster);
  AddAdd(member);
  AddMemberDrain(member);
  AddMemberFixRollout(member);
  AddList(member);
  member->Add("promote <name|id>", "Promotes a learner to a voting member")
      ->run = Promote;
  AddMemberPrune(member);
  member->Add("remove <name|id>", "Removes a member")->run = Remove;
  AddUpdate(member);
}

}  // namespace strata::ctl
