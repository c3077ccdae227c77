#include "node/cluster/members/key_comparison.h"

#include <memory>
#include <utility>

#include "node/cluster/members/leader_client.h"

namespace strata::node {
namespace {

// At the revision of a compaction, HashKv returns the hash that the compaction
// recorded, which may differ from that of a member that has yet to apply it. So
// a difference counts only if neither side has compacted any further.
class KeyComparison : public std::enable_shared_from_this<KeyComparison> {
 public:
  KeyComparison(MemberContext* member, const engine::Store* store,
                std::function<void(const Agreement&)> done)
      : member_(member), store_(store), done_(std::move(done)) {}

  // On a background thread.
  void Run(const std::vector<MemberId>& peers, Revision revision) {
    if (revision == store_->compact_revision() &&
        revision == store_->revision())
      revision = Revision();
    const Time began = member_->world.loop->Now();
    const StatusOr<engine::HashKvResult> own = store_->HashKv(revision);
    // A peer may be slower, and may have to hash for others first.
    extra_time_ = 10 * (member_->world.loop->Now() - began);
    OnLoop([this, peers, own] {
      if (!own.ok() || member_->world.leader_client == nullptr)
        return done_(agreement_);
      own_ = *own;
      waiting_ = peers.size();
      // Asking for the current revision avoids the recorded hash.
      const bool recorded = own_.hash_revision == own_.compact_revision;
      for (const MemberId peer : peers) {
        Ask(peer, recorded ? Revision() : own_.hash_revision,
            &KeyComparison::Compare);
      }
    });
  }

 private:
  void OnLoop(std::function<void()> function) {
    member_->world.loop->Post(
        [self = shared_from_this(), function = std::move(function)] {
          if (!self->member_->timers.stopped()) function();
        });
  }

  void Ask(MemberId peer, Revision revision,
           void (KeyComparison::*next)(MemberId, const MemberHash&)) {
    member_->world.leader_client->SlowHashKv(
        peer, revision, extra_time_,
        [this, self = shared_from_this(), peer,
         next](const StatusOr<MemberHash>& hash) {
          OnLoop([this, peer, next, hash] {
            agreement_.failed |=
                !hash.ok() && hash.status().code() != Code::kOutOfRange;
            if (!hash.ok() || hash->compact_revision != own_.compact_revision)
              return FinishOne();
            (this->*next)(peer, *hash);
          });
        });
  }

  void Compare(MemberId peer, const MemberHash& theirs) {
    if (own_.hash_revision == own_.compact_revision &&
        theirs.current != own_.hash_revision) {
      return FinishOne();
    }
    if (theirs.hash != own_.hash)
      return Ask(peer, Revision(), &KeyComparison::Confirm);
    agreement_.equal.push_back(peer);
    FinishOne();
  }

  void Confirm(MemberId peer, const MemberHash& /*theirs*/) {
    if (store_->compact_revision() == own_.compact_revision)
      agreement_.different.push_back(peer);
    FinishOne();
  }

  void FinishOne() {
    if (--waiting_ == 0) done_(agreement_);
  }

  MemberContext* const member_;
  const engine::Store* const store_;
  const std::function<void(const Agreement&)> done_;
  engine::HashKvResult own_;
  Duration extra_time_ = {};
  size_t waiting_ = 0;
  Agreement agreement_;
};

}  // namespace

void CompareKeys(MemberContext* member, const engine::Store* store,
                 const std::vector<MemberId>& peers, Revision revision,
                 std::function<void(const Agreement&)> done) {
  const NodeDeps& world = member->world;
  Loop* const worker = world.helper != nullptr ? world.helper : world.flusher;
  const auto comparison =
      std::make_shared<KeyComparison>(member, store, std::move(done));
  worker->Post(
      [comparison, peers, revision] { comparison->Run(peers, revision); });
}

}  // namespace strata::node
