#pragma once

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "engine/index/run_block.h"
#include "engine/index/run_format.h"
#include "engine/index/sorted_run.h"

namespace strata::engine {

// Where a run is written.
struct RunOutput {
  std::unique_ptr<File> file = nullptr;  // empty; null: to memory
  uint64_t id = 0;
  size_t piece_bytes = 512 << 10;  // of one step; a write has a few
  // Syncs before each write, so that a sync of the log waits for at most one.
  bool paced = false;
  // Whether the run gets shortcuts.h's table, which takes the writer
  // kShortcutBytes of memory for each key.
  bool shortcuts = false;
  static constexpr uint64_t kShortcutBytes = 40;
  Residence residence = {};
};

// Writes a SortedRun from front to back. Needs three to five bytes of memory
// for each key. Used by one thread; unusable after an error.
class RunWriter {
 public:
  // `max_keys` sizes the filter. The caller promises that every record whose
  // value has at most `complete_bytes` comes with a copy of that value, and the
  // file records that promise.
  RunWriter(RunOutput output, uint64_t max_keys, uint16_t complete_bytes = 0);

  // Must be followed by `record.older` calls of AddOlder, oldest first.
  // REQUIRES: the key is greater than all before
  Status Add(const KeyRecord& record);
  Status AddOlder(const KeyState& change);
  // Without the open block.
  uint64_t bytes() const { return written_ + pending_; }
  // On OK the file is durable, but its directory entry may not be.
  StatusOr<SortedRun::Pointer> Finish(Revision last);

 private:
  struct DirectoryLevel {
    std::vector<run_format::Node> nodes;
    std::vector<std::string> first_keys;  // of the next node's children
  };

  struct Shortcut {
    Revision main;
    uint32_t sub;
    uint32_t hash;
    uint32_t row_checksum;
  };

  char* Extend(size_t bytes);
  // Sets the checksum of the last `bytes`, and writes any complete pieces.
  Status Seal(size_t bytes);
  template <typename Part>
  Status Append(const Part& part);
  Status WritePieces();
  // Appends the open block, and the older changes that wait for it.
  Status EndBlock();
  std::string_view KeyOfSlot(size_t slot) const;
  // `bound` is the next key, or the last one of the run.
  Status EndLeaf(std::string_view bound);
  void AddChild(size_t level, std::string first_key);
  void EndNode(size_t level, std::string_view bound);
  void ShrinkFilter();
  // Call for each change of a key, oldest first.
  void NoteChange(const KeyState& change);
  void Pad();
  Status AppendShortcuts();
  Status AppendDirectory(std::string_view last_key);
  Status AppendRecency();
  Status AppendSections(std::string_view last_key);

  const RunOutput output_;
  std::string buffer_;
  size_t pending_ = 0;  // bytes of buffer_ in use
  uint64_t written_ = 0;

  BlockBuilder block_;
  std::vector<run_format::OlderChange> block_older_;

  // The open leaf.
  run_format::Leaf leaf_ = {};
  uint32_t leased_slots_ = 0;
  size_t leaf_value_bytes_ = 0;
  std::string keys_;
  std::array<size_t, run_format::Leaf::kSlots + 1> key_offsets_ = {};
  std::array<uint64_t, run_format::Leaf::kSlots> hashes_ = {};
  Recency leaf_recency_;

  // The last record: its newest change, the number of older ones to come, and
  // whether the key exists after those so far.
  KeyState newest_;
  uint64_t older_left_ = 0;
  bool live_ = false;

  std::vector<DirectoryLevel> directory_;
  std::string separators_;  // of all nodes, which have offsets into this
  std::deque<Shortcut> shortcuts_;
  std::vector<FilterLine> filter_;
  std::vector<uint64_t> table_;
  std::vector<Recency> recency_;  // of each leaf
  std::vector<run_format::LeasedSlots> leased_;
  run_format::Copies copies_;
  uint64_t value_bytes_ = 0;  // of all copies so far
  run_format::Footer footer_;
};

}  // namespace strata::engine
