#ifndef STRATA_ENGINE_KEEP_PROGRESS_H_
#define STRATA_ENGINE_KEEP_PROGRESS_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keep/losses.h"
#include "engine/keep/table.h"

// One member's account of its Table::kKept. These are values.
namespace strata::engine::keep {

struct VersionsRow;  // engine/keep/blocks.h

struct Usage {
  uint64_t owner = 0;
  int64_t bytes = 0;
  int64_t versions = 0;
};
void Fields(auto& io, Usage& m) { io(m.owner, m.bytes, m.versions); }

// Where a save or a sweep continues. It is committed with the work before it.
struct Position {
  enum class Phase { kVersions, kJournal, kOldMarks, kNewMarks };

  Revision target = {};  // of a save
  uint64_t sweep = 0;    // or the ID of a sweep
  Phase phase = Phase::kVersions;
  std::string key = {};
  ChangeId change = {};  // the next one of `key` to save; 0: its newest
  Revision journal_from = kNever;  // the next revision that a save lists
};
void Fields(auto& io, Position& m) {
  io(m.target, m.sweep, m.phase, m.key, m.change, m.journal_from);
}

// A sorted sequence of versions. The base has most, and the others are its
// write buffer. A version is in one run, which may be any.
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

// The journal's revisions after the previous epoch.
struct Epoch {
  Revision until = {};
  Revision born = {};  // they have deleted no key that was created before this
  int64_t changes = 0;
};
void Fields(auto& io, Epoch& m) { io(m.until, m.born, m.changes); }

// A rule's versions that can no longer be read, but are still in its blocks.
struct Aged {
  uint64_t owner = 0;
  int64_t changes = 0;
  int64_t since_micros = 0;  // when the first one ended
};
void Fields(auto& io, Aged& m) { io(m.owner, m.changes, m.since_micros); }

// The part of Progress that Strata 1.2 does not know.
struct Layout {
  std::vector<Run> runs = {Run()};  // the base, and then about by age
  uint64_t last_run = 0;
  uint64_t saving_into = kBaseRun;
  uint64_t merging_into = kBaseRun;
  std::vector<Usage> buffered = {};  // what is not in the base
  // 1.2 has swept the base only, so the buffer may have purged versions. It is
  // not read until it has been checked.
  bool unchecked = false;
  uint64_t purges = 0;  // how many of Policy::purges have reached the buffer
  // The row at which that check continues, or else the removal of aged.front().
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
  // For a block of versions that is stored in a run, or erased from it.
  void AddBlock(uint64_t run, const VersionsRow& row, int64_t bytes);
  void RemoveBlock(uint64_t run, const Usage& block);
  void ForgetEmptyRuns();
  // Joins the smallest neighbors if there are too many.
  void AddEpoch(const Epoch& epoch);

  // With the owner's share of `other_bytes`.
  Usage UsageOf(uint64_t owner) const;
  Usage Total() const;
  bool HasAged(uint64_t owner) const;
  bool has_buffer() const { return runs.size() > 1; }
  std::span<const Run> readable_runs() const {
    return std::span(runs).first(unchecked ? 1 : runs.size());
  }
  // Versions of any key that have ended up to here may not be found.
  Floor ReadersGap() const;

  // The table has the versions that have ended up to here, and the key table
  // all later ones.
  Revision saved = {};
  Floor gap = {};      // versions that have ended up to here may be missing
  uint64_t swept = 0;  // the ID of the last finished sweep
  Position position = {};
  ChangeId journal_tail = {};  // the last change of the journal
  std::vector<Usage> usage = {};
  int64_t other_bytes = 0;  // of the journal and the marks
  int64_t page_bytes = 0;   // by how much the table has made the backend grow
};
// Of kProgressRow, which describes the table as 1.2 sees it.
void Fields(auto& io, Progress& m) {
  io(m.saved, m.gap, m.swept, m.position, m.journal_tail, m.usage,
     m.other_bytes, m.page_bytes);
}

// kLayoutRow.
struct LayoutRow {
  uint32_t seal = 0;  // the checksum of the kProgressRow of the same commit
  Floor gap = {};
  uint64_t swept = 0;
  Layout layout = {.runs = {}};
};
void Fields(auto& io, LayoutRow& m) { io(m.seal, m.gap, m.swept, m.layout); }

void PutProgress(Progress progress, Batch* batch);
// From the values of those two rows, which are empty if they are missing. If
// 1.2 has written the first, this sets `foreign`, and has not counted the
// buffer.
StatusOr<Progress> DecodeProgress(std::string_view progress_row,
                                  std::string_view layout_row, bool* foreign);
StatusOr<Progress> ReadProgress(const View& view);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_PROGRESS_H_
