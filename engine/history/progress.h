#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/history/losses.h"
#include "engine/history/table.h"

// The progress records what one member has stored in Table::kKept, and where
// its background work continues. Unlike the policy, it differs between members.
// The types here are values.
namespace strata::engine::keep {

struct VersionsRow;  // engine/history/blocks.h

// The stored size of one rule's versions. `owner` is the rule's ID. The ID 0
// stands for keys without a rule, whose versions are stored only because a
// purge has compacted further than users have (Policy::held).
struct Usage {
  uint64_t owner = 0;
  int64_t bytes = 0;
  int64_t versions = 0;
};
void Fields(auto& io, Usage& m) { io(m.owner, m.bytes, m.versions); }

// The place at which unfinished background work continues: a save, which copies
// versions into Table::kKept, or a sweep, which removes them. The position is
// committed together with the work before it, so it is right after a crash.
struct Position {
  enum class Phase { kVersions, kJournal, kOldMarks, kNewMarks };

  // The revision up to which the unfinished save copies.
  Revision target = {};
  // The ID of the unfinished sweep. A save and a sweep are never unfinished at
  // the same time.
  uint64_t sweep = 0;
  Phase phase = Phase::kVersions;
  std::string key = {};
  // The next change of `key` to save, or 0 to begin with its newest.
  ChangeId change = {};
  // The next revision that the save adds to the journal.
  Revision journal_from = kNever;
};
void Fields(auto& io, Position& m) {
  io(m.target, m.sweep, m.phase, m.key, m.change, m.journal_from);
}

// A run is a sorted sequence of versions. The base run has most versions, and
// the other runs are its write buffer (runs.h). Each version is in one run, but
// a reader cannot know in which.
inline constexpr uint64_t kBaseRun = 0;
struct Run {
  uint64_t id = kBaseRun;
  int64_t bytes = 0;
  // No version began before `born`, or ended after `died`.
  Revision born = kNever;
  Revision died = {};
  bool merging = false;  // it is being moved to Layout::merging_into
};
void Fields(auto& io, Run& m) { io(m.id, m.bytes, m.born, m.died, m.merging); }

// An epoch summarizes a span of the journal: the revisions after the previous
// epoch, up to `until`. A range read at an old revision searches the journal
// for keys that were deleted since. It can skip an epoch that deleted only keys
// which were created later.
struct Epoch {
  Revision until = {};
  // Every key that the epoch's revisions deleted was created at or after this
  // revision.
  Revision born = {};
  int64_t changes = 0;
};
void Fields(auto& io, Epoch& m) { io(m.until, m.born, m.changes); }

// Counts a rule's aged versions. Those are too old to be read any more, but are
// still stored, because their removal waits until it is worth rewriting the
// blocks. See KeptStep::Defers.
struct Aged {
  uint64_t owner = 0;
  int64_t changes = 0;
  // The time at which the oldest of the aged versions was replaced or deleted.
  int64_t since_micros = 0;
};
void Fields(auto& io, Aged& m) { io(m.owner, m.changes, m.since_micros); }

// The part of Progress that Strata 1.2 does not know.
struct Layout {
  // The base run comes first, and then the others, roughly the oldest first.
  std::vector<Run> runs = {Run()};
  uint64_t last_run = 0;
  uint64_t saving_into = kBaseRun;
  uint64_t merging_into = kBaseRun;
  // The part of Progress::usage that is not in the base run.
  std::vector<Usage> buffered = {};
  // Whether Strata 1.2 has removed versions from this table. That release
  // cleans only the base run, so the write buffer (the other runs) may still
  // have purged versions. Readers ignore the buffer until KeptStep::CheckBuffer
  // has removed those.
  bool unchecked = false;
  // How many of the store's purges (Policy::purges) have been applied to the
  // write buffer.
  uint64_t purges = 0;
  // The row key at which an unfinished pass over the blocks continues. If
  // `unchecked` is set, that pass is KeptStep::CheckBuffer. Otherwise it
  // removes the aged-out versions that aged.front() counts.
  std::string resume = {};
  std::vector<Aged> aged = {};
  std::vector<Epoch> epochs = {};
  std::vector<Loss> losses = {};
};
void Fields(auto& io, Layout& m) {
  io(m.runs, m.last_run, m.saving_into, m.merging_into, m.buffered, m.unchecked,
     m.purges, m.resume, m.aged, m.epochs, m.losses);
}

// How far one member's background work has come.
struct Progress : Layout {
  // These two update the recorded sizes when a block of versions is added to a
  // run, or erased from it.
  void AddBlock(uint64_t run, const VersionsRow& row, int64_t bytes);
  void RemoveBlock(uint64_t run, const Usage& block);
  void ForgetEmptyRuns();
  // Appends an epoch. If there are then too many, this joins the two neighbors
  // with the fewest changes.
  void AddEpoch(const Epoch& epoch);

  // Returns the size that counts toward a rule's budget. It includes a share of
  // `other_bytes`, in proportion to the rule's versions.
  Usage UsageOf(uint64_t owner) const;
  Usage Total() const;
  bool HasAged(uint64_t owner) const;
  bool has_buffer() const { return runs.size() > 1; }
  std::span<const Run> readable_runs() const {
    return std::span(runs).first(unchecked ? 1 : runs.size());
  }
  // Returns the revision up to which readers must assume that versions are
  // missing. That is `gap`, but while `unchecked` makes readers ignore the
  // write buffer, it also covers the buffered versions and the losses.
  Floor ReadersGap() const;

  // Table::kKept has the kept versions that have ended up to this revision. The
  // key table still has all versions that have ended later.
  Revision saved = {};
  // Versions of any key that have ended up to this revision may be missing,
  // because another program has compacted them, or a repair has lost them.
  Floor gap = {};
  uint64_t swept = 0;  // the ID of the last finished sweep
  Position position = {};
  ChangeId journal_tail = {};  // the last change of the journal
  std::vector<Usage> usage = {};
  int64_t other_bytes = 0;  // of the journal and the marks
  // By how many bytes Table::kKept has made the backend grow. These bytes do
  // not count toward the store's quota.
  int64_t page_bytes = 0;
};
// These are the fields of kProgressRow, which describes the table as Strata 1.2
// sees it.
void Fields(auto& io, Progress& m) {
  io(m.saved, m.gap, m.swept, m.position, m.journal_tail, m.usage,
     m.other_bytes, m.page_bytes);
}

// The value of kLayoutRow, which Strata 1.2 ignores.
struct LayoutRow {
  // The checksum of the kProgressRow of the same commit. If it does not match,
  // Strata 1.2 has rewritten that row since.
  uint32_t seal = 0;
  Floor gap = {};
  uint64_t swept = 0;
  Layout layout = {.runs = {}};
};
void Fields(auto& io, LayoutRow& m) { io(m.seal, m.gap, m.swept, m.layout); }

// Adds kProgressRow and kLayoutRow to `batch`.
void PutProgress(Progress progress, Batch* batch);
// Decodes the values of kProgressRow and kLayoutRow; pass an empty value for a
// missing row. If Strata 1.2 has written kProgressRow, this sets `foreign`, and
// the result lacks the sizes of the write buffer. ReadProgress then counts
// those from the buffer's rows.
StatusOr<Progress> DecodeProgress(std::string_view progress_row,
                                  std::string_view layout_row, bool* foreign);
StatusOr<Progress> ReadProgress(const View& view);

}  // namespace strata::engine::keep
