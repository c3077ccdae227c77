#include "library/shared/feed.h"

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::embed::shared {
namespace {

// An entry is this head, its data and its notes, each padded to whole words,
// and then a word with the head's position.
struct FeedHead {
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t notes_size = 0;
  uint32_t size = 0;
  uint32_t crc = 0;

  char* bytes() { return reinterpret_cast<char*>(this); }
  // Includes the position, so that an entry of an earlier lap does not pass.
  uint32_t Checksum(uint64_t position, std::string_view data,
                    std::string_view notes) {
    const uint32_t head = crc32c::Extend(static_cast<uint32_t>(position),
                                         {bytes(), offsetof(FeedHead, crc)});
    return crc32c::Extend(crc32c::Extend(head, data), notes);
  }
};
static_assert(sizeof(FeedHead) == 32);

}  // namespace

void Feed::Reset() { count_ = positions_[0] = indexes_[0] = reserved_ = 0; }

void Feed::Publish(LogIndex index, Term term, std::string_view data,
                   std::string_view notes) {
  const uint64_t start = end().position;
  FeedHead head = {.index = index.value(),
                   .term = term.value(),
                   .notes_size = notes.size(),
                   .size = static_cast<uint32_t>(data.size())};
  head.crc = head.Checksum(start, data, notes);
  const uint64_t bytes =
      sizeof head + RoundUpTo8(data.size()) + RoundUpTo8(notes.size());
  Reserve(start + bytes / sizeof(Word) + 1);
  uint64_t position = start;
  Store(&position, {head.bytes(), sizeof head});
  Store(&position, data);
  Store(&position, notes);
  ring_[position % kWords].store(start, std::memory_order_release);
  Commit(position + 1, index);
}

void Feed::Skip(LogIndex index) {
  const uint64_t position = end().position + kWords + 1;
  Reserve(position);
  Commit(position, index);
}

void Feed::Wipe(LogIndex index) {
  Skip(index);
  for (Word& word : ring_) word.store(0, std::memory_order_release);
}

// A killed publisher may have reserved and written more.
void Feed::Reserve(uint64_t position) {
  if (position > reserved_) reserved_ = position;
}

void Feed::Commit(uint64_t position, LogIndex index) {
  const uint64_t count = count_ + 1;
  positions_[count % 2] = position;
  indexes_[count % 2] = index.value();
  count_ = count;
  published_.Notify();
}

Feed::End Feed::end() const {
  for (;;) {
    const uint64_t count = count_;
    const End end = {.count = count,
                     .position = positions_[count % 2],
                     .index = LogIndex(indexes_[count % 2].load())};
    if (count == count_) return end;
  }
}

bool Feed::Read(uint64_t* position, raft::Entry* entry,
                std::string* notes) const {
  uint64_t next = *position;
  FeedHead head;
  Load(&next, head.bytes(), sizeof head);
  if (head.size > kEntryBytesMax || head.notes_size > kEntryBytesMax)
    return false;
  entry->data.resize(head.size);
  Load(&next, entry->data.data(), head.size);
  notes->resize(head.notes_size);
  Load(&next, notes->data(), notes->size());
  if (reserved_ - *position > kWords ||
      head.crc != head.Checksum(*position, entry->data, *notes)) {
    return false;
  }
  entry->index = LogIndex(head.index);
  entry->term = Term(head.term);
  *position = next + 1;
  return true;
}

std::optional<uint64_t> Feed::Find(LogIndex index, uint64_t end) const {
  uint64_t position = end;
  while (position > 0) {
    const uint64_t start = ring_[(position - 1) % kWords];
    if (start >= position || end - start > kWords) return std::nullopt;
    position = start;
    static_assert(offsetof(FeedHead, index) == 0);
    if (ring_[start % kWords] <= index.value()) break;
  }
  return position;
}

// A reader that loads one of these words also sees their reservation.
void Feed::Store(uint64_t* position, std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += sizeof(Word)) {
    uint64_t word = 0;
    std::memcpy(&word, &bytes[at], std::min(sizeof word, bytes.size() - at));
    ring_[(*position)++ % kWords].store(word, std::memory_order_release);
  }
}

void Feed::Load(uint64_t* position, char* bytes, size_t size) const {
  for (size_t at = 0; at < size; at += sizeof(Word)) {
    const uint64_t word =
        ring_[(*position)++ % kWords].load(std::memory_order_acquire);
    std::memcpy(bytes + at, &word, std::min(sizeof word, size - at));
  }
}

}  // namespace strata::embed::shared
