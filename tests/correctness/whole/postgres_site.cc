#include <csignal>
#include <memory>
#include <utility>

#include "tests/correctness/whole/endings.h"
#include "tests/correctness/whole/process_site.h"
#include "tests/harness/eventually.h"
#include "tests/harness/postgres_server.h"

namespace strata::whole {
namespace {

class PostgresSite final : public ProcessSite {
 public:
  PostgresSite(Run* run, const Machine& machine)
      : ProcessSite(run, machine, {Topic::kPostgres}),
        a_(machine.stratad, folder_, "a", machine.ports[0]),
        b_(machine.stratad, folder_, "b", machine.ports[1]) {}

 private:
  void Begin() override;
  void Strike() override;
  void End() override;

  ServerFlags DrawFlagsOf(const Stratad& instance);
  bool HasSessions(const Stratad& instance);
  void RestartInstance();
  void RestartDatabase();

  PostgresServer database_;
  Stratad a_;
  Stratad b_;
};

ServerFlags PostgresSite::DrawFlagsOf(const Stratad& instance) {
  ServerFlags flags = DrawFlags();
  flags.push_back(Text("--replication-url=", database_.conninfo(),
                       " application_name=", instance.name()));
  return flags;
}

bool PostgresSite::HasSessions(const Stratad& instance) {
  return !database_
              .Sql(Text("SELECT pid FROM pg_stat_activity ",
                        "WHERE application_name = '", instance.name(), "'"))
              .empty();
}

void PostgresSite::Begin() {
  for (Stratad* const instance : {&a_, &b_}) {
    Check(instance->Start(DrawFlagsOf(*instance)));
    if (!HasSessions(*instance)) run_.Fail("the sessions have another name");
  }
  Serve({&a_, &b_});
}

void PostgresSite::Strike() {
  random_.OneIn(3) ? RestartDatabase() : RestartInstance();
}

void PostgresSite::RestartInstance() {
  Stratad* const victim = run_.AnyOf({&a_, &b_});
  const bool loses_directory = random_.OneIn(3);
  if (loses_directory) run_.Trace("fault: empty ", victim->name());
  const auto while_down = [this, victim, loses_directory] {
    if (loses_directory) victim->RemoveDirectory();
    // PostgreSQL may still commit a statement after the Strata instance that
    // sent it has exited, so wait until its sessions have ended.
    return Eventually([&] { return !HasSessions(*victim); })
               ? Status::Ok()
               : InternalError("the sessions outlive their instance");
  };
  Inject(DrawRestart(victim, DrawFlagsOf(*victim), while_down),
         Outage::kPossible);
}

void PostgresSite::RestartDatabase() {
  const char* const how = run_.AnyOf({"stop", "kill"});
  run_.Trace("fault: ", how, " PostgreSQL");
  Inject(
      [this, how] {
        database_.Do(how);
        database_.Do("start");
        RETURN_IF_ERROR(a_.AwaitReady());
        return b_.AwaitReady();
      },
      Outage::kPossible);
}

void PostgresSite::End() {
  // A backup has the state of the instance that serves it. Follow makes a
  // linearizable read, which brings that instance up to date first.
  Serve({run_.AnyOf({&a_, &b_})});
  Follow(scene());
  const std::string backup = folder_ + "/backup";
  scene().Do("the backup", [&](Db* db) { return db->Snapshot(backup); });
  for (Stratad* const instance : {&a_, &b_}) Check(instance->Stop(SIGTERM));
  const auto ending = random_.OneIn(2) ? EndWithRestore : EndWithImport;
  ending(&run_, truth_, Env::Posix(), backup, folder_ + "/copy");
}

}  // namespace

void RunOnPostgres(Run* run, const Machine& machine) {
  PostgresSite(run, machine).Work();
}

}  // namespace strata::whole
