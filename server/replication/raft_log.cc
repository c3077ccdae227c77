#include "server/replication/raft_log.h"

#include <utility>

#include "base/check.h"

namespace strata::server {

RaftLog::RaftLog(LogIndex before, Term term, std::vector<raft::Entry> entries,
                 uint64_t max_bytes, Newest newest, LogSpill* spill)
    : max_bytes_(max_bytes),
      newest_(std::move(newest)),
      spill_(spill),
      before_(before),
      before_term_(term) {
  for (raft::Entry& entry : entries) {
    if (entry.index > LastIndex() + 1) {
      Restart(entry.index, entry.term);
    } else {
      PushBack(std::move(entry));
    }
  }
}

void RaftLog::PushBack(raft::Entry&& entry) {
  CHECK_EQ(entry.index, LastIndex() + 1);
  bytes_ += raft::EntryBytes(entry);
  entries_.push_back(std::move(entry));
}

void RaftLog::Append(std::vector<raft::Entry> entries) {
  if (entries.empty()) return;
  CHECK(entries.front().index > before_ &&
        entries.front().index <= LastIndex() + 1)
      << entries.front().index << " after " << LastIndex();
  while (LastIndex() >= entries.front().index) {
    bytes_ -= raft::EntryBytes(entries_.back());
    entries_.pop_back();
  }
  for (raft::Entry& entry : entries) PushBack(std::move(entry));
}

void RaftLog::Restart(LogIndex index, Term term) {
  if (spilled()) spill_->Clear();
  entries_.clear();
  bytes_ = 0;
  before_ = index;
  before_term_ = term;
}

void RaftLog::PopFront() {
  bytes_ -= raft::EntryBytes(entries_.front());
  before_ = entries_.front().index;
  before_term_ = entries_.front().term;
  entries_.pop_front();
}

void RaftLog::ReleaseTo(LogIndex index) {
  if (spilled()) spill_->ReleaseTo(index);
  while (!entries_.empty() && entries_.front().index <= index) PopFront();
}

void RaftLog::Bound(LogIndex applied, LogIndex held) {
  if (spilled()) spill_->ReleaseTo(held);
  while (bytes_ > max_bytes_ && !entries_.empty() &&
         entries_.front().index <= applied) {
    // Once a held entry is lost, the later ones are unusable.
    if (spilled() || (spill_ != nullptr && before_ == held)) {
      spill_->Add(entries_.front(), before_term_);
    }
    PopFront();
  }
}

std::optional<Term> RaftLog::TermAt(LogIndex index) const {
  if (index == before_) return before_term_;
  if (index < FirstIndex() - 1 || index > LastIndex()) return std::nullopt;
  if (index < before_) return spill_->TermAt(index);
  return entries_[index - before_ - 1].term;
}

Status RaftLog::Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                        std::vector<raft::Entry>* entries) const {
  if (low < FirstIndex()) {
    return OutOfRangeError("the log no longer has entry " +
                           std::to_string(low.value()));
  }
  if (low <= before_) return spill_->Entries(low, high, max_bytes, entries);
  const auto place = [this](LogIndex index) {
    return entries_.begin() + static_cast<ptrdiff_t>(index - FirstInMemory());
  };
  const auto first = place(low);
  const auto limit = place(high);
  auto end = first;
  for (uint64_t bytes = 0; end != limit; ++end) {
    bytes += raft::EntryBytes(*end);
    if (bytes > max_bytes && end != first) break;
  }
  entries->insert(entries->end(), first, end);
  return Status::Ok();
}

}  // namespace strata::server
