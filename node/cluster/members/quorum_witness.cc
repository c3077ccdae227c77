#include "node/cluster/members/quorum_witness.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/mutex.h"
#include "base/wire.h"
#include "node/common/layout.h"
#include "node/limits/space/disk_space.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {
namespace {

constexpr uint64_t kMaxQuorumRecordBytes = 64 << 10;
// How often a complete cluster stores the time of a write.
constexpr uint64_t kCompleteWriteMillis = 10'000;
// A smaller change of the peers' clocks is not worth a write of its own.
constexpr uint64_t kClockToleranceMillis = 100;
// In election timeouts: an election with a split vote is shorter.
constexpr int kElectionTimeouts = 3;

std::string QuorumPath(const NodeOptions& options) {
  return layout::InMember(options.data_dir, layout::kQuorum);
}

// Members revoke leases and compact by themselves, so those do not count.
bool IsWriteField(uint32_t number) {
  using Request = etcdserverpb::InternalRaftRequest;
  switch (number) {
    case Request::kPutFieldNumber:
    case Request::kDeleteRangeFieldNumber:
    case Request::kTxnFieldNumber:
    case Request::kLeaseGrantFieldNumber:
    case Request::kAuthEnableFieldNumber:
    case Request::kAuthDisableFieldNumber:
    case Request::kAuthUserAddFieldNumber:
    case Request::kAuthUserDeleteFieldNumber:
    case Request::kAuthUserChangePasswordFieldNumber:
    case Request::kAuthUserGrantRoleFieldNumber:
    case Request::kAuthUserRevokeRoleFieldNumber:
    case Request::kAuthRoleAddFieldNumber:
    case Request::kAuthRoleDeleteFieldNumber:
    case Request::kAuthRoleGrantPermissionFieldNumber:
    case Request::kAuthRoleRevokePermissionFieldNumber:
      return true;
    default:
      return false;
  }
}

// The first one with that number, or an empty one with the number 0.
wire::Field FindField(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) return field;
  }
  return {};
}

// Members also delete expired keys by themselves. A client's transaction has a
// count of deadlines only if it puts a key.
bool IsExpiry(std::string_view header, std::string_view txn) {
  using Txn = etcdserverpb::TxnRequest;
  constexpr uint32_t kCount =
      etcdserverpb::RequestHeader::kStrataDeadlineCountFieldNumber;
  constexpr uint32_t kDelete =
      etcdserverpb::RequestOp::kRequestDeleteRangeFieldNumber;
  if (FindField(header, kCount).number == 0) return false;
  wire::Reader reader(txn);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number != Txn::kCompareFieldNumber &&
        FindField(field.bytes, kDelete).number == 0)
      return false;
  }
  return true;
}

// If `entry` is a client's write, returns its proposer's wall clock, or 0 if it
// has none. Copies nothing, because it runs for each batch of entries.
std::optional<uint64_t> ClientWriteMillis(const raft::Entry& entry) {
  using Request = etcdserverpb::InternalRaftRequest;
  if (entry.type != raft::EntryType::kNormal) return std::nullopt;
  wire::Field header;  // a request of API v2 has none
  wire::Field write;
  wire::Reader reader(entry.data);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == Request::kHeaderFieldNumber) header = field;
    if (IsWriteField(field.number)) write = field;
  }
  if (header.number == 0 || write.number == 0 ||
      (write.number == Request::kTxnFieldNumber &&
       IsExpiry(header.bytes, write.bytes)))
    return std::nullopt;
  constexpr uint32_t kTime =
      etcdserverpb::RequestHeader::kTimeMicrosFieldNumber;
  const auto micros =
      static_cast<int64_t>(FindField(header.bytes, kTime).varint);
  return static_cast<uint64_t>(std::max<int64_t>(micros, 0)) / 1000;
}

// Entries of earlier terms may be old ones that a returning member lacked.
std::optional<uint64_t> LastClientWrite(const std::vector<raft::Entry>& entries,
                                        Term term, LogIndex after = {}) {
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (entry->term != term || entry->index <= after) continue;
    if (const auto millis = ClientWriteMillis(*entry)) return millis;
  }
  return std::nullopt;
}

}  // namespace

// Shared with the tasks that write it, which may outlive the witness.
class QuorumWitness::RecordFile {
 public:
  explicit RecordFile(const MemberContext& member)
      : env_owner_(member.space),
        env_(member.world.env),
        path_(QuorumPath(member.options)) {}

  // Does nothing if a later version was first.
  void Write(uint64_t version, std::string_view bytes) {
    const MutexLock lock(&mutex_);
    if (version <= attempted_) return;
    failed_ = !WriteFileAtomically(env_, path_, bytes).ok();
    attempted_ = version;
  }
  // The last version that was written, or that failed.
  uint64_t attempted() const { return attempted_; }
  bool failed() const { return failed_; }

 private:
  const std::shared_ptr<DiskSpace> env_owner_;
  Env* const env_;
  const std::string path_;
  Mutex mutex_;  // held during a write
  std::atomic<uint64_t> attempted_ = 0;
  std::atomic<bool> failed_ = false;
};

uint64_t QuorumWitness::WallMillis() const {
  return ToWallMillis(member_->world.loop->WallNow());
}

// A time in the future shows that a clock has jumped, and so proves nothing.
uint64_t QuorumWitness::ToLocalMillis(uint64_t proposed) const {
  const uint64_t local = proposed - std::min(proposed, record_.clock_lead);
  return local <= WallMillis() ? local : 0;
}

void QuorumWitness::Load(const DataDir& dir) {
  file_ = std::make_shared<RecordFile>(*member_);
  const std::string path = QuorumPath(member_->options);
  const auto bytes = ReadFile(member_->world.env, path, kMaxQuorumRecordBytes);
  const auto stored = bytes.ok() ? DecodeQuorumRecord(*bytes) : std::nullopt;
  if (stored && stored->member == member_->self) {
    record_ = *stored;
    if (const auto proposed =
            LastClientWrite(dir.entries, dir.last_term, record_.last_index)) {
      record_.wrote =
          std::max({record_.wrote, record_.saved, ToLocalMillis(*proposed)});
    }
  } else if (!stored && bytes.status().code() != Code::kNotFound) {
    member_->world.logger->Warn(
        "cannot read when this member last had a quorum, so it will not yield "
        "to a member that was forced into a new cluster before now",
        {{"path", path},
         {"error", bytes.ok() ? "checksum mismatch" : bytes.ToString()}});
    record_.wrote = WallMillis();
  }
  record_.member = member_->self;
  record_.last_index = log_end_ = dir.last_index;
  record_.clock_lead = 0;  // the clocks may have been corrected
  announced_ = record_.disproved;
  posted_ = record_;
  // Dates the entries that follow, should the process crash before it saves.
  unsaved_ = true;
}

void QuorumWitness::NoteClockLead(uint64_t millis) {
  if (millis <= record_.clock_lead) return;
  record_.clock_lead = millis;
  if (millis > posted_.clock_lead + kClockToleranceMillis) SaveSoon();
}

bool QuorumWitness::HasStalled(Time now) const {
  return last_tick_ && now - *last_tick_ > member_->options.election_timeout;
}

// A follower may never learn that an entry was committed, so for it the entry
// counts once it is logged. But after a pause its sockets deliver old messages.
void QuorumWitness::Observe(const raft::Output& output) {
  if (output.soft_state) {
    // A leader that has lost its quorum holds entries that must not count.
    if (Leads() && output.soft_state->role != raft_.role) SaveSoon();
    raft_ = *output.soft_state;
    if (raft_.leader != MemberId()) NoteLeader();
  }
  if (!output.entries.empty()) log_end_ = output.entries.back().index;
  const auto& entries = Leads() ? output.committed : output.entries;
  if (entries.empty()) return;
  record_.last_index = Leads()
                           ? std::max(record_.last_index, entries.back().index)
                           : entries.back().index;
  const std::optional<uint64_t> proposed = LastClientWrite(entries, raft_.term);
  if (!proposed) return;
  const uint64_t wall = WallMillis();
  NoteClockLead(*proposed - std::min(*proposed, wall));
  const Time now = member_->world.loop->Now();
  const bool stale =
      HasStalled(now) ||
      (resumed_ && now - *resumed_ < member_->options.election_timeout);
  record_.wrote = std::max(record_.wrote,
                           stale && !Leads() ? ToLocalMillis(*proposed) : wall);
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
  log_end_ = last_index;
  if (!Leads()) record_.last_index = log_end_;
  unsaved_ |=
      record_.wrote > posted_.wrote + (peer_absent ? 0 : kCompleteWriteMillis);
  if (file_->attempted() < version_) return;
  announced_ = posted_.disproved;
  // A full disk must not stop the member, so a failure is only retried.
  if (now < next_save_ || !(unsaved_ || file_->failed())) return;
  next_save_ = now + member_->options.election_timeout / 2;
  member_->world.background->Post(NewSave());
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

void QuorumWitness::SaveSoon() {
  unsaved_ = true;
  next_save_ = {};
}

Loop::Function QuorumWitness::NewSave() {
  unsaved_ = false;
  record_.saved = WallMillis();
  posted_ = record_;
  return [file = file_, version = ++version_,
          bytes = EncodeQuorumRecord(record_)] { file->Write(version, bytes); };
}

void QuorumWitness::Stop() {
  if (file_ == nullptr) return;
  record_.last_index = log_end_;  // nothing more will be acknowledged
  NewSave()();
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
  if (HasDisproved(lineage)) return Verdict::kDisproved;
  const bool may_confirm =
      leader_seen_ && span_begin_ < forced &&
      member_->world.loop->Now() - *leader_seen_ <=
          kElectionTimeouts * member_->options.election_timeout;
  if (!may_confirm) return Verdict::kYield;
  next_confirmation_ = {};
  return Verdict::kWait;
}

void QuorumWitness::Disprove(uint64_t lineage) {
  if (std::exchange(record_.disproved, lineage) != lineage) SaveSoon();
}

}  // namespace strata::node
