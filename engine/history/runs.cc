#include "engine/history/runs.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <memory>
#include <optional>
#include <string>

namespace strata::engine::keep {
namespace {

// Runs of the write buffer are merged with each other once this many of them
// have similar sizes.
constexpr int64_t kMergedRuns = 6;
// The write buffer is merged into the base run when it reaches a third of that
// run's size. A key's versions compress well only within one block, so a larger
// buffer would save writes, but cost space.
constexpr int64_t kBasePerBuffer = 3;
// New versions are added to the newest run while its size is at most
// `rewrite_bytes` divided by this number. Small compactions thus do not each
// create a run.
constexpr int64_t kBasePerOpenRun = 16;
constexpr size_t kRunsMax = 48;
// A commit needs new pages before it frees the old ones. On a full disk, a trim
// frees a tenth of the table, so one commit of a merge must move far less.
constexpr int64_t kTablePerCommit = 32;
constexpr int64_t kMergedBytesMin = 128 << 10;

bool IsMerging(const Progress& progress) {
  return std::ranges::any_of(progress.runs, &Run::merging);
}

// Returns the index of the first run of the next merge, which takes all later
// runs too, or nothing if no merge is due. The index 0 means a merge into the
// base run.
std::optional<size_t> NextMerge(const Progress& progress, bool drains) {
  const std::vector<Run>& runs = progress.runs;
  // While versions are still being copied from the key table into a run, no
  // merge begins, because it could take that run.
  if (!progress.has_buffer() || progress.position.target > progress.saved)
    return std::nullopt;
  std::optional<size_t> first;
  int64_t newer = 0;
  for (size_t i = runs.size() - 1; i > 0; newer += runs[i--].bytes) {
    if (runs.size() - i >= kMergedRuns &&
        (newer >= (kMergedRuns - 2) * runs[i].bytes ||
         (!first && BufferIsFull(progress))))
      first = i;
  }
  if (drains || newer * kBasePerBuffer >= runs.front().bytes) first = 0;
  return first;
}

void BeginMerge(size_t first, Progress* progress) {
  std::vector<Run>& runs = progress->runs;
  for (Run& run : std::span(runs).subspan(first))
    run.merging = run.id != kBaseRun;
  progress->merging_into = first == 0 ? kBaseRun : ++progress->last_run;
  if (first > 0)
    runs.insert(runs.begin() + static_cast<ptrdiff_t>(first),
                {progress->merging_into});
}

// Takes the versions from the front of a run.
class MergeInput {
 public:
  MergeInput(const View& view, uint64_t run, Editor* editor)
      : row_(view.NewIterator(Table::kKept)),
        prefix_(RunPrefix(run)),
        editor_(editor) {
    row_->Seek(prefix_);
  }

  Status Load() {
    if (!row_->Valid() || !row_->key().starts_with(prefix_))
      return row_->status();
    RETURN_IF_ERROR(block_.Load(row_->key(), row_->value()));
    rest_ = block_.items();
    return Status::Ok();
  }
  bool done() const { return rest_.empty(); }
  const Version& front() const { return rest_.front(); }
  int64_t FreedByPop() const {
    return rest_.size() == 1 ? block_.usage().bytes : 0;
  }
  Status Pop() {
    rest_ = rest_.subspan(1);
    if (!done()) return Status::Ok();
    RETURN_IF_ERROR(KeepRest());
    row_->Next();
    return Load();
  }
  Status KeepRest() {
    return rest_.size() < block_.items().size()
               ? editor_->Replace(block_, rest_)
               : Status::Ok();
  }

 private:
  const std::unique_ptr<View::Iterator> row_;
  const std::string prefix_;
  Editor* const editor_;
  Block<Version> block_;
  std::span<const Version> rest_;
};

}  // namespace

uint64_t ChooseRun(int64_t rewrite_bytes, Progress* progress) {
  if (progress->runs.front().bytes <= rewrite_bytes) return kBaseRun;
  const Run& last = progress->runs.back();
  return !last.merging && last.bytes <= rewrite_bytes / kBasePerOpenRun
             ? last.id
             : ++progress->last_run;
}

bool MergeIsDue(const Progress& progress, bool drains) {
  return IsMerging(progress) || NextMerge(progress, drains).has_value();
}

bool BufferIsFull(const Progress& progress) {
  return progress.runs.size() > kRunsMax;
}

Status MergeSome(const View& view, bool drains, Editor* editor,
                 Progress* progress) {
  if (!IsMerging(*progress))
    BeginMerge(NextMerge(*progress, drains).value_or(0), progress);
  std::list<MergeInput> inputs;
  for (const Run& run : progress->runs) {
    if (!run.merging) continue;
    RETURN_IF_ERROR(inputs.emplace_back(view, run.id, editor).Load());
    if (inputs.back().done()) return InvalidRow({&kLayoutRow, 1});
  }
  int64_t bytes_left =
      std::max(progress->Total().bytes / kTablePerCommit, kMergedBytesMin);
  // After a repair, two runs may have the same version, so `last` skips a
  // repeat.
  for (ChangeId last; !inputs.empty() && !editor->full() && bytes_left > 0;) {
    const auto next =
        std::ranges::min_element(inputs, Precedes, &MergeInput::front);
    if (std::exchange(last, next->front().begin) != next->front().begin)
      RETURN_IF_ERROR(
          editor->AddVersion(progress->merging_into, next->front()));
    bytes_left -= next->FreedByPop();
    RETURN_IF_ERROR(next->Pop());
    if (next->done()) inputs.erase(next);
  }
  for (MergeInput& input : inputs) RETURN_IF_ERROR(input.KeepRest());
  return Status::Ok();
}

}  // namespace strata::engine::keep
