// The part of IndexKeeper that takes a run from Store::Ingest.
#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/store/index_keeper.h"

namespace strata::engine {
namespace {

// A larger delta is written before the writers have to wait.
constexpr uint64_t kMostJoinedChanges = 16 << 10;
// While runs come at least this often, they are merged only if there are this
// many layers. The load then does some steps of that for each run.
constexpr Duration kIngestPause = std::chrono::milliseconds(500);
constexpr size_t kManyIngestedLayers = 32;
constexpr int kStepsPerIngestedRun = 128;

}  // namespace

bool IndexKeeper::TakesRun() const {
  return UsesFiles() && !Paused() &&
         std::ranges::all_of(jobs_, [](const Job& job) {
           return job.purpose == Purpose::kOrdinary;
         });
}

bool IndexKeeper::AwaitsRuns() const {
  return Now() < runs_until_ && Look().frozen.size() < kManyIngestedLayers;
}

bool IndexKeeper::WriteFrozenLayers() {
  for (Snapshot index = Look(); CountUnwritten(index.frozen) > 0;
       index = Look()) {
    Status status;
    if (jobs_.empty() || CountUnwritten(jobs_.back().merge->inputs()) == 0) {
      status = Begin(index, CountUnwritten(index.frozen), /*paced=*/false);
    }
    if (status.ok()) status = Continue();
    if (status.ok()) continue;
    GiveUp(status);
    return false;
  }
  return true;
}

bool IndexKeeper::PrepareForRun() {
  for (int steps = 0; steps < kStepsPerIngestedRun &&
                      Look().frozen.size() >= kManyIngestedLayers && Advance();)
    ++steps;
  if (!TakesRun()) return false;
  MaybeFreeze(kMostJoinedChanges);
  return WriteFrozenLayers();
}

std::optional<IndexKeeper::NewRun> IndexKeeper::BeginRun(
    std::string_view first_key) {
  if (!TakesRun() || !WriteFrozenLayers()) return std::nullopt;
  NewRun run = {.value_bytes = options_.value_bytes};
  {
    const WriterLock lock(&keyspace_->lock);
    KeyIndex& index = keyspace_->index;
    if (index.delta().summary().changes > 0) {
      index.Freeze(keyspace_->revision());
      run.joined = index.frozen().back();
    }
  }
  // A small run below a large one would soon cause a merge of both. So the run
  // takes in the delta, if that needs neither a merge nor a compaction.
  if (run.joined != nullptr) {
    MergeCursor later({&run.joined, 1}, /*reverse=*/false);
    if (!later.Seek(first_key).ok() || later.Valid() ||
        run.joined->summary().first <= keyspace_->compact_revision()) {
      run.joined = nullptr;
      if (!WriteFrozenLayers()) return std::nullopt;
    }
  }
  StatusOr<RunOutput> output =
      directory_.NewOutput(/*in_file=*/true, keyspace_->revision());
  if (!output.ok()) {
    GiveUp(output.status());
    return std::nullopt;
  }
  run.output = *std::move(output);
  run.output.shortcuts = options_.write_on_close;
  run.below = Look().frozen;
  return run;
}

void IndexKeeper::EndRun() {
  if (keyspace_->damage->NoteIndexDamage() || Paused()) return;
  runs_until_ = Now() + kIngestPause;
  NameFiles();
  FilesChanged();
  Wake();
}

}  // namespace strata::engine
