#include "library/member/guarded_member.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/host/descriptors.h"
#include "base/host/threads.h"
#include "library/db/guard/guarded_db.h"
#include "library/embedded/db_options.h"
#include "library/embedded/directory.h"
#include "library/embedded/open.h"
#include "library/member/member_options.h"
#include "node/proto/election.pb.h"
#include "node/proto/lock.pb.h"

namespace strata::server {
namespace {

constexpr Duration kRestartPeriod = std::chrono::seconds(1);

// At load time, as in library/embedded/open.cc.
[[maybe_unused]] const bool kServiceDescriptorsBuilt =
    v3lockpb::LockRequest::descriptor() != nullptr &&
    v3electionpb::CampaignRequest::descriptor() != nullptr;

class GuardedMember final : public api::GuardedDb<Member> {
 public:
  using GuardedDb::GuardedDb;
  // Callbacks may use this object until it is closed.
  ~GuardedMember() override {
    if (guard()->domain() == nullptr) return;
    if (guard()->domain()->inherited()) api::Leak(std::move(supervisor_));
    guard()->Close().IgnoreError();
  }

  // The cluster needs the member back even if the program makes no call.
  void Supervise() {
    const FaultDomain::Scope outside(nullptr, FaultDomain::Role::kCall);
    supervisor_ = std::make_unique<Supervisor>();
    supervisor_->thread->Post(
        [guard = guard(), supervisor = supervisor_.get()] {
          while (supervisor->Sleep()) {
            if (guard->domain() != nullptr) guard->Reopen().IgnoreError();
          }
        });
  }

  MemberId id() const override {
    return OrEmpty([](Member& db) { return db.id(); });
  }
  Leadership leadership() const override {
    return OrEmpty([](Member& db) { return db.leadership(); });
  }
  Status WaitReady(Duration timeout) override {
    return ForwardRead([&](Member& db) { return db.WaitReady(timeout); });
  }
  StatusOr<std::vector<ClusterMember>> Members() const override {
    return ForwardRead([](Member& db) { return db.Members(); });
  }
  StatusOr<MemberId> AddMember(const std::string& peer_url) override {
    return ForwardWrite([&](Member& db) { return db.AddMember(peer_url); });
  }
  StatusOr<MemberId> AddLearner(const std::string& peer_url) override {
    return ForwardWrite([&](Member& db) { return db.AddLearner(peer_url); });
  }
  Status PromoteLearner(MemberId id) override {
    return ForwardWrite([&](Member& db) { return db.PromoteLearner(id); });
  }
  Status RemoveMember(MemberId id) override {
    return ForwardWrite([&](Member& db) { return db.RemoveMember(id); });
  }
  Status UpdateMember(MemberId id, const std::string& peer_url) override {
    return ForwardWrite(
        [&](Member& db) { return db.UpdateMember(id, peer_url); });
  }
  Status MoveLeader(MemberId to) override {
    return ForwardWrite([&](Member& db) { return db.MoveLeader(to); });
  }

 private:
  // It uses no timer, because a timer allocates.
  struct Supervisor {
    ~Supervisor() {
      const MutexLock lock(&mutex);
      stopping = true;
      changed.Notify();
    }
    bool Sleep() {
      const MutexLock lock(&mutex);
      if (!stopping) changed.WaitFor(&mutex, kRestartPeriod);
      return !stopping;
    }

    Mutex mutex;
    CondVar changed;
    bool stopping GUARDED_BY(mutex) = false;
    const std::unique_ptr<Loop> thread = NewThreadedLoop("member-restart");
  };

  std::unique_ptr<Supervisor> supervisor_;
};

// Gives the callback the Member that the program holds, once that forwards to
// the one that is calling.
void RedirectLeadership(GuardedMember* member, MemberOptions* options) {
  if (options->on_leadership == nullptr) return;
  options->on_leadership = [member, logger = options->db.logger,
                            report = std::move(options->on_leadership)](
                               Member&, const Leadership& now) {
    for (;; SleepFor(std::chrono::milliseconds(1))) {
      const FaultDomain::Effect effect;
      if (effect.refused()) return;
      if (member->guard()->domain() != FaultDomain::Current()) continue;
      const Status ran =
          FaultDomain::RunCallback([&] { report(*member, now); });
      if (!ran.ok()) logger->Error("on_leadership failed", {{"error", ran}});
      return;
    }
  };
}

}  // namespace

StatusOr<std::unique_ptr<Member>> StartGuarded(std::string directory,
                                               MemberOptions options,
                                               LaunchMember launch) {
  const StandardDescriptorGuard standard_descriptors;
  options.db = embed::WithEtcdLimits(std::move(options.db));
  ASSIGN_OR_RETURN(ServerOptions server, ToServerOptions(directory, options));
  DbOptions storage;  // without the fields that a Member ignores
  storage.env = options.db.env;
  storage.file_mode = options.db.file_mode;
  storage.directory_mode = options.db.directory_mode;
  ASSIGN_OR_RETURN(const auto pinned, embed::PinStore(&directory, &storage));
  server.env = options.db.env = storage.env;

  const auto self = std::make_shared<GuardedMember*>();
  const auto start =
      [=](const api::Guard::Opening& opening) -> StatusOr<std::unique_ptr<Db>> {
    MemberOptions own = options;
    own.db = embed::GuardedOptions(options.db, opening);
    RedirectLeadership(*self, &own);
    // A member that is rejoining may have no store.
    if (!opening.again || !own.auto_rejoin) {
      RETURN_IF_ERROR(embed::CheckExistence(server.env, server.node, own.db));
    }
    return launch(std::move(own), server);
  };
  auto member = std::make_unique<GuardedMember>(api::Guard::Options{
      .open = start, .logger = options.db.logger, .after_close = [pinned] {
        if (pinned != nullptr) pinned->Unpin();
      }});
  *self = member.get();
  member->Supervise();
  RETURN_IF_ERROR(embed::OpenWhenFree(directory, options.db,
                                      [&] { return member->guard()->Open(); }));
  return member;
}

}  // namespace strata::server
