#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/sim_loop.h"
#include "engine/backends/mem_backend.h"
#include "engine/store/store.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/member_context.h"
#include "node/common/errors.h"
#include "node/directory/data_dir.h"
#include "raft/shell/transport.h"

namespace strata::node {

// Commits each proposal immediately, and records it.
class FakeConsensus final : public Consensus {
 public:
  // Proposals are applied to the cluster of `member` and the tables of `store`.
  FakeConsensus(MemberContext* member, engine::Store* store)
      : member_(member), store_(store) {}

  bool elects_leader() const override { return !is_alone; }
  MemberId leader() const override { return leader_id; }
  void ProposeOwn(const Request& request, Term required_term,
                  std::function<void(Status)> done) override {
    requests.push_back(*request);
    terms.push_back(required_term);
    done(refusal.ok() ? member_->cluster.Apply(*request, store_) : refusal);
  }
  void ProposeChange(raft::ConfChange change,
                     std::function<void(const Status&)> done) override {
    changes.push_back(change);
    done(refusal.ok() ? member_->cluster.Apply(Command(change), store_)
                      : refusal);
  }
  void ReadIndex(std::function<void(const Status&)> done) override {
    done(refusal);
  }
  void HandOverTo(MemberId to,
                  std::function<void(const Status&)> done) override {
    leader_id = to;
    done(Status::Ok());
  }
  std::optional<LogIndex> MatchOf(MemberId member) const override {
    const auto match = matches.find(member);
    if (match == matches.end()) return std::nullopt;
    return match->second;
  }
  LogIndex last_index() const override { return last; }
  std::optional<Term> TermAt(LogIndex index) const override {
    return index <= last ? std::optional(Term(1)) : std::nullopt;
  }

  // Results, set by the test.
  bool is_alone = false;
  MemberId leader_id;
  std::map<MemberId, LogIndex> matches;
  LogIndex last;
  Status refusal;  // unless OK, proposals and reads fail with it
  // What was proposed.
  std::vector<etcdserverpb::InternalRaftRequest> requests;
  std::vector<Term> terms;  // in which the requests may be logged
  std::vector<raft::ConfChange> changes;

 private:
  MemberContext* const member_;
  engine::Store* const store_;
};

// Fakes requests to other members. A member missing from `releases` is down.
class FakeLeaderClient final : public LeaderClient {
 public:
  void RenewLease(MemberId, LeaseId, Duration,
                  std::function<void(StatusOr<int64_t>)> reply) override {
    reply(errors::TimedOut());
  }
  void DescribeLease(
      MemberId, LeaseId, bool, Duration,
      std::function<void(StatusOr<LeaseDescription>)> reply) override {
    reply(errors::TimedOut());
  }
  void PromoteMember(
      MemberId leader, const Promotion& promotion,
      std::function<void(StatusOr<snapshot::Membership>)> reply) override {
    asked_to_promote.emplace_back(leader, promotion);
    if (promotion.check_only && !promotion_check.ok())
      return reply(promotion_check);
    reply(snapshot::Membership());
  }
  void HashKv(MemberId, Revision,
              std::function<void(StatusOr<MemberHash>)> reply) override {
    reply(errors::TimedOut());
  }
  void Release(MemberId member,
               std::function<void(StatusOr<MemberRelease>)> reply) override {
    const auto release = releases.find(member);
    if (release == releases.end()) return reply(errors::TimedOut());
    reply(release->second);
  }
  void LookAt(const std::vector<std::string>& urls,
              std::function<void(const Status&)> reply) override {
    looked_at.push_back(urls);
    reply(UnavailableError("nobody is there"));
  }

  std::map<MemberId, MemberRelease> releases;
  std::vector<std::pair<MemberId, Promotion>> asked_to_promote;
  Status promotion_check;  // the leader's response to `check_only`
  std::vector<std::vector<std::string>> looked_at;
};

// A transport that tracks which peers are active, and sends nothing.
class FakePeers final : public raft::Transport {
 public:
  void Start(raft::Receiver*) override {}
  void Stop() override {}
  void Send(std::vector<raft::Message>) override {}
  void SendSnapshot(raft::OutgoingSnapshot) override {}
  void SetPeer(MemberId member, std::vector<std::string> urls) override {
    peers[member] = std::move(urls);
  }
  void RemovePeer(MemberId member) override { peers.erase(member); }
  bool Active(MemberId member) const override {
    return active.contains(member);
  }

  std::map<MemberId, std::vector<std::string>> peers;
  std::set<MemberId> active;
};

// The context for testing a component of a member without a Node. This is
// member 1 of `ids`; all members have started and are reachable, at version
// 3.5.
class FakeMember {
 public:
  explicit FakeMember(const std::vector<uint64_t>& ids = {1, 2, 3},
                      const NodeOptions& options = {}) {
    DataDir dir;
    dir.member = MemberId(1);
    for (const uint64_t number : ids) {
      const MemberId id(number);
      const std::string name = std::to_string(number);
      dir.snapshot_membership.members[id] = {
          .id = id, .peer_urls = {"http://m" + name}, .name = "m" + name};
      dir.snapshot_conf_state.voters.push_back(id);
      if (id == dir.member) continue;
      transport.active.insert(id);
      client.releases[id] = {.version = "3.5.0", .knows_new_voters = true};
    }
    dir.snapshot_membership.cluster_version = "3.5.0";
    const NodeDeps world{
        .loop = loop.get(),
        .transport = &transport,
        .leader_client = &client,
        .logger = Logger::Null(),
        .on_fatal = [this](const Status& status) { fatal = status; }};
    context = std::make_unique<MemberContext>(options, world, dir);
    engine::StoreOptions store_options;
    store_options.flusher = flusher.get();
    store = engine::Store::Open(engine::NewMemBackend(), store_options,
                                Logger::Null())
                .value();
    consensus = std::make_unique<FakeConsensus>(context.get(), store.get());
    consensus->leader_id = dir.member;
    context->reign = kTerm;
  }

  ~FakeMember() {
    loop->Halt();
    flusher->Halt();
  }

  std::string Version() const {
    return context->cluster.membership().cluster_version;
  }

  static constexpr uint64_t kTerm = 7;  // in which the member leads
  SimWorld sim;
  std::unique_ptr<SimLoop> loop = sim.NewLoop("member");
  std::unique_ptr<SimLoop> flusher = sim.NewLoop("flusher");
  FakePeers transport;
  FakeLeaderClient client;
  Status fatal;
  std::unique_ptr<engine::Store> store;
  std::unique_ptr<MemberContext> context;
  std::unique_ptr<FakeConsensus> consensus;
};

}  // namespace strata::node
