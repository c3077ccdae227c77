#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/posix/futex.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::embed::shared {

// The most recently applied log entries, in a ring in shared memory. One thread
// publishes, and may be killed or stopped at any instruction. Any thread of any
// process reads. Neither waits for the other: a reader that has been overtaken
// finds out, and uses the store's files instead.
class Feed {
 public:
  static constexpr uint64_t kWords = 512 << 10;
  static constexpr uint64_t kEntryBytesMax = 2 << 20;

  struct End {
    uint64_t count = 0;     // of calls of Publish and Skip
    uint64_t position = 0;  // in words; never wraps
    LogIndex index = {};    // of the last entry
  };

  // REQUIRES: no concurrent use
  void Reset();

  // `notes` has what a reader needs besides the entry.
  // REQUIRES: data.size() + notes.size() <= kEntryBytesMax
  void Publish(LogIndex index, Term term, std::string_view data,
               std::string_view notes = {});
  // Publishes all entries up to `index` without their data, by overtaking
  // every reader.
  void Skip(LogIndex index);
  // Like Skip, and overwrites all earlier entries.
  void Wipe(LogIndex index);

  uint64_t count() const { return count_; }
  End end() const;
  // Reads the entry at `*position`, and moves that past it. False if the entry
  // is overwritten or damaged. REQUIRES: *position < end().position
  bool Read(uint64_t* position, raft::Entry* entry, std::string* notes) const;
  // The position of the last entry before the position `end` whose index is at
  // most `index`, or else of the first since Reset. It is right if Read
  // succeeds from there up to `end`. Costs one step for each entry passed.
  std::optional<uint64_t> Find(LogIndex index, uint64_t end) const;
  EventCount* published() { return &published_; }

  // Counts the times that the writer has waited for readers of old states.
  uint32_t reader_waits() const { return reader_waits_; }
  void CountReaderWait() { ++reader_waits_; }

 private:
  using Word = std::atomic<uint64_t>;

  void Reserve(uint64_t position);
  void Commit(uint64_t position, LogIndex index);
  void Store(uint64_t* position, std::string_view bytes);
  void Load(uint64_t* position, char* bytes, size_t size) const;

  // The end is at [count_ % 2], so that one store publishes all of it.
  alignas(64) Word count_;
  std::array<Word, 2> positions_;
  std::array<Word, 2> indexes_;
  Word reserved_;  // no word from here on has been written
  EventCount published_;
  std::atomic<uint32_t> reader_waits_;
  alignas(64) std::array<Word, kWords> ring_;
};

}  // namespace strata::embed::shared
