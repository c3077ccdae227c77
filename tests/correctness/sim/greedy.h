#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/random.h"
#include "node/proto/rpc.pb.h"
#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/truth.h"

namespace strata::sim {

// Clients that ask the real KV service for more than a small memory budget
// holds: transactions of many ranges, deletes with previous key-values, and
// long ranges. Some leave before the response, and some are slow to read it.
// They use keys of their own, and check that
//
// - a write that was refused is never applied;
// - every response was charged before it was built, and has the right keys;
// - no range fails for its revision, and no small get for memory;
// - all memory is returned.
class GreedyClients {
 public:
  GreedyClients(Cluster* cluster, Truth* truth, uint64_t seed);
  ~GreedyClients();

  // Begins calls from now on, whenever `*stopped` is false.
  void Start(const bool* stopped);
  // The member is about to be killed.
  void GoesDown(Member* member);
  bool idle() const;
  // REQUIRES: idle(), and the truth has all revisions.
  void CheckEnd();

 private:
  struct Served;
  struct Call;

  void Schedule();
  void BeginOne(Member* member);
  void Fill(Call* call, uint64_t kind);
  void AddPut(Call* call);
  void Answered(const std::shared_ptr<Call>& call,
                const StatusOr<std::string>& answer);
  void Refused(const Call& call, const Status& status);
  void CheckResponse(const Call& call, const std::string& bytes);

  Cluster* const cluster_;
  Truth* const truth_;
  Random random_;
  const std::unique_ptr<SimLoop> loop_;  // of the clients, and of long reads
  const bool* stopped_ = nullptr;
  std::map<MemberId, std::shared_ptr<Served>> served_;
  uint64_t values_ = 0;
  std::set<std::string> refused_values_;  // their beginnings, which are unique
};

}  // namespace strata::sim
