#pragma once

#include <memory>
#include <string>

#include "base/loop.h"
#include "cmd/utl/common/context.h"
#include "engine/store/store.h"
#include "strata/level.h"

namespace strata::utl {

// A store on a db file that no server has open. Used by one thread.
class OfflineStore {
 public:
  enum class Use {
    kRead,   // the store's writes are discarded
    kWrite,  // the store's writes go to the file
  };

  // Takes the file's lock. A damaged file is refused. `level` is "3.4" and so
  // on, or empty to infer the level from the file.
  static StatusOr<std::unique_ptr<OfflineStore>> Open(const Context& context,
                                                      const std::string& path,
                                                      const std::string& level,
                                                      Use use);
  ~OfflineStore();

  engine::Store* store() { return store_.get(); }

  // Compacts as a server would, and returns when the space is free.
  Status Compact(Revision revision);

 private:
  struct Outcome;
  OfflineStore();

  const std::unique_ptr<Outcome> outcome_;
  Term term_;  // of the applied index
  std::unique_ptr<Loop> flusher_;
  std::unique_ptr<engine::Store> store_;
  bool closed_ = false;
};

}  // namespace strata::utl
