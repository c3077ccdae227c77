#include <memory>
#include <string>
#include <utility>

#include "base/cli/numbers.h"
#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/loop_bound.h"
#include "cmd/ctl/output/text.h"
#include "rpc/channel/renewals.h"

namespace strata::ctl {
namespace {

using etcdserverpb::LeaseKeepAliveResponse;

constexpr char kKeepAlive[] = "/etcdserverpb.Lease/LeaseKeepAlive";

// The only argument, an id in hexadecimal.
line::Outcome ReadLease(const Context& context, const std::string& needs,
                        int64_t* lease) {
  if (context.arguments.size() != 1) return line::Outcome::BadArguments(needs);
  const auto id = line::ParseInt(context.arguments[0], 16);
  if (!id.ok()) {
    return line::Outcome::BadArguments(Format(
        "bad lease ID arg ({}), expecting ID in Hex", id.status().message()));
  }
  *lease = *id;
  return {};
}

line::Outcome BadConnection(const Status& status) {
  return {status, line::Exit::kBadConnection};
}

line::Outcome Grant(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "lease grant command needs TTL argument");
  }
  const auto ttl = line::ParseInt(context.arguments[0], 10);
  if (!ttl.ok()) {
    return line::Outcome::BadArguments(
        Format("bad TTL ({})", ttl.status().message()));
  }
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(*ttl);
  const auto answer = Call<etcdserverpb::LeaseGrantResponse>(
      context, "/etcdserverpb.Lease/LeaseGrant", request);
  if (answer.ok()) return context.output->Grant(*answer);
  return answer.status().WithMessage(
      Format("failed to grant lease ({})", answer.status().message()));
}

line::Outcome Revoke(Context& context) {
  etcdserverpb::LeaseRevokeRequest request;
  int64_t lease = 0;
  line::Outcome wrong =
      ReadLease(context, "lease revoke command needs 1 argument", &lease);
  if (wrong.exit_code() != 0) return wrong;
  request.set_id(lease);
  const auto answer = Call<etcdserverpb::LeaseRevokeResponse>(
      context, "/etcdserverpb.Lease/LeaseRevoke", request);
  if (answer.ok()) return context.output->Revoke(lease, *answer);
  return answer.status().WithMessage(
      Format("failed to revoke lease ({})", answer.status().message()));
}

line::Outcome TimeToLive(Context& context, bool keys) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  int64_t lease = 0;
  line::Outcome wrong = ReadLease(
      context, "lease timetolive command needs lease ID as argument", &lease);
  if (wrong.exit_code() != 0) return wrong;
  request.set_id(lease);
  request.set_keys(keys);
  const auto answer = Call<etcdserverpb::LeaseTimeToLiveResponse>(
      context, "/etcdserverpb.Lease/LeaseTimeToLive", request);
  if (!answer.ok()) return BadConnection(answer.status());
  return context.output->TimeToLive(*answer, keys);
}

line::Outcome ListLeases(Context& context) {
  const auto answer = Call<etcdserverpb::LeaseLeasesResponse>(
      context, "/etcdserverpb.Lease/LeaseLeases",
      etcdserverpb::LeaseLeasesRequest());
  if (!answer.ok()) return BadConnection(answer.status());
  return context.output->Leases(*answer);
}

line::Outcome KeepAliveOnce(Context& context, int64_t lease) {
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(lease);
  const auto answer = Call<LeaseKeepAliveResponse>(context, kKeepAlive, request,
                                                   {.retry = true});
  if (!answer.ok()) return BadConnection(answer.status());
  if (answer->ttl() <= 0) {
    return BadConnection(NotFoundError("etcdserver: requested lease not found")
                             .WithReason(Reason::kLeaseNotFound));
  }
  return context.output->KeepAlive(*answer);
}

line::Outcome KeepAlive(Context& context, bool once) {
  int64_t lease = 0;
  line::Outcome wrong = ReadLease(
      context, "lease keep-alive command needs lease ID as argument", &lease);
  if (wrong.exit_code() != 0) return wrong;
  if (once) return KeepAliveOnce(context, lease);
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  Inbox<StatusOr<std::string>> answers(2);
  const LoopBound<client::LeaseKeeper> keeper(
      channel, LeaseId(lease),
      [&answers](const auto& answer) { answers.Push(answer); });
  while (true) {
    const auto answer = answers.Pop();
    if (!answer.ok() && answer.status().code() != Code::kNotFound) {
      return BadConnection(answer.status());
    }
    if (!answer.ok()) break;
    LeaseKeepAliveResponse response;
    if (!response.ParseFromString(*answer)) {
      return DataLossError("cannot decode the member's keep-alive response");
    }
    RETURN_IF_ERROR(context.output->KeepAlive(response));
    context.out->flush();
  }
  if (context.output->options().format == OutputFormat::kSimple) {
    context.output->Say(
        Format("lease {} expired or revoked.", LeaseText(lease)));
  }
  return {};
}

}  // namespace

void AddLease(Command* root) {
  Command* const lease = root->Add(
      "lease <command>",
      "Manages leases, which delete their keys when they expire", Group::kKeys);
  lease->Add("grant <ttl>", "Grants a lease with a TTL in seconds")->run =
      Grant;
  lease->Add("revoke <id>", "Revokes a lease and deletes its keys")->run =
      Revoke;
  const auto keys = std::make_shared<bool>(false);
  Command* const time =
      lease->Add("timetolive <id>", "Shows a lease's remaining TTL");
  time->flags.Add("keys", keys.get(), "Also list the attached keys");
  time->run = [keys](Context& context) { return TimeToLive(context, *keys); };
  lease->Add("list", "Lists all leases")->run = ListLeases;
  const auto once = std::make_shared<bool>(false);
  Command* const keep =
      lease->Add("keep-alive <id>", "Keeps a lease alive until interrupted");
  keep->flags.Add("once", once.get(), "Renew the lease once and exit");
  keep->run = [once](Context& context) { return KeepAlive(context, *once); };
}

}  // namespace strata::ctl
