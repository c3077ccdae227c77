// Invariants of the tree and of the freelists under any operations: rapidcheck
// generates the operations, and shrinks them when it finds a fault.
// RC_PARAMS="max_success=10000 seed=7" runs it longer, or repeats a run.

#include <gtest/gtest.h>

// RapidCheck uses std::aligned_storage, which C++23 deprecates. Clang warns of
// that even in a system header.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include <rapidcheck/gtest.h>
#pragma GCC diagnostic pop

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/free_runs.h"

namespace strata::engine::btree {
namespace {

// --- The tree: a database behaves as a map. ---

// Which key, and how long a value; 0 erases it.
using KeyChange = std::pair<uint8_t, uint16_t>;
using Rows = std::map<std::string, std::string>;

constexpr uint16_t kValueBytesMax = 2500;

std::string KeyOf(uint8_t number) {
  // Some are long, so that branches overflow.
  return "k" + std::to_string(100 + number) +
         std::string(number % 5 == 0 ? number * 3 : 0, 'k');
}

// The free pages are stored, or else found by the open, or searched for.
StatusOr<std::unique_ptr<Backend>> Open(Env* env, bool synced, bool searched) {
  BtreeOptions options;
  options.page_size = 1024;
  options.freelist_sync = synced;
  options.initial_mmap_bytes = 0;
  SearchOptions search;
  if (searched) {
    search = {.walked_bytes = 0, .pages_per_commit = 1, .growth_max = 10};
  }
  return OpenDatabase(env, "db", options, Logger::Null(), search);
}

Rows ReadAll(const View& view) {
  Rows rows;
  auto it = view.NewIterator(Table::kKey);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    rows.emplace(it->key(), it->value());
  }
  CHECK_OK(it->status());
  return rows;
}

Rows ReadAll(Backend* backend) {
  auto view = backend->NewView();
  CHECK_OK(view);
  return ReadAll(**view);
}

void ExpectSound(Backend* backend) {
  const auto fail = [](const std::string& fault) { RC_FAIL(fault); };
  RC_ASSERT(backend->Check(fail).ok());
  auto scrubbed = backend->ScrubStep(UINT64_MAX, fail);
  RC_ASSERT(scrubbed.ok() && scrubbed->finished);
}

void Apply(const std::vector<KeyChange>& changes, Batch* batch, Rows* model) {
  for (const auto& [number, size] : changes) {
    const std::string key = KeyOf(number);
    if (size % kValueBytesMax == 0 || size % 3 == 0) {
      batch->Erase(Table::kKey, key);
      model->erase(key);
    } else {
      const std::string value(size % kValueBytesMax, 'v');
      batch->Put(Table::kKey, key, value);
      (*model)[key] = value;
    }
  }
}

RC_GTEST_PROP(TreeProperty, BatchesMakeWhatTheyWouldMakeOfAMap,
              (const std::vector<std::vector<KeyChange>>& batches,
               bool synced)) {
  FakeEnv env;
  auto backend = Open(&env, synced, /*searched=*/false);
  CHECK_OK(backend);
  Rows model;
  for (const auto& changes : batches) {
    Batch batch;
    Apply(changes, &batch, &model);
    RC_ASSERT((*backend)->Write(batch).ok());
    RC_ASSERT(ReadAll(backend->get()) == model);
    ExpectSound(backend->get());
  }
  backend->reset();
  backend = Open(&env, synced, /*searched=*/false);
  CHECK_OK(backend);
  RC_ASSERT(ReadAll(backend->get()) == model);
}

// The file is opened again and again, often before its free pages are known. A
// view that is held shows what it showed.
RC_GTEST_PROP(TreeProperty, SoItIsWhileFreePagesAreSearchedFor,
              (const std::vector<std::vector<KeyChange>>& batches,
               const std::vector<uint8_t>& steps)) {
  FakeEnv env;
  auto backend = Open(&env, /*synced=*/false, /*searched=*/true);
  CHECK_OK(backend);
  std::shared_ptr<const View> view;
  Rows model;
  Rows seen;
  for (size_t i = 0; i < batches.size(); ++i) {
    const uint8_t step = i < steps.size() ? steps[i] : 0;
    if (step % 4 == 1) {
      view.reset();
      backend->reset();
      backend = Open(&env, /*synced=*/false, /*searched=*/true);
      CHECK_OK(backend);
    }
    if (step % 4 <= 1) {
      view = *(*backend)->NewView();
      seen = model;
    }
    Batch batch;
    Apply(batches[i], &batch, &model);
    RC_ASSERT((*backend)->Write(batch).ok());
    if (step % 4 == 2) {
      CHECK_OK((*backend)->ScrubStep(
          step * 100, [](const std::string& fault) { RC_FAIL(fault); }));
    }
    if (step % 4 == 3) ExpectSound(backend->get());
    if (view != nullptr) RC_ASSERT(ReadAll(*view) == seen);
  }
  RC_ASSERT(ReadAll(backend->get()) == model);
  ExpectSound(backend->get());
}

// --- Free pages: both forms behave as a set of numbers. ---

using Ids = std::set<uint64_t>;

// The first of the lowest `count` neighbours; 0 if there is no such run.
uint64_t Lowest(const Ids& ids, uint64_t count) {
  uint64_t length = 0;
  uint64_t last = 0;
  for (uint64_t id : ids) {
    length = length > 0 && id == last + 1 ? length + 1 : 1;
    last = id;
    if (length == count) return id + 1 - count;
  }
  return 0;
}

Ids IdsOf(const std::vector<PageRun>& runs) {
  Ids ids;
  for (const PageRun& run : runs) {
    for (uint64_t i = 0; i < run.count; ++i) {
      ids.insert(run.first.value() + i);
    }
  }
  return ids;
}

// Takes, and moves what it took from `free` to `held`.
void Take(FreeRuns* runs, uint64_t count, bool lowest, Ids* free,
          std::vector<PageRun>* held) {
  const uint64_t expected = Lowest(*free, count);
  const auto got = lowest ? runs->TakeLowest(count) : runs->Take(count);
  RC_ASSERT(got.has_value() == (expected != 0));
  if (!got) return;
  if (lowest) RC_ASSERT(got->value() == expected);
  for (uint64_t i = 0; i < count; ++i) {
    RC_ASSERT(free->erase(got->value() + i) == 1u);
  }
  held->push_back({*got, count});
}

RC_GTEST_PROP(FreeRunsProperty, GiveAndTakeWhatASetWould,
              (const std::vector<std::pair<uint8_t, uint8_t>>& steps,
               bool array)) {
  auto runs = FreeRuns::New(array ? FreelistType::kArray : FreelistType::kMap);
  std::vector<PageRun> held = {{PageId(2), 40}, {PageId(50), 30}};
  Ids free;
  for (const auto& [what, number] : steps) {
    if (what % 2 == 0 && !held.empty()) {
      const size_t at = number % held.size();
      RC_ASSERT(runs->Give({held[at]}));
      free.merge(IdsOf({held[at]}));
      held.erase(held.begin() + at);
    } else {
      Take(runs.get(), 1 + number % 9, what % 4 == 1, &free, &held);
    }
    RC_ASSERT(runs->count() == free.size());
    RC_ASSERT(IdsOf(runs->runs()) == free);
  }
}

}  // namespace
}  // namespace strata::engine::btree
