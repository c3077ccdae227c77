#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/testing/sim_loop.h"
#include "engine/backends/btree_backend.h"
#include "engine/store/open_store.h"
#include "engine/store/store.h"

namespace strata::testing {

// A store on a disk that may fail it at any time, with its background work on a
// virtual clock.
class DiskBed {
 public:
  // The bed sets options.flusher itself.
  DiskBed(Env* env, engine::StoreOptions options,
          Logger* logger = Logger::Null(), const engine::WorkOptions& work = {})
      : flusher_(world_.NewLoop("flusher")) {
    auto backend = OpenDatabase(env);
    if (!backend.ok()) return;
    options.flusher = flusher_.get();
    options.on_fatal = [](const Status&) {};
    auto store = engine::OpenStore(std::move(*backend), options, work, logger);
    if (!store.ok()) return;
    store_ = std::move(*store);
    index_ = store_->flushed().value();
  }
  ~DiskBed() {
    flusher_->Halt();
    store_.reset();
  }

  // Opens the store's backend, so a test can inspect it while no bed is open.
  static StatusOr<std::unique_ptr<engine::Backend>> OpenDatabase(Env* env) {
    BtreeOptions btree;
    btree.page_size = 1024;
    btree.initial_mmap_bytes = 1 << 20;
    return engine::OpenBtreeBackend(env, "db", btree, Logger::Null());
  }

  bool open() const { return store_ != nullptr; }
  engine::Store* store() { return store_.get(); }
  void EndEntry() { store_->EndEntry(LogIndex(++index_), Term(1)); }
  void Work(Duration duration) { world_.RunFor(duration); }

 private:
  SimWorld world_;
  const std::unique_ptr<SimLoop> flusher_;
  std::unique_ptr<engine::Store> store_;
  uint64_t index_ = 0;
};

}  // namespace strata::testing
