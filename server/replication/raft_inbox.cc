#include "server/replication/raft_inbox.h"

#include "base/limits.h"
#include "engine/btree/page/meta.h"
#include "raft/log_storage.h"
#include "server/errors.h"
#include "server/replication/incoming_snapshot.h"
#include "server/space/disk_space.h"

namespace strata::server {
namespace {

constexpr uint64_t kMaxMessageBytes = 64 << 20;
constexpr uint64_t kMaxMessages = 8192;

uint64_t BytesOf(const raft::Message& message) {
  uint64_t bytes = message.context.size();
  for (const raft::Entry& entry : message.entries) {
    bytes += raft::EntryBytes(entry);
  }
  return bytes;
}

// Returns false if the queue has no room for `message`.
bool QueueMessage(raft::Message message, std::vector<raft::Message>* queue,
                  uint64_t* queue_bytes) {
  const uint64_t bytes = BytesOf(message);
  if (queue->size() >= kMaxMessages ||
      *queue_bytes + bytes > kMaxMessageBytes) {
    return false;
  }
  *queue_bytes += bytes;
  queue->push_back(std::move(message));
  return true;
}

}  // namespace

void RaftInbox::Wake() {
  if (std::exchange(woken_, true)) return;
  loop_->Post(wake_);
}

Status RaftInbox::Admit(const Proposal& proposal) const {
  if (stopped_) return errors::Stopped();
  if (!FitsQueue(proposal, in_flight_ + 1, own_bytes_ + proposal.bytes)) {
    return errors::TooManyRequests();
  }
  return Status::Ok();
}

void RaftInbox::Propose(std::unique_ptr<Proposal> proposal) {
  MutexLock lock(&mutex_);
  if (Status admitted = Admit(*proposal); !admitted.ok()) {
    lock.Unlock();
    return proposal->reply(std::move(admitted));
  }
  ++in_flight_;
  own_bytes_ += proposal->bytes;
  requests_.own.push_back(std::move(proposal));
  ++requests_.proposals;
  if (ProposalsAreDue()) Wake();
}

void RaftInbox::ReadIndex(Done done) {
  bool stopped = false;
  {
    const MutexLock lock(&mutex_);
    stopped = stopped_;
    if (!stopped && requests_.reads.size() < limits::kMaxPendingReads) {
      requests_.reads.push_back(std::move(done));
      if (ReadsAreDue()) Wake();
      return;
    }
  }
  if (!stopped) ++counters_->reads_refused;
  done(stopped ? errors::Stopped() : errors::TooManyRequests());
}

bool RaftInbox::ForwardedFillBatch() const {
  return requests_.forwarded.size() >= limits::kMaxLogBatchEntries ||
         forwarded_bytes_ >= limits::kMaxLogBatchBytes;
}

bool RaftInbox::ProposalsAreDue() const {
  if (!turn_.forwarded) return requests_.own.size() >= turn_.min_proposals;
  return requests_.proposals >= turn_.min_proposals || ForwardedFillBatch();
}

bool RaftInbox::ReadsAreDue() const {
  return turn_.reads && !requests_.reads.empty();
}

bool RaftInbox::Take(const Turn& turn, Work* work) {
  const MutexLock lock(&mutex_);
  turn_ = turn;
  woken_ = !work_.empty() || ProposalsAreDue() || ReadsAreDue();
  if (woken_) std::swap(*work, work_);
  return woken_;
}

RaftInbox::Requests RaftInbox::TakeRequests(const Turn& turn) {
  const MutexLock lock(&mutex_);
  turn_ = turn;
  Requests taken;
  if (ReadsAreDue()) taken.reads.swap(requests_.reads);
  if (!ProposalsAreDue()) return taken;
  taken.own.swap(requests_.own);
  own_bytes_ = 0;
  if (turn.forwarded) {
    taken.forwarded.swap(requests_.forwarded);
    forwarded_bytes_ = 0;
  }
  taken.proposals = turn.forwarded ? requests_.proposals : taken.own.size();
  requests_.proposals -= taken.proposals;
  return taken;
}

size_t RaftInbox::QueuedProposals() const {
  const MutexLock lock(&mutex_);
  return requests_.proposals;
}

bool RaftInbox::Receive(raft::Message message) {
  const MutexLock lock(&mutex_);
  if (stopped_) return true;
  if (message.type == raft::MessageType::kPropose) {
    const size_t entries = message.entries.size();
    if (!QueueMessage(std::move(message), &requests_.forwarded,
                      &forwarded_bytes_)) {
      return false;
    }
    requests_.proposals += entries;
    if (ProposalsAreDue()) Wake();
    return true;
  }
  if (!QueueMessage(std::move(message), &work_.messages,
                    &work_.message_bytes)) {
    return false;
  }
  Wake();
  return true;
}

void RaftInbox::Run(Task task) {
  const MutexLock lock(&mutex_);
  work_.tasks.push_back(std::move(task));
  Wake();
}

void RaftInbox::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
}

bool RaftReceiver::Receive(raft::Message message) {
  return inbox_->Receive(std::move(message));
}

StatusOr<std::unique_ptr<IncomingSnapshot>> RaftReceiver::ReceiveSnapshot(
    raft::Message message) {
  if (!message.snapshot)
    return InvalidArgumentError("the message has no snapshot");
  const LogIndex index = message.snapshot->metadata.index;
  // It owns world_.env, and the transport may destroy the file after the node.
  const auto space =
      world_.space != nullptr ? world_.space->shared_from_this() : nullptr;
  return ReceiveDatabase(
      world_.env, world_.loop, world_.counters, options_->snap_directory, index,
      ++snapshots_received_,
      [this, message = std::move(message)] { Receive(message); },
      [space] {
        if (space == nullptr) return;
        space->gate()->SetStall(SpaceGate::Stall::kBehind, true);
      },
      options_->compression);
}

uint32_t RaftReceiver::CompressedFormat() const {
  return options_->compression == Compression::kZstd
             ? engine::btree::kCompressedVersion
             : 0;
}

void RaftReceiver::Unreachable(MemberId member) {
  inbox_->Run([this, member] { raft_->ReportUnreachable(member); });
}

void RaftReceiver::Gone(MemberId member) {
  inbox_->Run([this, member] { raft_->ReportGone(member); });
}

bool RaftReceiver::IsRemoved(MemberId member) const {
  return machine_->IsRemoved(member);
}

void RaftReceiver::RemovedHere() {
  inbox_->Run([this] { machine_->Removed(); });
}

}  // namespace strata::server
