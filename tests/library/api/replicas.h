#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "strata/db.h"

namespace strata::api_test {

// The three members of a cluster, or two instances on one PostgreSQL log, in
// this process. All tests share them, and each borrows one.
// REQUIRES: TestedKind() is kMember or kPlugin.
class Replicas {
 public:
  // They are closed after the last test.
  static Replicas* Get();

  // Lends a follower, or the second instance.
  std::unique_ptr<Db> Take();
  // If `db` is closed or null, the next Take opens it again.
  void Return(std::unique_ptr<Db> db);
  // The leader at the time of Take, or the first instance.
  Db* other() const { return dbs_[other_].get(); }

 private:
  Replicas();
  std::unique_ptr<Db> Open(size_t number) const;
  size_t lent() const { return (other_ + 1) % dbs_.size(); }

  std::vector<std::string> peer_urls_;  // empty for a plug-in
  std::vector<std::unique_ptr<Db>> dbs_;
  size_t other_ = 0;
};

}  // namespace strata::api_test
