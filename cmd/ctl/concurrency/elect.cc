#include <memory>
#include <string>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/concurrency/session.h"
#include "cmd/ctl/keys/requests.h"

namespace strata::ctl {
namespace {

using etcdserverpb::RangeResponse;
using What = SessionEvent::What;

constexpr int64_t kTtlSeconds = 60;

line::Outcome Campaign(Context& context) {
  Session session(&context, context.arguments[0]);
  RETURN_IF_ERROR(session.Enter(context.arguments[1], kTtlSeconds));
  ASSIGN_OR_RETURN(const auto elected, session.WaitForTurn());
  RETURN_IF_ERROR(context.output->Get(elected));
  context.out->flush();
  if (session.Hold(elected.header().revision()) == What::kInterrupt) return {};
  return NotFoundError("elect: session expired");
}

// Waits until the leader's key is deleted, printing its new values, or, without
// `leaves`, until a candidate appears. Returns false if interrupted.
StatusOr<bool> Follow(Context& context, Session* session, bool leaves) {
  while (true) {
    const SessionEvent next = session->Next();
    if (next.what == What::kInterrupt) return false;
    if (next.watched.canceled()) return true;
    for (const mvccpb::Event& event : next.watched.events()) {
      const bool put = event.type() == mvccpb::Event::PUT;
      if (put != leaves) return true;
      if (!put) continue;
      RangeResponse said;
      *said.mutable_header() = next.watched.header();
      *said.add_kvs() = event.kv();
      RETURN_IF_ERROR(context.output->Get(said));
      context.out->flush();
    }
  }
}

line::Outcome Observe(Context& context) {
  Session session(&context, context.arguments[0]);
  while (true) {
    const auto read = session.Read(session.queue().Oldest());
    if (read.status().code() == Code::kCanceled) return {};  // interrupted
    RETURN_IF_ERROR(read.status());
    const RangeResponse& leader = *read;
    etcdserverpb::WatchCreateRequest request;
    request.set_start_revision(leader.header().revision() + 1);
    const bool leads = !leader.kvs().empty();
    if (leads) {
      RETURN_IF_ERROR(context.output->Get(leader));
      context.out->flush();
      request.set_key(leader.kvs(0).key());
    } else {
      SetPrefix(session.queue().prefix(), &request);
    }
    RETURN_IF_ERROR(session.Watch(request));
    ASSIGN_OR_RETURN(const bool more, Follow(context, &session, leads));
    if (!more) return {};
    session.EndWatch();
  }
}

line::Outcome Elect(Context& context, bool listen) {
  const size_t count = context.arguments.size();
  if (count != 1 && count != 2) {
    return line::Outcome::BadArguments(
        "elect takes one election name argument and an optional proposal "
        "argument");
  }
  if (count == 1 && !listen) {
    return line::Outcome::BadArguments("no proposal argument but -l not set");
  }
  if (count == 2 && listen) {
    return line::Outcome::BadArguments("proposal given but -l is set");
  }
  return listen ? Observe(context) : Campaign(context);
}

}  // namespace

void AddElect(Command* root) {
  const auto listen = std::make_shared<bool>(false);
  Command* const elect = root->Add(
      "elect <name> [proposal]",
      "Campaigns in an election and leads until interrupted", Group::kKeys);
  elect->flags.Add(
      "listen,l", listen.get(),
      "Observe the election: print the current leader and each new one");
  elect->notes =
      "Prints its own key and proposal when it is elected.\n\n"
      "Examples\n"
      "  elect scheduler node-1\n"
      "  elect scheduler --listen";
  elect->run = [listen](Context& context) { return Elect(context, *listen); };
}

}  // namespace strata::ctl
