#include <future>
#include <memory>
#include <ostream>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/concurrency/session.h"
#include "cmd/ctl/live/process.h"

namespace strata::ctl {
namespace {

line::Outcome RunUnderLock(const Context& context, Session* session,
                           const std::vector<std::string>& program,
                           int64_t revision) {
  std::stop_source lost;
  std::future<line::Outcome> ran = std::async(std::launch::async, [&] {
    line::Outcome outcome =
        RunProgram(program,
                   {{"ETCD_LOCK_KEY", session->key()},
                    {"ETCD_LOCK_REV", std::to_string(revision)}},
                   lost.get_token());
    session->ReportProgramEnded();
    return outcome;
  });
  for (;;) {
    const SessionEvent::What what = session->Hold(revision);
    if (what == SessionEvent::What::kProgramEnded) return ran.get();
    if (what == SessionEvent::What::kLeaseLost) break;
  }
  lost.request_stop();
  *context.err
      << "Error: the lock is lost, because its key was deleted or its lease "
         "could not be renewed. The program was sent SIGTERM, since "
         "another one may get the lock."
      << std::endl;
  ran.wait();
  return line::Outcome::Silently(static_cast<int>(line::Exit::kError));
}

line::Outcome Lock(Context& context, int64_t ttl_seconds) {
  if (context.arguments.empty()) {
    return line::Outcome::BadArguments(
        "lock takes a lock name argument and an optional command to execute");
  }
  const std::vector<std::string> program(context.arguments.begin() + 1,
                                         context.arguments.end());
  Session session(&context, context.arguments[0]);
  RETURN_IF_ERROR(session.Enter("", ttl_seconds));
  ASSIGN_OR_RETURN(const auto held, session.WaitForTurn());
  if (!program.empty())
    return RunUnderLock(context, &session, program, held.header().revision());
  RETURN_IF_ERROR(context.output->Get(held));
  context.out->flush();
  if (session.Hold(held.header().revision()) == SessionEvent::What::kInterrupt)
    return {};
  return NotFoundError("session expired");
}

}  // namespace

void AddLock(Command* root) {
  const auto ttl_seconds = std::make_shared<int64_t>(10);
  Command* const lock = root->Add(
      "lock <name> [-- program arguments...]",
      "Holds a lock until interrupted, or while a program runs", Group::kKeys);
  lock->flags.Add("ttl", ttl_seconds.get(),
                  "Seconds until the lock is released if this process dies");
  lock->notes =
      "Exits with the program's exit status. The program gets the lock's key "
      "in\n"
      "ETCD_LOCK_KEY, and a revision at which it was held in ETCD_LOCK_REV.\n"
      "The lock is lost if its key is deleted, or the cluster cannot be\n"
      "reached for the TTL. The command then sends SIGTERM to the program and\n"
      "its children, waits for the program, and exits with 1.\n\n"
      "Example\n"
      "  lock backups -- rsync -a /srv backup:";
  lock->run = [ttl_seconds](Context& context) {
    return Lock(context, *ttl_seconds);
  };
}

}  // namespace strata::ctl
