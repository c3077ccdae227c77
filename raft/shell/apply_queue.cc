#include "raft/shell/apply_queue.h"

#include <algorithm>
#include <utility>

#include "base/etcd_errors.h"

namespace strata::raft {

ApplyQueue::ApplyQueue(const World& world, LogIndex applied, Events events)
    : world_(world), events_(std::move(events)), applied_(applied) {}

void ApplyQueue::Add(std::vector<Entry> entries) {
  queue_.push_back({.snapshot = std::nullopt,
                    .sequence = {},
                    .entries = std::move(entries)});
}

void ApplyQueue::Add(Snapshot snapshot, OutputSequence sequence) {
  queue_.push_back(
      {.snapshot = std::move(snapshot), .sequence = sequence, .entries = {}});
}

void ApplyQueue::Persisted(OutputSequence sequence) {
  persisted_ = std::max(persisted_, sequence);
}

bool ApplyQueue::ApplyNext() {
  if (queue_.empty() || installing_) return false;
  if (world_.machine->IsHalted()) {
    // A machine that has halted on damaged data can continue only from a
    // snapshot, which makes the entries before it unnecessary.
    const auto snapshot = std::ranges::find_if(
        queue_, [](const Decided& one) { return one.snapshot.has_value(); });
    if (snapshot == queue_.end()) return false;
    queue_.erase(queue_.begin(), snapshot);
  }
  Decided& next = queue_.front();
  if (next.snapshot) {
    if (next.sequence <= persisted_) Install(*next.snapshot);
    return false;
  }
  if (!world_.machine->HasRoom()) return false;
  const std::vector<Entry> entries = std::move(next.entries);
  queue_.pop_front();
  return Apply(entries);
}

bool ApplyQueue::Apply(const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    std::unique_ptr<Proposal> own = world_.proposals->TakeOwn(entry);
    if (entry.type != EntryType::kNormal) {
      ApplyBatch();
      if (world_.machine->IsHalted()) return false;
      if (const Status status = ApplyConfChange(entry); !status.ok()) {
        events_.failed(status);
        return false;
      }
      continue;
    }
    batch_.push_back({.index = entry.index,
                      .term = entry.term,
                      .entry = &entry,
                      .proposal = own.get()});
    if (own != nullptr) batch_proposals_.push_back(std::move(own));
  }
  ApplyBatch();
  if (world_.machine->IsHalted()) return false;
  applied_ = entries.back().index;
  world_.raft->Applied(applied_);
  return true;
}

void ApplyQueue::ApplyBatch() {
  if (batch_.empty()) return;
  world_.machine->Apply(batch_);
  batch_.clear();
  world_.proposals->Answered(batch_proposals_.size());
  batch_proposals_.clear();
}

Status ApplyQueue::ApplyConfChange(const Entry& entry) {
  Status admitted = world_.machine->CheckConfChange(entry);
  if (admitted.ok()) {
    const auto change = DecodeConfChangeEntry(entry);
    if (!change.ok()) return change.status();
    admitted = world_.raft->ApplyConfChange(*change).status();
  }
  world_.machine->ApplyConfChange(entry, admitted);
  return Status::Ok();
}

// The installation is asynchronous, so this member still votes and responds to
// heartbeats while it runs.
void ApplyQueue::Install(const Snapshot& snapshot) {
  installing_ = true;
  world_.counters->installing = true;
  world_.proposals->GiveUpBound(EtcdError(Reason::kTimedOut));
  const LogIndex index = snapshot.metadata.index;
  world_.machine->InstallSnapshot(snapshot, [this, index](const Status& done) {
    installing_ = false;
    world_.counters->installing = false;
    if (!done.ok()) return events_.failed(done);
    queue_.pop_front();
    applied_ = index;
    world_.raft->Applied(index);
    events_.installed();
  });
}

}  // namespace strata::raft
