#include "raft/shell/recent_log.h"

#include <utility>

#include "base/check.h"
#include "base/format.h"

namespace strata::raft {

RecentLog::RecentLog(LogIndex before, Term term, std::vector<Entry> entries,
                     uint64_t max_bytes, Newest newest, LogSpill* spill)
    : max_bytes_(max_bytes),
      newest_(std::move(newest)),
      spill_(spill),
      before_(before),
      before_term_(term) {
  for (Entry& entry : entries) {
    if (entry.index > LastIndex() + 1) {
      Restart(entry.index, entry.term);
    } else {
      PushBack(std::move(entry));
    }
  }
}

void RecentLog::PushBack(Entry&& entry) {
  CHECK_EQ(entry.index, LastIndex() + 1);
  bytes_ += EntryBytes(entry);
  entries_.push_back(std::move(entry));
}

void RecentLog::Append(std::vector<Entry> entries) {
  if (entries.empty()) return;
  CHECK(entries.front().index > before_ &&
        entries.front().index <= LastIndex() + 1)
      << entries.front().index << " after " << LastIndex();
  while (LastIndex() >= entries.front().index) {
    bytes_ -= EntryBytes(entries_.back());
    entries_.pop_back();
  }
  for (Entry& entry : entries) PushBack(std::move(entry));
}

void RecentLog::Restart(LogIndex index, Term term) {
  if (spilled()) spill_->Clear();
  entries_.clear();
  bytes_ = 0;
  before_ = index;
  before_term_ = term;
}

void RecentLog::PopFront() {
  bytes_ -= EntryBytes(entries_.front());
  before_ = entries_.front().index;
  before_term_ = entries_.front().term;
  entries_.pop_front();
}

void RecentLog::ReleaseTo(LogIndex index) {
  if (spilled()) spill_->ReleaseTo(index);
  while (!entries_.empty() && entries_.front().index <= index) PopFront();
}

void RecentLog::Bound(LogIndex applied, LogIndex held) {
  if (spilled()) spill_->ReleaseTo(held);
  while (bytes_ > max_bytes_ && !entries_.empty() &&
         entries_.front().index <= applied) {
    // Spill an entry only if it continues the spill, or directly follows
    // `held`. A member could not use entries that come after a missing one.
    if (spilled() || (spill_ != nullptr && before_ == held)) {
      spill_->Add(entries_.front(), before_term_);
    }
    PopFront();
  }
}

std::optional<Term> RecentLog::TermAt(LogIndex index) const {
  if (index == before_) return before_term_;
  if (index < FirstIndex() - 1 || index > LastIndex()) return std::nullopt;
  if (index < before_) return spill_->TermAt(index);
  return entries_[index - before_ - 1].term;
}

Status RecentLog::Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                          std::vector<Entry>* entries) const {
  if (low < FirstIndex()) {
    return OutOfRangeError(Format("the log no longer has entry {}", low));
  }
  if (low <= before_) return spill_->Entries(low, high, max_bytes, entries);
  const auto place = [this](LogIndex index) {
    return entries_.begin() + static_cast<ptrdiff_t>(index - FirstInMemory());
  };
  const auto first = place(low);
  const auto limit = place(high);
  auto end = first;
  for (uint64_t bytes = 0; end != limit; ++end) {
    bytes += EntryBytes(*end);
    if (bytes > max_bytes && end != first) break;
  }
  entries->insert(entries->end(), first, end);
  return Status::Ok();
}

}  // namespace strata::raft
