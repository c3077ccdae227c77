#include "engine/history/progress.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/history/blocks.h"

namespace strata::engine::keep {
namespace {

constexpr size_t kEpochsMax = 64;
// Strata 1.3 and 1.4 stored a larger Progress::gap for Strata 1.2, which cannot
// read the write buffer or the list of losses. This special time marks such a
// substitute, and DecodeProgress restores the true value from kLayoutRow.
constexpr int64_t kBaseGapTime = kUnknownTime - 1;

void AddUsage(const Usage& more, int sign, std::vector<Usage>* usage) {
  auto at = std::ranges::find(*usage, more.owner, &Usage::owner);
  if (at == usage->end()) at = usage->insert(at, {.owner = more.owner});
  at->bytes += sign * more.bytes;
  at->versions += sign * more.versions;
  if (at->versions <= 0) usage->erase(at);
}

Run& CountBlock(uint64_t id, const Usage& block, int sign, Progress* progress) {
  AddUsage(block, sign, &progress->usage);
  if (id != kBaseRun) AddUsage(block, sign, &progress->buffered);
  auto run = std::ranges::find(progress->runs, id, &Run::id);
  if (run == progress->runs.end()) run = progress->runs.insert(run, {id});
  run->bytes += sign * block.bytes;
  progress->last_run = std::max(progress->last_run, id);
  return *run;
}

// Returns the revision up to which versions may be missing for a reader that
// sees only the base run, such as Strata 1.2. The result covers the write
// buffer and the losses, so that such a reader refuses a read instead of
// missing a version.
Floor BaseGap(const Progress& progress) {
  Revision until;
  for (const Run& run : std::span(progress.runs).subspan(1))
    until = std::max(until, run.died);
  for (const Loss& loss : progress.losses)
    until = std::max(until, loss.until.revision);
  return until > progress.gap.revision ? Floor{until, kBaseGapTime}
                                       : progress.gap;
}

// Whether the stored counts are so small that no sum of them overflows.
bool HasPossibleCounts(const Progress& progress) {
  double sum = 0;
  const auto add = [&sum](int64_t count) {
    sum += std::abs(static_cast<double>(count));
  };
  add(progress.other_bytes);
  add(progress.page_bytes);
  for (const auto* parts : {&progress.usage, &progress.buffered}) {
    for (const Usage& part : *parts) {
      add(part.bytes);
      add(part.versions);
    }
  }
  for (const Run& run : progress.runs) add(run.bytes);
  for (const Epoch& epoch : progress.epochs) add(epoch.changes);
  for (const Aged& aged : progress.aged) add(aged.changes);
  return sum < 1e18;
}

// Rebuilds the Layout after Strata 1.2 has written the table. That release adds
// and removes versions only in the base run, and does not maintain the revision
// bounds of runs and epochs. So those bounds become as wide as possible, and a
// removal of rows that it began starts over.
void AdoptForeign(bool has_swept, Progress* progress) {
  const Revision reached = std::max(progress->saved, progress->position.target);
  progress->runs = {{.bytes = progress->Total().bytes - progress->other_bytes,
                     .born = Revision(),
                     .died = reached}};
  progress->saving_into = progress->merging_into = kBaseRun;
  progress->buffered.clear();
  progress->resume.clear();
  progress->unchecked = progress->unchecked || has_swept;
  if (progress->position.sweep != 0) progress->position = {};
  if (progress->journal_tail.main > Revision())
    progress->AddEpoch({.until = progress->journal_tail.main});
}

}  // namespace

void Progress::AddBlock(uint64_t run, const VersionsRow& row, int64_t bytes) {
  Run& counted = CountBlock(run, {row.owner, bytes, row.count}, 1, this);
  counted.born = std::min(counted.born, row.born);
  counted.died = std::max(counted.died, row.died);
}

void Progress::RemoveBlock(uint64_t run, const Usage& block) {
  CountBlock(run, block, -1, this);
}

void Progress::ForgetEmptyRuns() {
  std::erase_if(runs, [](const Run& run) {
    return run.id != kBaseRun && run.bytes <= 0;
  });
}

void Progress::AddEpoch(const Epoch& epoch) {
  epochs.push_back(epoch);
  if (epochs.size() <= kEpochsMax) return;
  auto least = epochs.begin();
  for (auto at = least; at + 1 != epochs.end(); ++at) {
    if (at[0].changes + at[1].changes < least[0].changes + least[1].changes)
      least = at;
  }
  least[1].born = std::min(least[0].born, least[1].born);
  least[1].changes += least[0].changes;
  epochs.erase(least);
}

Usage Progress::UsageOf(uint64_t owner) const {
  const auto at = std::ranges::find(usage, owner, &Usage::owner);
  if (at == usage.end()) return {.owner = owner};
  const double share =
      static_cast<double>(at->versions) / static_cast<double>(Total().versions);
  return {owner,
          at->bytes +
              static_cast<int64_t>(share * static_cast<double>(other_bytes)),
          at->versions};
}

Usage Progress::Total() const {
  Usage total = {.bytes = other_bytes};
  for (const Usage& one : usage) {
    total.bytes += one.bytes;
    total.versions += one.versions;
  }
  return total;
}

bool Progress::HasAged(uint64_t owner) const {
  return std::ranges::count(aged, owner, &Aged::owner) > 0;
}

Floor Progress::ReadersGap() const { return unchecked ? BaseGap(*this) : gap; }

void PutProgress(Progress progress, Batch* batch) {
  progress.ForgetEmptyRuns();
  for (const Usage& part : progress.buffered)
    AddUsage(part, -1, &progress.usage);
  const std::string row = EncodeRow(progress);
  batch->Put(Table::kKept, {&kProgressRow, 1}, row);
  batch->Put(Table::kKept, {&kLayoutRow, 1},
             EncodeRow(LayoutRow{LoadLittle32(row.data()), progress.gap,
                                 progress.swept,
                                 static_cast<const Layout&>(progress)}));
}

StatusOr<Progress> DecodeProgress(std::string_view progress_row,
                                  std::string_view layout_row, bool* foreign) {
  *foreign = false;
  if (progress_row.empty()) return Progress();
  ASSIGN_OR_RETURN(Progress progress,
                   DecodeRow<Progress>({&kProgressRow, 1}, progress_row));
  if (!HasPossibleCounts(progress)) return InvalidRow({&kProgressRow, 1});
  if (layout_row.empty()) {
    *foreign = true;
    AdoptForeign(/*has_swept=*/true, &progress);
    return progress;
  }
  ASSIGN_OR_RETURN(LayoutRow own,
                   DecodeRow<LayoutRow>({&kLayoutRow, 1}, layout_row));
  if (own.layout.runs.empty()) return InvalidRow({&kLayoutRow, 1});
  static_cast<Layout&>(progress) = std::move(own.layout);
  if (!HasPossibleCounts(progress)) return InvalidRow({&kLayoutRow, 1});
  if (progress.gap.micros == kBaseGapTime) progress.gap = own.gap;
  *foreign = own.seal != LoadLittle32(progress_row.data());
  if (*foreign) AdoptForeign(own.swept != progress.swept, &progress);
  for (const Usage& part : progress.buffered)
    AddUsage(part, 1, &progress.usage);
  return progress;
}

StatusOr<Progress> ReadProgress(const View& view) {
  ASSIGN_OR_RETURN(const auto first,
                   view.Get(Table::kKept, {&kProgressRow, 1}));
  ASSIGN_OR_RETURN(const auto second, view.Get(Table::kKept, {&kLayoutRow, 1}));
  bool foreign = false;
  ASSIGN_OR_RETURN(
      Progress progress,
      DecodeProgress(first.value_or(""), second.value_or(""), &foreign));
  if (!foreign) return progress;
  RETURN_IF_ERROR(ForEachRow(
      view, {&kBufferedRow, 1}, [&](auto key, auto value) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const auto row, DecodeRow<VersionsRow>(key, value));
        progress.AddBlock(RunOf(key), row, std::ssize(key) + std::ssize(value));
        return true;
      }));
  if (!progress.has_buffer() && progress.losses.empty())
    progress.unchecked = false;
  // A Cut can discard the old history of one single key. Strata 1.2 takes that
  // key for a prefix, and may have discarded the history of all keys that begin
  // with it. So their history up to the cut counts as lost.
  ASSIGN_OR_RETURN(const std::optional<Plan> plan, ReadPlan(view));
  for (const Region& region : plan.value_or(Plan()).policy.regions) {
    if (!region.is_one_key()) continue;
    AddLoss({.keys = KeyBounds::OfPrefix(region.rule.prefix),
             .unlisted = region.floor,
             .until = region.floor},
            &progress.losses);
  }
  return progress;
}

}  // namespace strata::engine::keep
