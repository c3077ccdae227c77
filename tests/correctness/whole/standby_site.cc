#include <chrono>
#include <csignal>
#include <memory>
#include <utility>

#include "node/common/promote_call.h"
#include "tests/correctness/whole/endings.h"
#include "tests/correctness/whole/process_site.h"
#include "tests/correctness/whole/reader.h"
#include "tests/harness/eventually.h"

namespace strata::whole {
namespace {

// A second server, for reads during which no fault strikes.
class QuietSite final : public Site {
 public:
  explicit QuietSite(std::unique_ptr<Client> client)
      : client_(std::move(client)) {}
  Db* db() override { return client_.get(); }

 private:
  const std::unique_ptr<Client> client_;
};

class StandbySite final : public ProcessSite {
 public:
  StandbySite(Run* run, const Machine& machine)
      : ProcessSite(run, machine, {Topic::kArchive, Topic::kStandby}),
        a_(machine.stratad, folder_, "a", machine.ports[0]),
        b_(machine.stratad, folder_, "b", machine.ports[1]) {}

  void Disturb() override;

 private:
  enum class Revisions : bool { kSkipped, kKept };

  void Begin() override;
  void Strike() override;
  void End() override;

  ServerFlags DrawFlagsOf(const Stratad* server);
  void StartStandby();
  void LosePrimary();
  void Promote(Revisions revisions);

  Stratad a_;
  Stratad b_;
  Stratad* primary_ = &a_;
  Stratad* standby_ = &b_;
  bool primary_was_standby_ = false;
  uint64_t steps_until_promotion_ = random_.Between(10, 120);
};

// A promoted standby keeps its command line, as it would under a supervisor.
ServerFlags StandbySite::DrawFlagsOf(const Stratad* server) {
  ServerFlags flags = DrawArchivingFlags();
  if (server == standby_ || primary_was_standby_) {
    flags.insert(flags.end(), {"--standby-of=" + archive_url(),
                               "--standby-max-poll-interval=500ms"});
  }
  return flags;
}

void StandbySite::Begin() {
  Check(primary_->Start(DrawFlagsOf(primary_)));
  Serve({primary_});
  StartStandby();
}

// A standby follows the first timeline (line of history) that it finds in the
// archive. So wait until the primary has begun writing its own.
void StandbySite::StartStandby() {
  Check(primary_->AwaitMetric("strata_archive_revision",
                              static_cast<double>(truth_.revision().value())));
  standby_->RemoveDirectory();
  Check(standby_->Start(DrawFlagsOf(standby_)));
}

void StandbySite::Strike() {
  Stratad* const victim = run_.AnyOf({primary_, standby_});
  Inject(DrawRestart(victim, DrawFlagsOf(victim)),
         victim == primary_ ? Outage::kPossible : Outage::kNone);
}

void StandbySite::Disturb() {
  if (--steps_until_promotion_ > 0) return ProcessSite::Disturb();
  steps_until_promotion_ = random_.Between(80, 400);
  LosePrimary();
  Promote(Revisions::kKept);
  std::swap(primary_, standby_);
  primary_was_standby_ = true;
  Serve({primary_});
  Follow(scene());
  StartStandby();
}

// Kills the primary once the standby has caught up with it. A purge or a change
// of rules creates no revision, so this compares their positions in the log.
void StandbySite::LosePrimary() {
  constexpr char kAppliedIndex[] = "etcd_server_proposals_applied_total";
  AwaitFault();
  AnnounceClose();
  Follow(scene());
  const std::optional<double> applied = primary_->Metric(kAppliedIndex);
  if (!applied) run_.Fail("the primary does not report ", kAppliedIndex);
  run_.Trace("wait until ", standby_->name(), " has entry ", *applied);
  Check(standby_->AwaitMetric(kAppliedIndex, *applied));
  run_.Trace("fault: lose ", primary_->name(), ", and read its standby");
  Check(primary_->Stop(SIGKILL));
  QuietSite standby(Connect({standby_}, user()));
  Reader({.run = &run_, .site = &standby, .truth = &truth_}, truth_.revision())
      .ReadAll();
}

void StandbySite::Promote(Revisions revisions) {
  // Without `force`, a promotion takes five seconds longer.
  const node::PromoteRequest request = {
      .force = !random_.OneIn(4),
      .keep_revision = revisions == Revisions::kKept};
  bool crashes = random_.OneIn(3);
  const Duration until_crash = run_.Between({}, std::chrono::milliseconds(100));
  const ServerFlags flags = DrawFlagsOf(standby_);
  run_.Trace("promote ", standby_->name(), request.force ? " by force" : "",
             request.keep_revision ? "" : " and skip revisions",
             crashes ? ", with a crash" : "");
  const std::unique_ptr<Client> client = Connect({standby_}, user());
  const bool promoted = Eventually([&] {
    const auto bytes = client->Call(node::kPromoteMethod, request.Encode());
    // The server restarts in the course of a promotion.
    if (bytes.status().code() == Code::kUnavailable) return false;
    if (!bytes.ok()) run_.Fail("the promotion fails: ", bytes.status());
    if (std::exchange(crashes, false)) {
      SleepFor(until_crash);
      Check(standby_->Stop(SIGKILL));
      Check(standby_->Start(flags));
    }
    return node::PromoteResponse::Decode(*bytes).value().promoted;
  });
  if (!promoted) run_.Fail("the promotion does not finish");
  Check(standby_->AwaitReady());
}

// By default, a promotion skips a billion revisions. The test's model cannot
// follow that, so only the last promotion of a run does it.
void StandbySite::End() {
  LosePrimary();
  EndWithRestore(&run_, truth_, Env::Posix(), archive_url(),
                 folder_ + "/restored");
  Promote(Revisions::kSkipped);
  Serve({standby_});
  const Revision last = truth_.revision();
  truth_.Compact(last + 1);
  CheckPresent(scene(), {});
  Reader(scene(), last).ReadAll();
  Check(standby_->Stop(SIGTERM));
  CopySite(&run_, truth_, Env::Posix(), standby_->directory()).CheckAll(last);
}

}  // namespace

void RunWithStandby(Run* run, const Machine& machine) {
  StandbySite(run, machine).Work();
}

}  // namespace strata::whole
