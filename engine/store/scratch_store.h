#pragma once

#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "engine/store/open_store.h"

namespace strata::engine {

// A store without a log, with which a tool writes a new database in bounded
// memory. Used by one thread.
class ScratchStore {
 public:
  ~ScratchStore();

  // The database is left naming files in `index_directory`.
  Status Open(std::unique_ptr<Backend> backend, Env* env,
              const std::string& index_directory,
              Level level = StoreOptions().level, const WorkOptions& work = {});
  Status Close();

  // REQUIRES: it is open
  Store* get() const { return store_.get(); }
  Store* operator->() const { return get(); }
  Loop* loop() const { return loop_.get(); }

  // Ends an entry that is in no log, and then calls FlushIfFull.
  Status EndEntry();
  Status FlushIfFull();
  Status AwaitCompactions();

 private:
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("scratch");
  std::unique_ptr<Store> store_;
  Env* env_ = nullptr;
  std::string directory_;
};

}  // namespace strata::engine
