#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/testing/sim_loop.h"
#include "engine/backends/forwarding_backend.h"
#include "engine/backends/mem_backend.h"
#include "engine/background/memtable_flusher.h"

// A test bed for the classes of engine/background, in one thread on a virtual
// clock.
namespace strata::testing {

// An in-memory backend whose results and failures the test sets.
class ScriptedBackend : public engine::ForwardingBackend {
 public:
  ScriptedBackend() : ForwardingBackend(engine::NewMemBackend()) {}

  Status Write(const engine::Batch& batch) override {
    ++writes;
    largest = std::max(largest, batch.changes().size());
    return refusal.ok() ? backend_->Write(batch) : refusal;
  }
  Status Sync() override { return refusal; }
  StatusOr<engine::ScrubProgress> ScrubStep(
      uint64_t max_bytes,
      const std::function<void(const std::string&)>& report) override {
    for (const std::string& fault : faults) report(fault);
    scrubbed += max_bytes;
    const bool finished = scrubbed % file_bytes == 0;
    return engine::ScrubProgress{.checked_bytes = max_bytes,
                                 .finished = finished};
  }
  engine::BackendSizes Sizes() const override { return sizes; }
  StatusOr<ShrinkProgress> ShrinkStep(uint64_t) override {
    ++shrink_steps;
    return shrink;
  }
  std::vector<OldView> OldViews() const override { return old_views; }

  // Keys in the key table.
  size_t Rows() const {
    const auto view = backend_->NewView();
    CHECK_OK(view);
    const auto at = (*view)->NewIterator(engine::Table::kKey);
    size_t rows = 0;
    for (at->SeekToFirst(); at->Valid(); at->Next()) ++rows;
    return rows;
  }

  Status refusal;  // unless OK, every Write and Sync fails with it
  int writes = 0;
  size_t largest = 0;  // most changes in one write
  engine::BackendSizes sizes;
  ShrinkProgress shrink;
  int shrink_steps = 0;
  std::vector<OldView> old_views;
  std::vector<std::string> faults;  // reported by each scrub step
  uint64_t file_bytes = 1 << 20;    // bytes in one scrub pass
  uint64_t scrubbed = 0;
};

class WorkBed {
 public:
  explicit WorkBed(engine::StoreOptions options = {})
      : worker(loop.get()),
        flusher(
            &worker, &backend, &keyspace,
            [&] {
              options.on_fatal = [this](const Status& status) {
                fatal = status;
              };
              return options;
            }(),
            [this] {
              if (after_run != nullptr) after_run();
            },
            Logger::Null()) {
    auto view = backend.NewView();
    CHECK_OK(view);
    flusher.Open(std::move(*view), LogIndex(0));
  }
  ~WorkBed() { worker.Stop(); }

  // Applies the put as a log entry of its own.
  void Put(std::string_view key, std::string_view value) {
    engine::Memtable* const memtable = flusher.BeginEntry();
    const engine::ChangeId id{keyspace.revision() + 1, 0};
    engine::KeyState state;
    {
      const WriterLock lock(&keyspace.lock);
      state = *keyspace.index.Put(key, id);
    }
    const KeyValue kv{.key = key,
                      .create_revision = state.create_revision,
                      .mod_revision = id.main,
                      .version = state.version,
                      .value = value};
    engine::EncodeKeyValue(kv, memtable->Append(id, engine::KeyValueSize(kv),
                                                /*tombstone=*/false));
    keyspace.newest = id.main.value();
    flusher.EndEntry(LogIndex(++entries), Term(1));
  }

  SimWorld world;
  std::unique_ptr<SimLoop> loop = world.NewLoop("worker");
  ScriptedBackend backend;
  engine::Keyspace keyspace;
  std::function<void()> after_run;
  std::optional<Status> fatal;
  uint64_t entries = 0;
  engine::Worker worker;
  engine::MemtableFlusher flusher;
};

}  // namespace strata::testing
