#include "node/cluster/rejoin/survey.h"

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>

#include "base/bytes.h"
#include "base/format.h"
#include "node/cluster/rejoin/recovery_call.h"

namespace strata::node::rejoin {
namespace {

// Returns one callback for each of `count` results, and calls `done` after the
// last. REQUIRES: count > 0
template <typename T>
std::vector<std::function<void(StatusOr<T>)>> Gather(
    const Tasks& tasks, size_t count,
    const std::function<void(const std::vector<StatusOr<T>>&)>& done) {
  const auto results = std::make_shared<std::vector<StatusOr<T>>>(
      count, UnavailableError("no response"));
  const auto missing = std::make_shared<size_t>(count);
  std::vector<std::function<void(StatusOr<T>)>> callbacks;
  callbacks.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    callbacks.emplace_back(
        tasks.Bind([results, missing, i, done](const StatusOr<T>& result) {
          (*results)[i] = result;
          if (--*missing == 0) done(*results);
        }));
  }
  return callbacks;
}

HashVote CountHashes(const std::vector<snapshot::MemberRecord>& members,
                     size_t self,
                     const std::vector<StatusOr<MemberHash>>& hashes) {
  HashVote vote;
  if (!hashes[self].ok()) return {.silent = members.size()};
  const auto digest = [](const MemberHash& hash) {
    return std::tuple(hash.hash, hash.current, hash.compact_revision);
  };
  const auto own = digest(*hashes[self]);
  std::map<std::tuple<uint32_t, Revision, Revision>, size_t> votes;
  size_t voters = 0;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!members[i].is_learner) ++voters;
    if (!hashes[i].ok()) {
      ++vote.silent;
      continue;
    }
    if (digest(*hashes[i]) != own) ++vote.different;
    if (!members[i].is_learner) ++votes[digest(*hashes[i])];
  }
  for (const auto& [hash, count] : votes) {
    if (count <= voters / 2) continue;
    (hash == own ? vote.in_majority : vote.in_minority) = true;
  }
  return vote;
}

void AskForHashes(const OpenNode& open, const Tasks& tasks,
                  const std::function<void(const HashVote&)>& done) {
  std::vector<snapshot::MemberRecord> members;
  size_t self = SIZE_MAX;
  for (const auto& [id, member] : open.node->membership().members) {
    if (id == open.node->member_id()) self = members.size();
    members.push_back(member);
  }
  if (self == SIZE_MAX) return done({.silent = 1});
  const auto replies = Gather<MemberHash>(
      tasks, members.size(), [members, self, done](const auto& hashes) {
        done(CountHashes(members, self, hashes));
      });
  for (size_t i = 0; i < members.size(); ++i) {
    if (i != self) open.client->HashKv(members[i].id, Revision(), replies[i]);
  }
  open.worker->Post([node = open.node, reply = replies[self]] {
    const StatusOr<engine::HashKvResult> own =
        node->store()->HashKv(Revision());
    if (!own.ok()) return reply(own.status());
    reply(MemberHash{.hash = own->hash,
                     .current = own->current,
                     .compact_revision = own->compact_revision});
  });
}

}  // namespace

void Survey(Network* network, const Tasks& tasks,
            const std::vector<Urls>& members,
            const std::function<void(const Answers&)>& done) {
  if (members.empty()) {
    tasks.Post([done] { done({}); });
    return;
  }
  const auto replies = Gather<PeerState>(tasks, members.size(), done);
  for (size_t i = 0; i < members.size(); ++i) {
    network->Describe(members[i], replies[i]);
  }
}

bool Is(const StatusOr<PeerState>& answer, PeerState::Condition condition) {
  return answer.ok() && answer->condition == condition;
}

bool ShareUrl(const Urls& a, const Urls& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

StatusOr<Leader> FindLeader(const Answers& answers) {
  StatusOr<Leader> leader = UnavailableError(Format(
      "no reachable member knows a leader; the other members need a quorum. {}",
      kLostQuorumAdvice));
  ClusterId cluster;
  for (const StatusOr<PeerState>& answer : answers) {
    if (!Is(answer, PeerState::Condition::kRunning)) continue;
    if (cluster != ClusterId() && cluster != answer->cluster) {
      return UnavailableError(
          Format("the peers belong to different clusters, {} and {}; check "
                 "--initial-cluster",
                 HexId(cluster.value()), HexId(answer->cluster.value())));
    }
    cluster = answer->cluster;
    const auto named = std::ranges::find(answer->members, answer->leader,
                                         &snapshot::MemberRecord::id);
    if (named != answer->members.end() &&
        (!leader.ok() || answer->id == answer->leader)) {
      leader = Leader{.urls = named->peer_urls, .members = answer->members};
    }
  }
  return leader;
}

// The read barrier keeps a member that merely lags from looking different.
void CompareHashes(const OpenNode& open, const Tasks& tasks,
                   const std::function<void(const HashVote&)>& done) {
  open.node->ReadIndex(tasks.Bind([open, &tasks, done](const Status& read) {
    if (!read.ok()) return done({.silent = 1});
    AskForHashes(open, tasks, done);
  }));
}

std::vector<MemberId> CorruptMembers(const Node& node) {
  std::vector<MemberId> members;
  for (const AlarmRecord& alarm : node.alarms()) {
    if (alarm.type == etcdserverpb::CORRUPT) members.push_back(alarm.member);
  }
  return members;
}

}  // namespace strata::node::rejoin
