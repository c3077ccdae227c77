#include "raft/shell/inbox.h"

#include "base/etcd_errors.h"
#include "base/limits.h"
#include "raft/log_storage.h"
#include "raft/shell/incoming_snapshot.h"

namespace strata::raft {
namespace {

constexpr uint64_t kMaxMessageBytes = 64 << 20;
constexpr uint64_t kMaxMessages = 8192;

uint64_t BytesOf(const Message& message) {
  uint64_t bytes = message.context.size();
  for (const Entry& entry : message.entries) {
    bytes += EntryBytes(entry);
  }
  return bytes;
}

// Returns false if the queue has no room for `message`.
bool QueueMessage(Message message, std::vector<Message>* queue,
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

void Inbox::Wake() {
  if (std::exchange(woken_, true)) return;
  post_wake_();
}

Status Inbox::Admit(const Proposal& proposal) const {
  if (stopped_) return EtcdError(Reason::kStopped);
  if (!FitsQueue(proposal, in_flight_ + 1, own_bytes_ + proposal.bytes)) {
    return EtcdError(Reason::kTooManyRequests);
  }
  return Status::Ok();
}

void Inbox::Propose(std::unique_ptr<Proposal> proposal) {
  MutexLock lock(&mutex_);
  if (const Status admitted = Admit(*proposal); !admitted.ok()) {
    lock.Unlock();
    return proposal->Fail(admitted);
  }
  ++in_flight_;
  own_bytes_ += proposal->bytes;
  requests_.own.push_back(std::move(proposal));
  ++requests_.proposals;
  if (ProposalsAreDue()) Wake();
}

void Inbox::ReadIndex(Done done) {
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
  done(stopped ? EtcdError(Reason::kStopped)
               : EtcdError(Reason::kTooManyRequests));
}

bool Inbox::ForwardedFillBatch() const {
  return requests_.forwarded.size() >= limits::kMaxLogBatchEntries ||
         forwarded_bytes_ >= limits::kMaxLogBatchBytes;
}

bool Inbox::ProposalsAreDue() const {
  if (!turn_.forwarded) return requests_.own.size() >= turn_.min_proposals;
  return requests_.proposals >= turn_.min_proposals || ForwardedFillBatch();
}

bool Inbox::ReadsAreDue() const {
  return turn_.reads && !requests_.reads.empty();
}

bool Inbox::Take(const Turn& turn, Work* work) {
  const MutexLock lock(&mutex_);
  turn_ = turn;
  woken_ = !work_.empty() || ProposalsAreDue() || ReadsAreDue();
  if (woken_) std::swap(*work, work_);
  return woken_;
}

Inbox::Requests Inbox::TakeRequests(const Turn& turn) {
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

size_t Inbox::QueuedProposals() const {
  const MutexLock lock(&mutex_);
  return requests_.proposals;
}

bool Inbox::Receive(Message message) {
  const MutexLock lock(&mutex_);
  if (stopped_) return true;
  if (message.type == MessageType::kPropose) {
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

void Inbox::Run(Task task) {
  const MutexLock lock(&mutex_);
  work_.tasks.push_back(std::move(task));
  Wake();
}

void Inbox::Stop() {
  const MutexLock lock(&mutex_);
  stopped_ = true;
}

bool InboxReceiver::Receive(Message message) {
  return inbox_->Receive(std::move(message));
}

StatusOr<std::unique_ptr<IncomingSnapshot>> InboxReceiver::ReceiveSnapshot(
    Message message) {
  if (!message.snapshot)
    return InvalidArgumentError("the message has no snapshot");
  const LogIndex index = message.snapshot->metadata.index;
  return ReceiveDatabase(
      world_.env, world_.loop, world_.counters, options_->snap_directory, index,
      ++snapshots_received_,
      [this, message = std::move(message)] { Receive(message); },
      options_->incoming);
}

uint32_t InboxReceiver::CompressedFormat() const {
  return options_->incoming.compressed_format;
}

void InboxReceiver::Unreachable(MemberId member) {
  inbox_->Run([this, member] { raft_->ReportUnreachable(member); });
}

void InboxReceiver::Gone(MemberId member) {
  inbox_->Run([this, member] { raft_->ReportGone(member); });
}

bool InboxReceiver::IsRemoved(MemberId member) const {
  return machine_->IsRemoved(member);
}

void InboxReceiver::RemovedHere() {
  inbox_->Run([this] { machine_->Removed(); });
}

}  // namespace strata::raft
