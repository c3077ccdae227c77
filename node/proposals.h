#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"
#include "node/limits/space/space_gate.h"
#include "node/proto/raft_internal.pb.h"
#include "node/quota_room.h"
#include "node/replication/id_generator.h"
#include "node/replication/replicator.h"
#include "node/state/alarms.h"
#include "node/state/apply_result.h"
#include "node/state/log_place.h"
#include "node/state/plain_write.h"
#include "node/write_memory.h"

namespace strata::node {

// Every request enters the log through this class, which assigns its id and
// passes it to the replicator. A request is refused if it is too large, if it
// exceeds the quota, the disk or the memory, or if the backlog is too long. Any
// thread, except for the methods that Consensus binds to the loop.
//
// Every put passes through here, so this object holds the state that Propose
// needs.
class Proposals final : public Consensus {
 public:
  using Reply = std::function<void(StatusOr<ApplyResult>)>;
  // Replaces the replicator by one that can change the members. Calls back
  // immediately or on the loop.
  using Grow = std::function<void(std::function<void(const Status&)> done)>;

  // All outlive this object.
  Proposals(MemberContext* member, const Alarms* alarms,
            const engine::Store* store, Grow grow);

  // Must be called before any other method except ids(), and on the loop when
  // another replicator takes over.
  void Start(Replicator* replicator) { replicator_ = replicator; }

  // Call on the loop, between two entries. Later proposals carry that place.
  void NotePlace() { place_.Set({store_->applied(), store_->revision()}); }

  // Node::Propose. `required_term`: as for ProposeOwn; 0 for client requests.
  void Propose(Term required_term, etcdserverpb::InternalRaftRequest* request,
               Reply reply, const WriteTerms& terms = {},
               bool past_quota = false);
  // Like ProposeOwn, for a small write that must not raise NOSPACE.
  void ProposePastQuota(const Request& request,
                        std::function<void(Status)> done);
  // If no limit would make Propose refuse or delay `write`, encodes it into
  // `data` and returns its disk space. Also nullopt if `data` cannot grow.
  std::optional<SpaceClaim> TryAdmit(const PlainWrite& write,
                                     int64_t time_micros, std::string* data);
  // The same for a piece of a sorted load, which is not encoded.
  std::optional<SpaceClaim> TryAdmit(const engine::SortedPuts& puts);
  // Raises the NOSPACE alarm for this member if it is not raised yet.
  void RaiseNoSpace(std::function<void(Status)> done);
  // `call` follows each warning of that. Set it before Start.
  void OnNoSpace(std::function<void()> call) { on_no_space_ = std::move(call); }

  // Consensus.
  bool elects_leader() const override { return capabilities().elects_leader; }
  MemberId leader() const override { return replicator()->GetStatus().leader; }
  void ProposeOwn(const Request& request, Term required_term,
                  std::function<void(Status)> done) override;
  void ProposeChange(raft::ConfChange change,
                     std::function<void(const Status&)> done) override;
  void ReadIndex(std::function<void(const Status&)> done) override {
    replicator()->ReadIndex(std::move(done));
  }
  void HandOverTo(MemberId to,
                  std::function<void(const Status&)> done) override {
    replicator()->MoveLeader(to, std::move(done));
  }
  std::optional<LogIndex> MatchOf(MemberId member) const override {
    return replicator()->MatchOf(member);
  }
  LogIndex last_index() const override { return replicator()->last_index(); }
  std::optional<Term> TermAt(LogIndex index) const override {
    return replicator()->TermAt(index);
  }

  Replicator* replicator() const { return replicator_.load(); }
  Capabilities capabilities() const { return replicator()->capabilities(); }
  // Node::Probe.
  StatusOr<TxnResult> Probe(const etcdserverpb::TxnRequest& probe,
                            uint64_t max_ops) const;
  // Whether so many entries wait to be applied that writes are refused.
  bool IsFarBehind() const;
  IdGenerator* ids() { return &ids_; }
  const QuotaRoom& quota() const { return quota_; }
  const WriteMemory& memory() const { return memory_; }

 private:
  StatusOr<ApplyResult> ReplyWhenHalted(
      const etcdserverpb::InternalRaftRequest& request) const;
  Status CheckLoad(uint64_t memtable_bytes, const Proposal& proposal) const;
  Status ReplaceGuards(etcdserverpb::InternalRaftRequest* request,
                       Proposal* proposal) const;
  void ProposeWithSpace(std::unique_ptr<Proposal> proposal);

  // Constant after construction.
  MemberContext* const member_;
  Loop* const loop_;
  const Alarms* const alarms_;
  const engine::Store* const store_;
  SpaceGate* const space_;  // null: disk space is not watched
  const Grow grow_;
  const QuotaRoom quota_;
  const WriteMemory memory_{store_, member_->options.backend};
  const uint64_t max_request_bytes_;
  const uint64_t max_memtable_bytes_;
  const uint64_t max_applied_gap_;

  std::function<void()> on_no_space_;
  IdGenerator ids_;
  LastPlace place_;
  std::atomic<Replicator*> replicator_{nullptr};
};

}  // namespace strata::node
