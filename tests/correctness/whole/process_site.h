#pragma once

#include <array>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "strata/client.h"
#include "tests/correctness/whole/follower.h"
#include "tests/correctness/whole/stratad.h"

// The test setups (sites) that use real processes and the real clock. A seed
// decides the calls and the faults, but not their timing, so a violation may
// need several attempts to recur.
namespace strata::whole {

// The programs and resources that processes_test.py provides. The test runs use
// them one after another.
struct Machine {
  std::string stratad = {};  // the program's path
  std::string scratch = {};  // a directory
  std::array<int, 2> ports = {};
};

// A server that archives, and a restore from its archive.
void RunWithArchive(Run* run, const Machine& machine);
// A primary and a standby, which change roles by promotions.
void RunWithStandby(Run* run, const Machine& machine);
// Two instances on one PostgreSQL.
void RunOnPostgres(Run* run, const Machine& machine);

// The base of the test setups with real processes. It has up to two servers,
// their clients, and a thread that injects one fault at a time while the
// workload continues. The servers belong to that thread until AwaitFault
// returns.
class ProcessSite : public Site {
 public:
  // Runs the workload, and then checks a copy of the store. It removes the
  // run's files at the end, so they remain only if the run has failed.
  void Work();

  Db* db() override { return root_.get(); }
  std::string user() const override { return has_users_ ? "root" : ""; }
  Db* guest() override { return guest_.get(); }
  Limits limits() const override { return limits_; }
  bool FilesHave(std::string_view bytes) override;
  void Disturb() override;
  void Pause(Duration duration) override;
  bool Excuses(const Status& error) override;
  void Settle() override;

 protected:
  using Fault = std::function<Status()>;
  enum class Outage : bool { kNone, kPossible };

  // `features` are in force during the whole run.
  ProcessSite(Run* run, const Machine& machine, std::vector<Topic> features);

  // Starts the servers, and calls Serve.
  virtual void Begin() = 0;
  // Draws a fault, and calls Inject.
  virtual void Strike() = 0;
  virtual void End() = 0;

  // Directs the workload to these servers. The first call adds the users.
  void Serve(std::vector<Stratad*> servers);
  std::unique_ptr<Client> Connect(const std::vector<Stratad*>& servers,
                                  const std::string& user) const;

  // The flags for one start of a server, with small thresholds.
  ServerFlags DrawFlags();
  // Like DrawFlags, for a server that has its own write-ahead log, and archives
  // it.
  ServerFlags DrawArchivingFlags();
  // Returns a fault that stops the server, usually with SIGKILL, calls
  // `while_down`, and starts it with `flags`.
  Fault DrawRestart(Stratad* server, ServerFlags flags,
                    Fault while_down = nullptr);
  // Runs `fault` on the fault thread, so that it begins within the workload's
  // next few calls. When `fault` returns, the servers must be ready, and no
  // request to a stopped process may still be in flight.
  void Inject(Fault fault, Outage outage);
  void AwaitFault();

  void Check(const Status& status) const;
  Scene scene() { return {.run = &run_, .site = this, .truth = &truth_}; }
  std::string archive_url() const { return "file://" + folder_ + "/archive"; }

  Run& run_;
  Random& random_;
  const std::string folder_;
  Truth truth_;

 private:
  struct FaultEnd {
    Status status;
    Time time;
  };

  const std::vector<Topic> features_;
  const uint64_t steps_per_fault_;
  const ServerFlags archive_flags_;
  Limits limits_;
  int long_pauses_ = 0;
  bool has_users_ = false;
  std::vector<Stratad*> serving_;
  std::unique_ptr<Client> root_;
  std::unique_ptr<Client> guest_;

  std::future<FaultEnd> fault_;  // valid until it is awaited
  Outage outage_ = Outage::kNone;
  Time excused_until_ = Time::min();
  const std::unique_ptr<Loop> fault_thread_ = NewThreadedLoop("faults");
};

}  // namespace strata::whole
