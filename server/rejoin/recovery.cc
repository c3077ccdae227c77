#include "server/rejoin/recovery.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/strings.h"
#include "server/directory/data_dir.h"
#include "server/directory/identity.h"
#include "wal/reader.h"

namespace strata::server::rejoin {
namespace {

StatusOr<LogOwner> ReadLogOwner(Env* env, const std::string& directory) {
  ASSIGN_OR_RETURN(const auto names, wal::ListSegments(env, directory));
  ASSIGN_OR_RETURN(auto segments, wal::OpenSegments(env, directory, names,
                                                    OpenMode::kReadOnly));
  wal::WalReader reader(std::move(segments));
  while (reader.Next()) {
    if (reader.record().type == wal::RecordType::kMetadata) {
      return DecodeLogOwner(reader.record().data);
    }
  }
  return DataLossError(directory + " has no metadata record");
}

// Whether most of the voters that `peer` knows are among those that run.
bool MostVotersRun(const PeerState& peer, const Answers& answers) {
  size_t voters = 0;
  size_t running = 0;
  for (const snapshot::MemberRecord& member : peer.members) {
    if (member.is_learner) continue;
    ++voters;
    if (std::ranges::any_of(answers, [&](const StatusOr<PeerState>& answer) {
          return answer.ok() && answer->id == member.id;
        })) {
      ++running;
    }
  }
  return running > voters / 2;
}

}  // namespace

StatusOr<std::vector<snapshot::MemberRecord>> ListedPeers(
    const NodeOptions& options) {
  ASSIGN_OR_RETURN(auto listed,
                   ParseInitialCluster(options.initial_cluster,
                                       options.initial_cluster_token));
  std::erase_if(listed,
                [&](const auto& one) { return one.name == options.name; });
  return listed;
}

Status Recovery::Start(Done done) {
  ASSIGN_OR_RETURN(const auto listed, ListedPeers(context_->options));
  for (const auto& peer : listed) peers_.push_back(peer.peer_urls);
  const auto owner =
      ReadLogOwner(context_->deps.env, DataPaths(context_->options).wal);
  if (owner.ok()) {
    owner_ = *owner;
  } else if (!IsDamage(owner.status())) {
    return owner.status();
  }
  done_ = std::move(done);
  Poll();
  return Status::Ok();
}

void Recovery::Poll() {
  Survey(context_->deps.network, strand_, peers_,
         [this](const Answers& answers) {
           const StatusOr<Verdict> verdict = Judge(answers);
           if (verdict.ok()) return done_(*verdict);
           context_->LogWait(verdict.status().message());
           strand_.After(context_->Timeouts(1) / 2, [this] { Poll(); });
         });
}

// The id is not enough: all members may have a copy of the same volume.
bool Recovery::HasThisMember(const PeerState& peer) const {
  return std::ranges::any_of(peer.members, [&](const auto& member) {
    return owner_ && member.id == owner_->member &&
           ShareUrl(member.peer_urls,
                    context_->options.initial_advertise_peer_urls);
  });
}

StatusOr<Recovery::Verdict> Recovery::Judge(const Answers& answers) const {
  const bool named = from_ == context_->options.name;
  bool start = false;
  bool electing = false;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!Is(answers[i], PeerState::Condition::kRunning)) continue;
    const PeerState& peer = *answers[i];
    if (owner_ && peer.cluster != owner_->cluster) {
      return UnavailableError(
          "--recover-from: the peer at " + JoinCommas(peers_[i]) +
          " belongs to cluster " + HexId(peer.cluster.value()) +
          ", but this directory to " + HexId(owner_->cluster.value()) +
          "; correct --initial-cluster, or empty the wrong directory");
    }
    const bool leads = peer.id == peer.leader;
    const bool used = std::ranges::count(peer.recovery_ids, id_) > 0;
    if (leads && used && !HasThisMember(peer)) return Verdict::kReplace;
    start |= leads || (used && HasThisMember(peer));
    electing |= used || MostVotersRun(peer, answers);
  }
  if (start) return Verdict::kStart;
  if (!named) {
    return UnavailableError("--recover-from: member " + from_ +
                            " has not recovered the cluster yet; start it on "
                            "its data, with the same --recovery-id");
  }
  if (!electing) return Verdict::kForce;
  return UnavailableError(
      "--recover-from: the other members may yet elect a leader; stop them, or "
      "give all members a new --recovery-id");
}

}  // namespace strata::server::rejoin
