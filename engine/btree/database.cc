#include "engine/btree/database.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "base/posix/mapping_faults.h"
#include "engine/btree/checker.h"
#include "engine/btree/free_search.h"
#include "engine/btree/scrubber.h"
#include "engine/btree/shrinker.h"
#include "engine/btree/state.h"
#include "engine/btree/transaction.h"

namespace strata::engine::btree {
namespace {

// The size of a snapshot's chunks.
constexpr uint64_t kSnapshotPiece = 1 << 20;
// A shrink truncates the file only when that frees this much, because each
// truncation is synced.
constexpr uint64_t kWorthCutting = 4 << 20;
// The most to truncate at a time: a disk may stall syncs while it frees blocks.
constexpr uint64_t kLongestCut = 8 << 20;
// A shrink treats a state this many commits back as old: without it, the pages
// that it pins would be free by now.
constexpr uint64_t kOldCommits = 3;

uint64_t CountPages(const std::vector<DirtyRun>& dirty, uint32_t page_size) {
  uint64_t bytes = 0;
  for (const DirtyRun& run : dirty) bytes += run.bytes.size();
  return bytes / page_size;
}

// Sends the pages after the metas, with zeros for the free ones. `heads` marks
// the first page of each run in use. Verifies those, so that damage does not
// spread to the copy.
Status CopyUsedPages(const PageSource& source, const std::vector<bool>& heads,
                     const Backend::Sink& sink) {
  const uint64_t high_water = source.high_water().value();
  uint64_t used_end = 0;
  std::string piece;
  for (uint64_t id = 2; id < high_water; ++id) {
    if (heads[id]) {
      RETURN_IF_ERROR(source.Verify(PageId(id)));
      RETURN_IF_ERROR(CheckLinks(source, PageId(id)));
      used_end = id + source.header(PageId(id)).overflow + 1;
    }
    if (id >= used_end) {
      piece.append(source.page_size(), '\0');
    } else if (IsReadable(source.at(PageId(id)))) {
      piece.append(source.at(PageId(id)), source.page_size());
    } else {
      return source.Damaged(PageId(id), kUnreadable);
    }
    if (piece.size() < kSnapshotPiece && id + 1 < high_water) continue;
    RETURN_IF_ERROR(sink(piece));
    piece.clear();
  }
  return Status::Ok();
}

class Database : public FileBackend {
 public:
  Database(std::unique_ptr<PageFile> file, const BtreeOptions& options,
           const SearchOptions& search_options, Logger* logger)
      : file_(std::move(file)),
        options_(options),
        search_options_(search_options),
        logger_(logger),
        freelist_(options.freelist_type) {}

  ~Database() override {
    for (const auto& state : states_) {
      CHECK(!state->pinned()) << "a view outlives its backend";
    }
  }

  // Reads the file; called once, first.
  Status Load();

  StatusOr<std::shared_ptr<const View>> NewView() override;
  Status Write(const Batch& batch) override;
  Status WriteParts(const Parts& next) override;
  bool streams_parts() const override { return true; }
  Status WriteDraft(const Fill& fill) override;
  Status Sync() override { return failed_; }
  Status Check(const std::function<void(const std::string&)>& report) override;
  StatusOr<ScrubProgress> ScrubStep(
      uint64_t max_bytes,
      const std::function<void(const std::string&)>& report) override;
  Status WriteSnapshot(const View& view, const Sink& sink) override;
  BackendSizes Sizes() const override;
  StatusOr<ShrinkProgress> ShrinkStep(uint64_t max_bytes) override;
  StatusOr<ShrinkProgress> PurgeStep(uint64_t max_bytes) override;
  void EndShrink() override;
  std::vector<OldView> OldViews() const override;

 private:
  using Changes = std::function<Status(Transaction* tx)>;
  // A purge shrinks the file, waits until no view shows an erased row, and then
  // zeroes the free pages in ascending order. A page that is not free when its
  // turn comes was in use at the start, or has been written since.
  struct Purge {
    enum class Phase { kShrink, kAwaitViews, kWipe };

    TxId erased_by;
    Phase phase = Phase::kShrink;
    PageId next = {};
  };

  bool CanSearchLater(const FoundMeta& found) const;
  StatusOr<std::vector<PageRun>> LoadFreelist(const PageSource& source,
                                              const Meta& meta,
                                              const Mark& mark);
  // Continues the search for free pages, if there is one. Returns the number of
  // pages read.
  uint64_t SearchFreePages(uint64_t pages);
  bool searching() const { return search_ != nullptr && !search_->done(); }
  void SearchBeside(const Batch& batch, uint64_t* commit_pages);
  void AddFreePages(const std::vector<PageRun>& free, TxId opened);
  // The states before the current one that a view or a read mark pins.
  std::set<TxId> OldStates() const;
  Status ReleasePages();
  Status CheckWritable() const;
  // Commits one transaction with `changes`. A failure is recorded permanently.
  Status Commit(const Changes& changes, bool shrink);
  Status TryCommit(const Changes& changes, bool shrink, bool* decided);
  StatusOr<ShrinkProgress> ShrinkSome(uint64_t max_bytes);
  // Returns true after the last page.
  StatusOr<bool> WipeSome(uint64_t max_bytes);
  // Records a failed write that was not part of a commit.
  Status NoteWrite(Status status);
  Shrinker::File ShrinkFile() const;
  ShrinkProgress ProgressOfShrinking() const;
  // Truncates the pages that neither a meta nor a view uses.
  Status CutFile(uint64_t least_bytes);
  Mark MarkAfter(const Transaction& tx) const;
  Status Publish(const Meta& meta, const Mark& mark, ChecksumRule rule);
  void MakeNotes(uint64_t pages);
  PageSource Source(const Meta& meta, ChecksumRule rule) const;
  // For the writing thread, which is the only one that changes the list, and so
  // reads it without the mutex. The state is valid until the next is published.
  const State& Current() const NO_THREAD_SAFETY_ANALYSIS {
    return *states_.back();
  }

  // Used by the writing thread alone.
  const std::unique_ptr<PageFile> file_;
  const BtreeOptions options_;
  const SearchOptions search_options_;
  Logger* const logger_;
  // Set while the free pages of the opened state are unknown, which is
  // permanent if it is damaged. freelist_ then has only pages allocated since
  // the open.
  std::unique_ptr<FreeSearch> search_;
  Freelist freelist_;
  Draft::Lists lists_;
  PageBuffers buffers_;
  Scrubber scrubber_;
  std::shared_ptr<PageNotes> notes_;
  Status failed_;                       // the error that ended all writing
  std::unique_ptr<Shrinker> shrinker_;  // while shrinking
  uint64_t shrink_written_ = 0;         // pages, since it began
  bool cut_pending_ = false;            // the last cut was partial
  std::optional<Purge> purge_;
  // No later commit has erased a row of the key table, or a dictionary.
  TxId erased_by_;

  mutable Mutex mutex_;
  // The current state at the back, before it those that views pin.
  std::deque<std::unique_ptr<State>> states_ GUARDED_BY(mutex_);
  BackendSizes sizes_ GUARDED_BY(mutex_);
};

Status Database::Load() {
  ASSIGN_OR_RETURN(const FoundMeta found, file_->Load());
  const Meta& meta = found.meta;
  erased_by_ = TxId(meta.tx);
  const ChecksumRule rule =
      found.mark ? ChecksumRule::kEverywhere : ChecksumRule::kIfThere;
  notes_ = std::make_shared<PageNotes>(2 * meta.high_water,
                                       found.mark ? 0 : meta.high_water);
  if (CanSearchLater(found)) {
    search_ = std::make_unique<FreeSearch>(found);
    scrubber_.Start(PageId(meta.high_water), {});
    return Publish(meta, *found.mark, rule);
  }
  const Mark mark = found.mark.value_or(Mark());
  ASSIGN_OR_RETURN(std::vector<PageRun> free,
                   LoadFreelist(Source(meta, rule), meta, mark));
  scrubber_.Start(PageId(meta.high_water), free);
  if (meta.freelist == kNoFreelist) scrubber_.AllChecked();
  AddFreePages(free, TxId(meta.tx));
  const uint64_t unused = freelist_.free_count() + freelist_.pending_count();
  return Publish(meta,
                 {.used_pages = meta.high_water - unused,
                  .root_link = mark.root_link,
                  .freelist_link = mark.freelist_link},
                 rule);
}

// `free` is what the opened state does not use. A reader from before the open
// may have an older state, and any of these pages may belong to it.
void Database::AddFreePages(const std::vector<PageRun>& free, TxId opened) {
  const StatusOr<std::vector<uint64_t>> marks = file_->ReadMarks();
  if (marks.ok() && (marks->empty() || TxId(marks->front()) >= opened)) {
    CHECK(freelist_.Load(free));
    return;
  }
  for (const PageRun& run : free) freelist_.Free(opened, run);
}

// Whether the open can skip the walk, because first use detects the same
// damage. A stored list loads faster than a search, and a list that is to be
// stored must be known.
bool Database::CanSearchLater(const FoundMeta& found) const {
  return found.mark && found.mark->used_pages > 0 &&
         found.mark->used_pages <= found.meta.high_water &&
         found.meta.freelist == kNoFreelist && !options_.freelist_sync &&
         found.meta.high_water * found.meta.page_size >
             search_options_.walked_bytes;
}

uint64_t Database::SearchFreePages(uint64_t pages) {
  if (!searching()) return 0;
  const PageSource source =
      Source(search_->meta(), ChecksumRule::kEverywhere).CheckedAgain();
  const uint64_t read = search_->Step(source, pages);
  if (searching()) return read;
  const std::vector<PageRun> unreached = search_->Unreached();
  scrubber_.SetUnused(unreached);
  if (search_->faults().empty()) {
    AddFreePages(unreached, TxId(search_->meta().tx));
    search_.reset();
  } else {
    logger_->Error("the database is damaged; its free pages will not be reused",
                   {{"fault", search_->faults().front()}});
  }
  return read;
}

// Call before `batch` gets its pages. Adds them to those of its commit.
void Database::SearchBeside(const Batch& batch, uint64_t* commit_pages) {
  if (!searching()) return;
  const State& current = Current();
  uint64_t bytes = 0;
  for (const Batch::Change& change : batch.changes()) {
    bytes += change.key.size() + change.value.size();
  }
  const uint64_t pages = bytes / current.meta().page_size;
  *commit_pages += pages;
  const uint64_t grown = current.mark().grown_pages + *commit_pages;
  const bool too_much = static_cast<double>(grown) >
                        static_cast<double>(current.meta().high_water) *
                            search_options_.growth_max;
  // At this pace the search ends before the file has grown too much, so no
  // single commit has to wait for all of it.
  const auto paced = static_cast<uint64_t>(static_cast<double>(pages) /
                                           search_options_.growth_max);
  SearchFreePages(too_much ? UINT64_MAX
                           : std::max(paced, search_options_.pages_per_commit));
}

// Twice the capacity that is needed, so that it rarely has to grow.
void Database::MakeNotes(uint64_t pages) {
  if (notes_->pages() < pages) {
    notes_ = std::make_shared<PageNotes>(2 * pages, *notes_);
  }
}

PageSource Database::Source(const Meta& meta, ChecksumRule rule) const {
  return file_->Source(meta).WithChecksums(rule, notes_.get());
}

// A stored list with a checksum was written by Strata, and is trusted. One
// without is checked against the branches. Without a list all trees are walked.
StatusOr<std::vector<PageRun>> Database::LoadFreelist(const PageSource& source,
                                                      const Meta& meta,
                                                      const Mark& mark) {
  const bool stored = meta.freelist != kNoFreelist;
  Status first;
  Checker checker(source, meta,
                  stored ? CheckDepth::kBranches : CheckDepth::kAll,
                  [&](const Status& fault) {
                    first = fault;
                    return false;
                  });
  std::vector<PageRun> free;
  if (stored) {
    ASSIGN_OR_RETURN(free, Freelist::Decode(source, PageId(meta.freelist)));
    RETURN_IF_ERROR(
        CheckLink(source, {PageId(meta.freelist), mark.freelist_link}));
    if (source.checksum_rule() == ChecksumRule::kEverywhere) return free;
  }
  checker.Walk(mark);
  if (stored) {
    checker.ExpectUnreached(free);
  } else {
    free = checker.Unreached();
  }
  if (!first.ok()) return first;
  return free;
}

StatusOr<std::shared_ptr<const View>> Database::NewView() {
  State* state = nullptr;
  {
    const MutexLock lock(&mutex_);
    state = states_.back().get();
    state->Pin();
  }
  return std::make_shared<const StateView>(state);
}

Status Database::Write(const Batch& batch) {
  if (batch.empty()) return failed_.ok() ? CheckWritable() : failed_;
  return WriteDraft([&batch](Draft* draft) { return draft->Add(batch); });
}

Status Database::WriteParts(const Parts& next) {
  return WriteDraft([&next](Draft* draft) -> Status {
    Batch part;
    for (bool more = true; more; part.Clear()) {
      ASSIGN_OR_RETURN(more, next(&part));
      RETURN_IF_ERROR(draft->Add(part));
    }
    return Status::Ok();
  });
}

Status Database::WriteDraft(const Fill& fill) {
  RETURN_IF_ERROR(failed_);
  RETURN_IF_ERROR(CheckWritable());
  const uint64_t file_pages = file_->file_bytes() / Current().meta().page_size;
  uint64_t pages = 0;
  const auto search = [&](const Batch& batch) { SearchBeside(batch, &pages); };
  std::optional<Draft> draft;
  bool refused = false;
  const auto changes = [&](Transaction* tx) {
    draft.emplace(Draft::Context{.tx = tx,
                                 .file = file_.get(),
                                 .lists = &lists_,
                                 .rule = Current().source().checksum_rule(),
                                 .notes = notes_.get(),
                                 .before_batch = search});
    Status filled = fill(&*draft);
    refused = !filled.ok() && !draft->failed();
    return filled;
  };
  Status status = Commit(changes, /*shrink=*/false);
  if (refused) failed_ = Status::Ok();
  if (!draft) return status;
  if (status.ok() && draft->erases()) erased_by_ = Current().id();
  // The log may need the space that the pages have taken.
  if (!status.ok() && failed_.ok() && draft->has_written()) {
    NoteWrite(AsWriteError(file_->Cut(file_pages))).IgnoreError();
  }
  return status;
}

Status Database::CheckWritable() const {
  if (!options_.read_only) return Status::Ok();
  return FailedPreconditionError(Format("{}: opened read-only", file_->path()));
}

Status Database::Commit(const Changes& changes, bool shrink) {
  bool decided = true;
  Status status = TryCommit(changes, shrink, &decided);
  if (const Status locked = file_->TakeLockFailure(); !locked.ok()) {
    logger_->Warn("cannot keep the whole database in memory",
                  {{"error", locked}});
  }
  if (!status.ok() && (!decided || status.code() != Code::kResourceExhausted)) {
    failed_ = status;
  }
  return status;
}

// Pages stay as they are while a view or a read mark pins them; and those of
// the state before the current one too, so that both metas always name whole
// trees; and those of the opened state while it is searched.
Status Database::ReleasePages() {
  const StatusOr<std::vector<uint64_t>> marks = file_->ReadMarks();
  if (!marks.ok()) {
    logger_->Warn("cannot find the database's readers; reusing no pages",
                  {{"error", marks.status()}});
    return Status::Ok();
  }
  std::vector<TxId> visible(marks->begin(), marks->end());
  {
    const MutexLock lock(&mutex_);
    const State* const current = states_.back().get();
    std::erase_if(states_, [current](const auto& state) {
      return state.get() != current && !state->pinned();
    });
    for (const auto& state : states_) {
      if (state.get() == current) visible.push_back(current->id() - 1);
      visible.push_back(state->id());
    }
  }
  if (search_ != nullptr) visible.push_back(TxId(search_->meta().tx));
  std::sort(visible.begin(), visible.end());
  if (freelist_.Release(visible)) return Status::Ok();
  return DataLossError(Format("{}: a page was freed twice", file_->path()));
}

Status Database::TryCommit(const Changes& changes, bool shrink, bool* decided) {
  RETURN_IF_ERROR(ReleasePages());
  const State& current = Current();
  // A page that was corrupted after it was verified must not be copied under a
  // new checksum.
  RETURN_IF_ERROR(current.CheckRoot());
  Transaction tx(current.verifying_source(), current.meta(), &freelist_,
                 &buffers_,
                 {.fill = shrink ? 1.0 : options_.fill_fraction,
                  .freelist_sync = options_.freelist_sync,
                  .shrink = shrink});
  // Every page that a commit writes has a checksum.
  const bool all_checksums =
      current.source().checksum_rule() == ChecksumRule::kEverywhere ||
      scrubber_.AllHaveChecksums(*notes_);
  const ChecksumRule rule =
      all_checksums ? ChecksumRule::kEverywhere : ChecksumRule::kIfThere;
  auto run = [&]() -> Status {
    RETURN_IF_ERROR(changes(&tx));
    ASSIGN_OR_RETURN(bool changed, tx.Finish());
    if (!changed) return Status::Ok();
    const Mark mark = MarkAfter(tx);
    RETURN_IF_ERROR(AsWriteError(file_->Commit(
        tx.meta(), all_checksums ? std::optional(mark) : std::nullopt,
        tx.dirty(), decided)));
    *decided = false;
    MakeNotes(tx.meta().high_water);
    scrubber_.Commit(tx, notes_.get());
    if (shrink) shrink_written_ += CountPages(tx.dirty(), tx.meta().page_size);
    return Publish(tx.meta(), mark, rule);
  };
  // Also if the caller's code throws.
  const auto undo = [&tx](Freelist* list) { list->Rollback(tx.id()); };
  std::unique_ptr<Freelist, decltype(undo)> unfinished(&freelist_, undo);
  RETURN_IF_ERROR(run());
  unfinished.release()->Commit();
  return Status::Ok();
}

// Growth that free pages would have avoided counts until those pages are used
// or truncated.
Mark Database::MarkAfter(const Transaction& tx) const {
  const State& current = Current();
  Mark mark = {.used_pages = tx.UsedPages(current.mark().used_pages),
               .grown_pages = current.mark().grown_pages,
               .root_link = tx.root_link(),
               .freelist_link = tx.freelist_link()};
  if (search_ != nullptr) {
    mark.grown_pages += tx.meta().high_water - current.meta().high_water;
  }
  mark.grown_pages =
      std::min(mark.grown_pages, tx.meta().high_water - mark.used_pages);
  return mark;
}

// Makes `meta`, which is in the file, the state of new views.
Status Database::Publish(const Meta& meta, const Mark& mark,
                         ChecksumRule rule) {
  ASSIGN_OR_RETURN(auto state, State::Make(Source(meta, rule), meta, mark,
                                           file_->mapping(), notes_));
  const MutexLock lock(&mutex_);
  sizes_.file_bytes = meta.high_water * meta.page_size;
  sizes_.in_use_bytes =
      (mark.used_pages + freelist_.pending_count()) * meta.page_size;
  sizes_.pending_bytes = freelist_.pending_count() * meta.page_size;
  sizes_.page_bytes = meta.page_size;
  states_.push_back(std::move(state));
  return Status::Ok();
}

// --- shrinking ---

StatusOr<ShrinkProgress> Database::ShrinkStep(uint64_t max_bytes) {
  ASSIGN_OR_RETURN(ShrinkProgress progress, ShrinkSome(max_bytes));
  if (progress.done) EndShrink();
  return progress;
}

StatusOr<ShrinkProgress> Database::PurgeStep(uint64_t max_bytes) {
  RETURN_IF_ERROR(failed_);
  if (!purge_) {
    // A whole shrink makes enough commits to replace both metas.
    shrinker_.reset();
    purge_ = Purge{.erased_by = erased_by_};
  }
  if (purge_->phase == Purge::Phase::kShrink) {
    ASSIGN_OR_RETURN(ShrinkProgress shrunk, ShrinkSome(max_bytes));
    if (!shrunk.done) return shrunk;
    purge_->phase = Purge::Phase::kAwaitViews;
  }
  ShrinkProgress progress = ProgressOfShrinking();
  if (purge_->phase == Purge::Phase::kAwaitViews) {
    failed_ = ReleasePages();
    RETURN_IF_ERROR(failed_);
    if (freelist_.HasPendingUpTo(purge_->erased_by)) {
      const std::vector<OldView> views = OldViews();
      progress.blocker = views.empty() ? OldView() : views.front();
      return progress;
    }
    purge_->phase = Purge::Phase::kWipe;
  }
  ASSIGN_OR_RETURN(progress.done, WipeSome(max_bytes));
  if (progress.done) EndShrink();
  return progress;
}

StatusOr<bool> Database::WipeSome(uint64_t max_bytes) {
  const Meta& meta = Current().meta();
  std::vector<PageRun> free = freelist_.free_runs();
  const uint64_t file_pages = file_->file_bytes() / meta.page_size;
  free.push_back({PageId(meta.high_water), file_pages - meta.high_water});
  const uint64_t pages = max_bytes / meta.page_size + 1;
  const std::vector<PageRun> runs = RunsFrom(free, purge_->next, pages);
  if (runs.empty()) return true;
  RETURN_IF_ERROR(NoteWrite(AsWriteError(file_->Wipe(runs))));
  purge_->next = runs.back().end();
  return purge_->next == PageId(file_pages);
}

StatusOr<ShrinkProgress> Database::ShrinkSome(uint64_t max_bytes) {
  RETURN_IF_ERROR(failed_);
  RETURN_IF_ERROR(CheckWritable());
  if (search_ != nullptr) {
    SearchFreePages(max_bytes / Current().meta().page_size + 1);
    if (searching()) return ProgressOfShrinking();
    if (search_ != nullptr) return search_->faults().front();
  }
  if (cut_pending_) {
    RETURN_IF_ERROR(CutFile(/*least_bytes=*/1));
    return ProgressOfShrinking();
  }
  if (shrinker_ == nullptr) {
    shrinker_ = std::make_unique<Shrinker>();
    freelist_.PreferLow(true);
  }
  const State& current = Current();
  const uint32_t page_size = current.meta().page_size;
  ASSIGN_OR_RETURN(const Shrinker::Step step,
                   shrinker_->Next(current.verifying_source(),
                                   PageId(current.meta().root.root),
                                   ShrinkFile(), max_bytes / page_size));
  if (step.commit) {
    auto touch = [&step](Transaction* tx) -> Status {
      for (const auto& [bucket, keys] : step.touches.keys) {
        RETURN_IF_ERROR(tx->Touch(bucket, keys));
      }
      return Status::Ok();
    };
    RETURN_IF_ERROR(Commit(touch, /*shrink=*/true));
  }
  RETURN_IF_ERROR(CutFile(step.touches.pages > 0 ? kWorthCutting : 1));
  ShrinkProgress progress = ProgressOfShrinking();
  progress.done = step.done;
  if (step.blocked) {
    const std::vector<OldView> views = OldViews();
    if (!views.empty()) progress.blocker = views.front();
  }
  return progress;
}

ShrinkProgress Database::ProgressOfShrinking() const {
  const State& current = Current();
  const uint32_t page_size = current.meta().page_size;
  return {.file_bytes = file_->file_bytes(),
          .live_bytes = current.mark().used_pages * page_size,
          .written_bytes = shrink_written_ * page_size};
}

void Database::EndShrink() {
  shrink_written_ = 0;
  shrinker_.reset();
  purge_.reset();
  freelist_.PreferLow(false);
}

Shrinker::File Database::ShrinkFile() const {
  const Meta& meta = Current().meta();
  const std::set<TxId> old = OldStates();
  return {.high_water = meta.high_water,
          .live = Current().mark().used_pages,
          .pages = file_->file_bytes() / meta.page_size,
          .tx = meta.tx,
          .view_is_old_after =
              old.empty() ? UINT64_MAX : old.begin()->value() + kOldCommits};
}

std::set<TxId> Database::OldStates() const {
  std::set<TxId> old;
  if (const auto marks = file_->ReadMarks(); marks.ok()) {
    for (const uint64_t mark : *marks) old.insert(TxId(mark));
  }
  const MutexLock lock(&mutex_);
  for (const auto& state : states_) {
    if (state->pinned()) old.insert(state->id());
  }
  old.erase(old.lower_bound(states_.back()->id()), old.end());
  return old;
}

Status Database::CutFile(uint64_t least_bytes) {
  uint64_t pages = file_->meta_pages();
  uint64_t bytes = 0;
  {
    const MutexLock lock(&mutex_);
    for (const auto& state : states_) {
      if (state == states_.back() || state->pinned()) {
        pages = std::max(pages, state->meta().high_water);
      }
    }
    bytes = pages * states_.back()->meta().page_size;
  }
  cut_pending_ = bytes + kLongestCut < file_->file_bytes();
  if (bytes + least_bytes > file_->file_bytes()) return Status::Ok();
  if (cut_pending_) {
    pages = (file_->file_bytes() - kLongestCut) / Current().meta().page_size;
  }
  return NoteWrite(AsWriteError(file_->Cut(pages)));
}

Status Database::NoteWrite(Status status) {
  if (!status.ok() && status.code() != Code::kResourceExhausted) {
    failed_ = status;
  }
  return status;
}

std::vector<OldView> Database::OldViews() const {
  std::vector<OldView> views;
  for (const TxId state : OldStates()) {
    views.push_back({.id = state.value(),
                     .pinned_bytes = freelist_.WaitingFor(state) *
                                     Current().meta().page_size});
  }
  return views;
}

Status Database::Check(const std::function<void(const std::string&)>& report) {
  SearchFreePages(UINT64_MAX);
  const State& current = Current();
  bool faultless = true;
  const PageSource source = current.verifying_source();
  Checker checker(source, current.meta(), CheckDepth::kStrict,
                  [&](const Status& fault) {
                    faultless = false;
                    report(fault.message());
                    return true;
                  });
  if (Status metas = file_->CheckMetas(); !metas.ok()) {
    report(metas.message());
  }
  checker.Walk(current.mark());
  if (faultless) scrubber_.AllChecked();
  // Otherwise each page below a damaged one would be reported separately.
  const auto compare = [&](const std::vector<PageRun>& free) {
    if (faultless && search_ == nullptr) {
      checker.CompareFreelist(free);
    } else {
      checker.ExpectUnreached(free);
    }
  };
  std::vector<PageRun> free;
  if (!freelist_.All(&free))
    report(Format("{}: a page is listed as free twice", file_->path()));
  compare(free);
  if (current.meta().freelist != kNoFreelist) {
    auto stored = Freelist::Decode(source, PageId(current.meta().freelist));
    if (!stored.ok()) {
      report(stored.status().message());
    } else {
      compare(*stored);
    }
  }
  if (!faultless) return Status::Ok();
  // In the opened state.
  if (search_ != nullptr) search_->ReportFaults(report);
  return Status::Ok();
}

// Only pages that are known to be in use can be scrubbed.
StatusOr<ScrubProgress> Database::ScrubStep(
    uint64_t max_bytes, const std::function<void(const std::string&)>& report) {
  const uint32_t page_size = Current().meta().page_size;
  const uint64_t searched =
      SearchFreePages(max_bytes / page_size + 1) * page_size;
  if (search_ != nullptr) search_->ReportFaults(report);
  if (searching() || searched >= max_bytes) {
    return ScrubProgress{.checked_bytes = searched};
  }
  if (scrubber_.at_start()) {
    Status metas = file_->CheckMetas();
    if (!metas.ok()) report(metas.message());
  }
  ScrubProgress progress = scrubber_.Step(Current().verifying_source(),
                                          max_bytes - searched, report);
  progress.checked_bytes += searched;
  return progress;
}

Status Database::WriteSnapshot(const View& view, const Sink& sink) {
  const State& state = dynamic_cast<const StateView&>(view).state();
  const Meta& meta = state.meta();
  Meta older = meta;
  --older.tx;
  const PageSource source = state.verifying_source();
  Status fault;
  Checker checker(source, meta, CheckDepth::kBranches, [&](const Status& s) {
    fault = s;
    return false;
  });
  checker.Walk(state.mark());
  RETURN_IF_ERROR(fault);
  std::optional<Mark> mark;
  if (source.checksum_rule() == ChecksumRule::kEverywhere) mark = state.mark();
  for (int slot = 0; slot < 2; ++slot) {
    const bool newest = static_cast<int>(meta.tx % 2) == slot;
    RETURN_IF_ERROR(sink(EncodeMeta(newest ? meta : older, slot, mark)));
  }
  return CopyUsedPages(source, checker.heads(), sink);
}

BackendSizes Database::Sizes() const {
  const MutexLock lock(&mutex_);
  return sizes_;
}

}  // namespace

StatusOr<std::unique_ptr<Backend>> OpenDatabase(Env* env,
                                                const std::string& path,
                                                const BtreeOptions& options,
                                                Logger* logger,
                                                const SearchOptions& search) {
  if (!options.read_only && !env->Exists(path)) {
    RETURN_IF_ERROR(PageFile::Create(env, path, options));
    logger->Info("created a new database", {{"path", path}});
  }
  ASSIGN_OR_RETURN(auto file, PageFile::Open(env, path, options));
  auto backend =
      std::make_unique<Database>(std::move(file), options, search, logger);
  RETURN_IF_ERROR(backend->Load());
  return backend;
}

}  // namespace strata::engine::btree
