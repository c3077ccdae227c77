#include "server/members/quorum_witness.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/env.h"
#include "server/layout.h"
#include "server/space/disk_space.h"
#include "server/state/command.h"

namespace strata::server {
namespace {

constexpr uint64_t kMaxQuorumRecordBytes = 64 << 10;
// How often a complete cluster notes a write.
constexpr uint64_t kCompleteWriteMillis = 10'000;
// In election timeouts: an election with a split vote is shorter.
constexpr int kElectionTimeouts = 3;

std::string QuorumPath(const NodeOptions& options) {
  return layout::InMember(options.data_dir, layout::kQuorum);
}

// Members revoke leases and compact by themselves, so those do not count.
bool IsClientWrite(const raft::Entry& entry) {
  const StatusOr<Command> command = DecodeCommand(entry);
  const auto* const request =
      command.ok() ? std::get_if<etcdserverpb::InternalRaftRequest>(&*command)
                   : nullptr;
  if (request == nullptr) return false;
  return request->has_put() || request->has_delete_range() ||
         request->has_txn() || request->has_lease_grant() ||
         request->has_auth_enable() || request->has_auth_disable() ||
         request->has_auth_user_add() || request->has_auth_user_delete() ||
         request->has_auth_user_change_password() ||
         request->has_auth_user_grant_role() ||
         request->has_auth_user_revoke_role() || request->has_auth_role_add() ||
         request->has_auth_role_delete() ||
         request->has_auth_role_grant_permission() ||
         request->has_auth_role_revoke_permission();
}

// Entries of earlier terms may be old ones that a returning member lacked.
bool HasClientWrite(const std::vector<raft::Entry>& entries, Term term,
                    LogIndex after = {}) {
  return std::any_of(entries.rbegin(), entries.rend(), [&](const auto& entry) {
    return entry.term == term && entry.index > after && IsClientWrite(entry);
  });
}

}  // namespace

uint64_t QuorumWitness::WallMillis() const {
  return ToWallMillis(member_->world.loop->WallNow());
}

void QuorumWitness::Load(const DataDir& dir) {
  const std::string path = QuorumPath(member_->options);
  const auto bytes = ReadFile(member_->world.env, path, kMaxQuorumRecordBytes);
  const auto stored = bytes.ok() ? DecodeQuorumRecord(*bytes) : std::nullopt;
  if (stored && stored->member == member_->self) {
    record_ = *stored;
    if (HasClientWrite(dir.entries, dir.last_term, record_.last_index))
      record_.wrote = std::max(record_.wrote, record_.saved);
  } else if (!stored && bytes.status().code() != Code::kNotFound) {
    member_->world.logger->Warn(
        "cannot read when this member last had a quorum, so it will not yield "
        "to a member that was forced into a new cluster before now",
        {{"path", path},
         {"error", bytes.ok() ? "checksum mismatch" : bytes.ToString()}});
    record_.wrote = WallMillis();
  }
  record_.member = member_->self;
  // Dates the entries that follow, should the process crash before it saves.
  unsaved_ = true;
}

bool QuorumWitness::HasStalled(Time now) const {
  return last_tick_ && now - *last_tick_ > member_->options.election_timeout;
}

// A follower may never learn that an entry was committed, so for it the entry
// counts once it is logged. But after a pause its sockets deliver old messages.
void QuorumWitness::Observe(const raft::Output& output) {
  if (output.soft_state) {
    raft_ = *output.soft_state;
    if (raft_.leader != MemberId()) NoteLeader();
  }
  const bool leads = raft_.role == raft::RoleName::kLeader;
  const auto& entries = leads ? output.committed : output.entries;
  if (entries.empty()) return;
  if (!peer_absent_ && WallMillis() < record_.wrote + kCompleteWriteMillis)
    return;
  const Time now = member_->world.loop->Now();
  const bool stale =
      HasStalled(now) ||
      (resumed_ && now - *resumed_ < member_->options.election_timeout);
  if ((stale && !leads) || !HasClientWrite(entries, raft_.term)) return;
  record_.wrote = std::max(record_.wrote, WallMillis());
  unsaved_ = true;
}

void QuorumWitness::Tick(MemberId leader, LogIndex last_index,
                         bool peer_absent) {
  const Time now = member_->world.loop->Now();
  if (HasStalled(now)) resumed_ = now;
  last_tick_ = now;
  peer_absent_ = peer_absent;
  if (leader != MemberId()) {
    NoteLeader();
    if (peer_absent && !confirming_ && now >= next_confirmation_)
      ConfirmQuorum();
  }
  if (unsaved_ || *disk_ == Disk::kFailed) Save(last_index);
}

void QuorumWitness::NoteLeader() {
  const Time now = member_->world.loop->Now();
  const Duration gap = kElectionTimeouts * member_->options.election_timeout;
  if (!leader_seen_ || now - *leader_seen_ > gap) {
    span_begin_ = WallMillis();
    unsaved_ |= peer_absent_;
  }
  leader_seen_ = now;
}

// A member believes in its leader for a while after the quorum is gone. Only a
// linearizable read proves that there is one.
void QuorumWitness::ConfirmQuorum() {
  Replicator* const log = member_->log;
  if (log == nullptr) return;
  confirming_ = true;
  next_confirmation_ =
      member_->world.loop->Now() + member_->options.election_timeout / 2;
  const QuorumRecord::Span span{span_begin_, WallMillis()};
  log->ReadIndex([this, span](const Status& status) {
    confirming_ = false;
    if (status.ok()) Confirmed(span);
  });
}

void QuorumWitness::Confirmed(QuorumRecord::Span span) {
  std::vector<QuorumRecord::Span>& spans = record_.spans;
  if (!spans.empty() && spans.back().begin == span.begin) spans.pop_back();
  if (spans.size() ==
      QuorumRecord::kMaxSpans) {  // err on the side of keeping the data
    spans[1].begin = spans[0].begin;
    spans.erase(spans.begin());
  }
  spans.push_back(span);
  unsaved_ = true;
}

// A full disk must not stop the member, so a failure is only retried.
void QuorumWitness::Save(LogIndex last_index) {
  const Time now = member_->world.loop->Now();
  if (now < next_save_ || *disk_ == Disk::kWriting) return;
  next_save_ = now + member_->options.election_timeout / 2;
  unsaved_ = false;
  record_.saved = WallMillis();
  record_.last_index = last_index;
  *disk_ = Disk::kWriting;
  member_->world.background->Post([disk = disk_, env_owner = member_->space,
                                   env = member_->world.env,
                                   path = QuorumPath(member_->options),
                                   bytes = EncodeQuorumRecord(record_)] {
    const bool written = WriteFileAtomically(env, path, bytes).ok();
    *disk = written ? Disk::kIdle : Disk::kFailed;
  });
}

QuorumWitness::Verdict QuorumWitness::Judge(uint64_t lineage, Duration age) {
  const uint64_t wall = WallMillis();
  const uint64_t forced = wall - std::min(wall, ToWallMillis(age.count()));
  if (record_.wrote > forced ||
      std::ranges::any_of(record_.spans, [forced](const auto& span) {
        return span.begin < forced && forced < span.end;
      })) {
    Disprove(lineage);
  }
  if (record_.disproved == lineage) return Verdict::kDisproved;
  const bool may_confirm =
      leader_seen_ && span_begin_ < forced &&
      member_->world.loop->Now() - *leader_seen_ <=
          kElectionTimeouts * member_->options.election_timeout;
  if (!may_confirm) return Verdict::kYield;
  next_confirmation_ = {};
  return Verdict::kWait;
}

void QuorumWitness::Disprove(uint64_t lineage) {
  if (std::exchange(record_.disproved, lineage) == lineage) return;
  unsaved_ = true;
  next_save_ = {};
}

}  // namespace strata::server
