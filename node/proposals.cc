#include "node/proposals.h"

#include <memory>
#include <new>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/wire.h"
#include "node/common/errors.h"
#include "node/limits/space/disk_space.h"
#include "node/limits/space/space_cost.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/count_guard.h"
#include "node/state/entry_stamp.h"
#include "node/state/quota.h"

namespace strata::node {
namespace {

// An expiry names each key twice, so the longest keys would exceed the limit.
bool IsExpiry(const etcdserverpb::InternalRaftRequest& request) {
  return request.header().strata_deadline_count() != 0 &&
         QuotaCost(request) == 0;
}

}  // namespace

Proposals::Proposals(MemberContext* member, const Alarms* alarms,
                     const engine::Store* store, Grow grow)
    : member_(member),
      loop_(member->world.loop),
      alarms_(alarms),
      store_(store),
      space_(member->space != nullptr ? member->space->gate() : nullptr),
      grow_(std::move(grow)),
      quota_(member->options.quota_backend_bytes, store),
      max_request_bytes_(member->options.max_request_bytes),
      max_memtable_bytes_(member->options.max_memtable_bytes),
      max_applied_gap_(member->options.max_applied_gap),
      ids_(member->self, member->world.loop->WallNow()) {}

void Proposals::Propose(Term required_term,
                        etcdserverpb::InternalRaftRequest* request, Reply reply,
                        const WriteTerms& terms, bool past_quota) {
  if (member_->damage.halted()) return reply(ReplyWhenHalted(*request));
  const uint64_t id = ids_.Next();
  if (request->has_v2()) {
    request->mutable_v2()->set_id(id);
  } else {
    request->mutable_header()->set_id(id);
  }
  // The time, the place and the certificate's name do not count toward the
  // request's limit, which is etcd's.
  const uint64_t name = request->header().certificate_name().size();
  uint64_t uncounted = name == 0 ? 0 : 3 + VarintSize(name) + name;
  if (NeedsTime(*request) || request->has_compaction() ||
      request->has_alarm() || request->has_lease_grant()) {
    const uint64_t before = wire::BytesSize(request->header().ByteSizeLong());
    if (NeedsTime(*request)) SetEntryTime(member_->wall.WallNow(), request);
    place_.AddTo(request->mutable_header());
    uncounted += wire::BytesSize(request->header().ByteSizeLong()) - before;
  }
  auto proposal = std::make_unique<Proposal>();
  proposal->request = request;
  proposal->bytes = request->ByteSizeLong();
  proposal->required_term = required_term;
  proposal->terms = terms;
  proposal->vital = request->has_lease_revoke() || request->has_compaction() ||
                    request->has_alarm() || request->has_lease_checkpoint() ||
                    IsExpiry(*request);
  proposal->proposed = loop_->Now();
  proposal->reply = std::move(reply);
  const uint64_t memtable_bytes = store_->memtable_bytes();
  if (proposal->bytes - uncounted > max_request_bytes_ && !IsExpiry(*request)) {
    proposal->reply(errors::RequestTooLarge());
  } else if (Status author = engine::CheckAuthor(AuthorOf(*request));
             !author.ok()) {
    proposal->reply(std::move(author));
  } else if (Status alarm =
                 alarms_->RefusalBeforeProposing(*request, member_->cluster);
             !alarm.ok()) {
    proposal->reply(std::move(alarm));
  } else if (const uint64_t cost = QuotaCost(*request);
             cost > 0 && !past_quota && cost >= quota_.Left(memtable_bytes)) {
    RaiseNoSpace([reply = std::move(proposal->reply)](const Status&) {
      reply(errors::NoSpace());
    });
  } else if (Status load = CheckLoad(memtable_bytes, *proposal); !load.ok()) {
    proposal->reply(std::move(load));
  } else if (Status guards = ReplaceGuards(request, proposal.get());
             !guards.ok()) {
    proposal->reply(std::move(guards));
  } else if (Status memory = memory_.Admit(proposal.get()); !memory.ok()) {
    proposal->reply(std::move(memory));
  } else {
    ProposeWithSpace(std::move(proposal));
  }
}

Status Proposals::ReplaceGuards(etcdserverpb::InternalRaftRequest* request,
                                Proposal* proposal) const {
  if (!request->has_txn() || !HasCountGuard(request->txn()))
    return Status::Ok();
  if (capabilities().shares_log) {
    RETURN_IF_ERROR(ExpandCountGuards(*store_, request->mutable_txn()));
    proposal->bytes = request->ByteSizeLong();
    return Status::Ok();
  }
  proposal->before_logging = [store = store_, request, proposal] {
    DecideCountGuards(*store, request->mutable_txn());
    proposal->bytes = request->ByteSizeLong();
  };
  return Status::Ok();
}

StatusOr<TxnResult> Proposals::Probe(const etcdserverpb::TxnRequest& probe,
                                     uint64_t max_ops) const {
  return AnswerProbe(probe, max_ops, max_request_bytes_,
                     capabilities().shares_log ? store_ : nullptr);
}

std::optional<SpaceClaim> Proposals::TryAdmit(const PlainWrite& write,
                                              int64_t time_micros,
                                              std::string* data) {
  // The library enforces these two limits itself, and leaves them off here.
  if (quota_.bytes() >= 0 || max_memtable_bytes_ != UINT64_MAX) {
    return std::nullopt;
  }
  const PlainWrite::Header header = {ids_.Next(), time_micros,
                                     store_->written_revision()};
  const uint64_t bytes = write.EncodedBytes(header);
  if (bytes > max_request_bytes_ || bytes > kMaxProposalBytes ||
      space_ == nullptr || !space_->CheckStall().ok()) {
    return std::nullopt;
  }
  const int64_t cost = SpaceCost(write.puts(), bytes);
  std::optional<SpaceClaim> claim =
      cost == 0 ? SpaceClaim() : space_->TryClaim(cost);
  try {
    if (claim.has_value()) write.Encode(header, data);
  } catch (const std::bad_alloc&) {
    // An exception would stop the loop. The caller copies the request for
    // Propose instead, outside the loop, where a failure does no harm.
    return std::nullopt;
  }
  return claim;
}

std::optional<SpaceClaim> Proposals::TryAdmit(const engine::SortedPuts& puts) {
  if (quota_.bytes() >= 0 || space_ == nullptr || !space_->CheckStall().ok()) {
    return std::nullopt;
  }
  return space_->TryClaim(
      SpaceCost(static_cast<int64_t>(puts.puts), puts.bytes()));
}

// A halted member would never apply the request, so it proposes nothing.
StatusOr<ApplyResult> Proposals::ReplyWhenHalted(
    const etcdserverpb::InternalRaftRequest& request) const {
  if (!request.has_alarm() || ChangesLimits(request) || ChangesKept(request) ||
      request.alarm().action() != etcdserverpb::AlarmRequest::GET) {
    return member_->damage.HaltedError(
        capabilities().shares_log ? Code::kUnavailable : Code::kDataLoss);
  }
  AlarmResult result{alarms_->List()};
  member_->damage.AddAll(&result.alarms);
  const int type = request.alarm().alarm();
  std::erase_if(result.alarms, [type](const AlarmRecord& alarm) {
    return type != etcdserverpb::NONE && alarm.type != type;
  });
  return ApplyResult(std::move(result));
}

void Proposals::ProposeWithSpace(std::unique_ptr<Proposal> proposal) {
  if (space_ == nullptr) return replicator()->Propose(std::move(proposal));
  if (Status stall = space_->CheckStall(); !stall.ok()) {
    return proposal->reply(std::move(stall));
  }
  const int64_t cost = SpaceCost(*proposal->request, proposal->bytes);
  if (cost == 0) return replicator()->Propose(std::move(proposal));
  if (std::optional<SpaceClaim> claim = space_->TryClaim(cost)) {
    proposal->space = *std::move(claim);
    return replicator()->Propose(std::move(proposal));
  }
  // Shared only because a std::function must be copyable.
  const auto waiting =
      std::make_shared<std::unique_ptr<Proposal>>(std::move(proposal));
  space_->Wait(cost, [this, waiting](StatusOr<SpaceClaim> claim) {
    if (!claim.ok()) return (*waiting)->reply(claim.status());
    (*waiting)->space = *std::move(claim);
    replicator()->Propose(std::move(*waiting));
  });
}

// Every logged entry must eventually be applied, so requests are rejected here
// while applying takes too long. Large requests are rejected first, so that a
// flood of them leaves space for small ones.
Status Proposals::CheckLoad(uint64_t memtable_bytes,
                            const Proposal& proposal) const {
  constexpr uint64_t kLargeBytes = 64 << 10;
  const uint64_t kept =
      proposal.bytes > kLargeBytes ? max_memtable_bytes_ / 4 : 0;
  if (memtable_bytes > WithHeadroom(max_memtable_bytes_ - kept, proposal))
    return errors::TooManyRequests();
  // The gap closes by itself, and the queue bounds what may wait for it.
  return !proposal.vital && IsFarBehind() ? errors::TooManyRequests()
                                          : Status::Ok();
}

bool Proposals::IsFarBehind() const {
  return capabilities().shares_log && replicator()->GetStatus().committed >
                                          store_->applied() + max_applied_gap_;
}

void Proposals::RaiseNoSpace(std::function<void(Status)> done) {
  const MemberId self = member_->self;
  if (alarms_->IsRaised({self, etcdserverpb::NOSPACE})) {
    return done(Status::Ok());
  }
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
  request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request->mutable_alarm()->set_memberid(self.value());
  request->mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  member_->world.logger->Warn(
      "backend quota exceeded; raising the NOSPACE alarm",
      {{"in-use-bytes", QuotaRoom::Used(*store_, store_->memtable_bytes())},
       {"quota-bytes", quota().bytes()}});
  if (on_no_space_ != nullptr) on_no_space_();
  ProposeOwn(request, Term(), std::move(done));
}

void Proposals::ProposeOwn(const Request& request, Term required_term,
                           std::function<void(Status)> done) {
  // The reply holds the request, which must live until then.
  Propose(required_term, request.get(),
          [request, done = std::move(done)](
              const StatusOr<ApplyResult>& result) { done(result.status()); });
}

void Proposals::ProposePastQuota(const Request& request,
                                 std::function<void(Status)> done) {
  Propose(
      Term(), request.get(),
      [request, done = std::move(done)](const StatusOr<ApplyResult>& result) {
        done(result.status());
      },
      {}, /*past_quota=*/true);
}

void Proposals::ProposeChange(raft::ConfChange change,
                              std::function<void(const Status&)> done) {
  if (member_->damage.halted()) return done(ReplyWhenHalted({}).status());
  if (!capabilities().changes_members) {
    return grow_([this, change = std::move(change),
                  done = std::move(done)](const Status& grown) {
      if (!grown.ok()) return done(grown);
      ProposeChange(change, done);
    });
  }
  auto proposal = std::make_unique<Proposal>();
  change.id = ids_.Next();
  proposal->bytes = change.context.size();
  proposal->conf_change = std::move(change);
  proposal->reply = [done =
                         std::move(done)](const StatusOr<ApplyResult>& result) {
    done(result.status());
  };
  replicator()->Propose(std::move(proposal));
}

}  // namespace strata::node
