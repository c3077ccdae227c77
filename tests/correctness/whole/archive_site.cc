#include <csignal>

#include "tests/correctness/whole/endings.h"
#include "tests/correctness/whole/process_site.h"

namespace strata::whole {
namespace {

class ArchiveSite final : public ProcessSite {
 public:
  ArchiveSite(Run* run, const Machine& machine)
      : ProcessSite(run, machine, {Topic::kArchive}),
        server_(machine.stratad, folder_, "a", machine.ports[0]) {}

 private:
  void Begin() override {
    Check(server_.Start(DrawArchivingFlags()));
    Serve({&server_});
  }

  void Strike() override {
    Inject(DrawRestart(&server_, DrawArchivingFlags()), Outage::kPossible);
  }

  void End() override {
    Check(server_.AwaitMetric("strata_archive_revision",
                              static_cast<double>(truth_.revision().value())));
    // A purge or a change of rules creates no revision, so the wait above does
    // not cover it. Only a clean stop is sure to upload it to the archive.
    Check(server_.Stop(SIGTERM));
    EndWithRestore(&run_, truth_, Env::Posix(), archive_url(),
                   folder_ + "/restored");
  }

  Stratad server_;
};

}  // namespace

void RunWithArchive(Run* run, const Machine& machine) {
  ArchiveSite(run, machine).Work();
}

}  // namespace strata::whole
