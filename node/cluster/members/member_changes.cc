#include "node/cluster/members/member_changes.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "node/cluster/members/releases.h"
#include "node/common/errors.h"
#include "node/directory/identity.h"
#include "node/state/cluster.h"
#include "node/state/new_voter.h"

namespace strata::node {
namespace {

// A learner may be promoted when it has this much of the leader's log.
constexpr double kReadyFraction = 0.9;

bool IsUrl(const std::string& url) {
  for (const std::string_view scheme :
       {"http://", "https://", "unix://", "unixs://"}) {
    if (url.starts_with(scheme) && url.size() > scheme.size()) return true;
  }
  return false;
}

bool AreUrls(const std::vector<std::string>& urls) {
  return !urls.empty() && std::all_of(urls.begin(), urls.end(), IsUrl);
}

}  // namespace

// --- a new member ---

void MemberChanges::AddMember(const std::vector<std::string>& peer_urls,
                              bool is_learner, AddReply reply) {
  Status status = member_->CheckTransport();
  if (status.ok() && !AreUrls(peer_urls)) status = errors::BadMemberUrls();
  if (status.ok() && !is_learner) status = quorum_.CheckAdd();
  if (!status.ok()) return reply(status);
  snapshot::MemberRecord record{.peer_urls = peer_urls,
                                .is_learner = is_learner};
  std::sort(record.peer_urls.begin(), record.peer_urls.end());
  record.id = NewMemberId(record.peer_urls);
  AskWhetherAllAreOurs([this, record, reply = std::move(reply)](bool ours) {
    ProposeMember(record, ours, reply);
  });
}

void MemberChanges::AddLearner(const snapshot::MemberRecord& learner,
                               MembersReply reply) {
  Status status = member_->CheckTransport();
  if (status.ok() && !AreUrls(learner.peer_urls)) {
    status = errors::BadMemberUrls();
  }
  raft::ConfChange change{
      .type = raft::ConfChangeType::kAddLearnerNode,
      .node = learner.id,
      .context = EncodeNewMember(learner, /*among_ours=*/false)};
  if (status.ok()) status = member_->cluster.Check(change);
  if (!status.ok()) return reply(status);
  Propose(std::move(change), std::move(reply));
}

// An id is made of the URLs and the time in seconds. A member that is removed
// and added again within a second must not get its old id, which is removed for
// good: it gets that of a later second.
MemberId MemberChanges::NewMemberId(
    const std::vector<std::string>& peer_urls) const {
  const snapshot::Membership known = member_->cluster.membership();
  int64_t second = member_->world.loop->WallNow() / 1'000'000'000;
  for (;; ++second) {
    const MemberId id = MakeMemberId(peer_urls, std::to_string(second));
    if (!known.members.contains(id) &&
        std::ranges::count(known.removed, id) == 0) {
      return id;
    }
  }
}

// A member that has never been started does not matter here: whatever program
// it will run, it gets a snapshot of what is decided now.
void MemberChanges::AskWhetherAllAreOurs(std::function<void(bool)> done) {
  AskReleases(member_, [this, done = std::move(done)](const Releases& others) {
    done(std::ranges::all_of(others, [this](const auto& other) {
      const auto& [id, said] = other;
      if (said.ok()) return said->knows_new_voters;
      const auto record = member_->cluster.Find(id);
      return !record || record->name.empty();
    }));
  });
}

void MemberChanges::ProposeMember(snapshot::MemberRecord record,
                                  bool among_ours, const AddReply& reply) {
  if (among_ours && !record.is_learner) {
    record.is_learner = record.becomes_voter = true;
  }
  const raft::ConfChange change{
      .type = record.is_learner ? raft::ConfChangeType::kAddLearnerNode
                                : raft::ConfChangeType::kAddNode,
      .node = record.id,
      .context = EncodeNewMember(record, among_ours)};
  if (const Status status = member_->cluster.Check(change); !status.ok()) {
    return reply(status);
  }
  const auto propose = [this, record, change, reply] {
    consensus_->ProposeChange(change, [record, reply](const Status& done) {
      if (!done.ok()) return reply(done);
      reply(record);
    });
  };
  if (record.is_learner) return propose();
  LookAtNewVoter(record, propose);
}

// A voter counts for the quorum as soon as it is added. Most are started only
// after that, so a voter that does not respond is logged and not refused.
void MemberChanges::LookAtNewVoter(const snapshot::MemberRecord& record,
                                   std::function<void()> done) {
  LeaderClient* const client = member_->world.leader_client;
  if (client == nullptr) return done();
  client->LookAt(record.peer_urls,
                 [logger = member_->world.logger, record,
                  done = std::move(done)](const Status& status) {
                   if (!status.ok()) {
                     logger->Warn(
                         "a new voting member is not responding yet; until it "
                         "does, the cluster tolerates one failure fewer",
                         {{"member-id", HexId(record.id.value())},
                          {"peer-urls", Join(record.peer_urls, ",")},
                          {"error", status}});
                   }
                   done();
                 });
}

// --- other changes ---

void MemberChanges::RemoveMember(MemberId id, MembersReply reply) {
  Status status = member_->CheckTransport();
  const raft::ConfChange change{.type = raft::ConfChangeType::kRemoveNode,
                                .node = id};
  if (status.ok()) status = member_->cluster.Check(change);
  if (status.ok()) status = quorum_.CheckRemove(id);
  if (!status.ok()) return reply(status);
  Propose(change, std::move(reply));
}

void MemberChanges::UpdateMember(MemberId id,
                                 const std::vector<std::string>& peer_urls,
                                 MembersReply reply) {
  Status status = member_->CheckTransport();
  if (status.ok() && !AreUrls(peer_urls)) status = errors::BadMemberUrls();
  snapshot::MemberRecord record{.id = id, .peer_urls = peer_urls};
  std::sort(record.peer_urls.begin(), record.peer_urls.end());
  if (const auto known = member_->cluster.Find(id)) {
    record.is_learner = known->is_learner;
    record.becomes_voter = known->becomes_voter;
  }
  raft::ConfChange change{.type = raft::ConfChangeType::kUpdateNode,
                          .node = id,
                          .context = snapshot::EncodeMemberJson(record)};
  if (status.ok()) status = member_->cluster.Check(change);
  if (!status.ok()) return reply(status);
  Propose(std::move(change), std::move(reply));
}

void MemberChanges::Propose(raft::ConfChange change, MembersReply reply) {
  consensus_->ProposeChange(
      std::move(change), [this, reply = std::move(reply)](const Status& done) {
        if (!done.ok()) return reply(done);
        reply(member_->cluster.membership());
      });
}

// --- promotion ---

void MemberChanges::PromoteMember(const Promotion& promotion,
                                  MembersReply reply) {
  if (const Status status = member_->CheckTransport(); !status.ok()) {
    return reply(status);
  }
  const MemberId leader = consensus_->leader();
  if (leader == MemberId()) return reply(errors::NoLeader());
  if (leader != member_->self) {
    return ForwardPromotion(leader, promotion, std::move(reply));
  }
  reply = [this, reply = std::move(reply)](
              const StatusOr<snapshot::Membership>& members) {
    CountRefusedPromotion(members.status());
    reply(members);
  };
  member_->world.loop->Post([this, promotion, reply = std::move(reply)] {
    if (!promotion.check_only) return PromoteAsLeader(promotion.id, reply);
    const Status ready = CheckPromotion(promotion.id);
    if (!ready.ok()) return reply(ready);
    reply(member_->cluster.membership());
  });
}

// Without a token the leader would refuse. So for a caller with a certificate
// it only says whether the learner is ready, and this member proposes the
// change, as it does any other change of members that it has authorized.
void MemberChanges::ForwardPromotion(MemberId leader,
                                     const Promotion& promotion,
                                     MembersReply reply) {
  LeaderClient* const client = member_->world.leader_client;
  if (client == nullptr) return reply(errors::NotLeader());
  if (!promotion.by_certificate) {
    return client->PromoteMember(leader, promotion, std::move(reply));
  }
  client->PromoteMember(
      leader, {.id = promotion.id, .check_only = true},
      [this, client, leader, id = promotion.id,
       reply = std::move(reply)](const StatusOr<snapshot::Membership>& ready) {
        if (ready.ok()) return ProposePromotion(id, reply);
        if (ready.status().code() != Code::kUnimplemented) return reply(ready);
        client->PromoteMember(leader, {.id = id}, reply);
      });
}

// Counts only refusals of client requests, because this member retries the
// promotion of new voters by itself.
void MemberChanges::CountRefusedPromotion(const Status& status) {
  if (status.ok() || status.reason() == Reason::kNotLeader) return;
  member_->counters.promotions_refused.Add(errors::PromotionReason(status));
}

void MemberChanges::PromoteAsLeader(MemberId id, const MembersReply& reply) {
  const Status ready = CheckPromotion(id);
  if (!ready.ok()) return reply(ready);
  ProposePromotion(id, reply);
}

void MemberChanges::ProposePromotion(MemberId id, const MembersReply& reply) {
  Propose({.type = raft::ConfChangeType::kAddNode,
           .node = id,
           .context = EncodePromotion(id)},
          [this, reply](const StatusOr<snapshot::Membership>& members) {
            if (members.ok()) ++member_->counters.promotions;
            reply(members);
          });
}

Status MemberChanges::CheckPromotion(MemberId id) const {
  const std::optional<snapshot::MemberRecord> record =
      member_->cluster.Find(id);
  if (!record) return errors::MemberNotFound();
  if (!record->is_learner) return errors::NotLearner();
  const std::optional<LogIndex> match = consensus_->MatchOf(id);
  if (!match) return errors::NotLeader();
  const auto last = static_cast<double>(consensus_->last_index().value());
  if (static_cast<double>(match->value()) < last * kReadyFraction) {
    return errors::LearnerNotReady();
  }
  return quorum_.CheckPromote(id);
}

void MemberChanges::MoveLeader(MemberId to,
                               std::function<void(const Status&)> done) {
  if (const Status fixed = member_->CheckReconfigurable(); !fixed.ok()) {
    return done(fixed);
  }
  if (!member_->CheckTransport().ok()) {
    return done(errors::BadLeaderTransferee());
  }
  if (consensus_->leader() != member_->self) return done(errors::NotLeader());
  const std::optional<snapshot::MemberRecord> record =
      member_->cluster.Find(to);
  if (!record || record->is_learner) {
    return done(errors::BadLeaderTransferee());
  }
  consensus_->HandOverTo(to, std::move(done));
}

}  // namespace strata::node
