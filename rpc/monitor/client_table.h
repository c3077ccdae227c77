#ifndef STRATA_RPC_MONITOR_CLIENT_TABLE_H_
#define STRATA_RPC_MONITOR_CLIENT_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "rpc/api/admission.h"

namespace strata::rpc {

// Counts the recent calls of the busiest clients, in bounded memory. A client
// is a host, a certificate name and a user. Thread-safe.
class ClientTable {
 public:
  static constexpr size_t kShards = 16;
  static constexpr size_t kSlotsPerShard = 16;
  static constexpr size_t kPeriods = 12;  // kept, the current one included

  struct Counts {
    uint64_t reads = 0;    // unary calls that bypass the log
    uint64_t writes = 0;   // unary calls that may go through it
    uint64_t streams = 0;  // opened

    uint64_t total() const { return reads + writes + streams; }
    void Add(const Counts& other);
  };
  struct Client {
    std::string host = {};
    std::string certificate_name = {};
    std::string user = {};
    Counts counts = {};
  };
  struct Summary {
    std::vector<Client> clients = {};  // the busiest first
    Counts others = {};                // of all clients that are not listed
  };

  // `user_of` returns the user of a token, or "". It is called at most once per
  // period for each client in the table.
  explicit ClientTable(std::function<std::string(std::string_view)> user_of)
      : user_of_(std::move(user_of)) {}

  // Allocates only for a client that is new to the table.
  void Add(const CallMetadata& call);
  // Forgets the oldest period. A full shard drops its less busy half, to make
  // space for new clients.
  void NextPeriod();
  Summary Read(size_t max_clients) const;

 private:
  using Window = std::array<Counts, kPeriods>;
  struct Slot {
    Client client = {};  // its counts are in `window`
    bool looked_up = false;
    Window window = {};
  };
  struct Shard {
    mutable Mutex mutex;
    // Apart from the slots, so that a search reads two cache lines.
    std::array<size_t, kSlotsPerShard> hashes GUARDED_BY(mutex) = {};
    std::vector<Slot> slots GUARDED_BY(mutex);
    Window others GUARDED_BY(mutex) = {};
    size_t period GUARDED_BY(mutex) = 0;  // index into the windows
  };

  static Counts Sum(const Window& window);
  static void Evict(Shard* shard, size_t at) REQUIRES(shard->mutex);

  const std::function<std::string(std::string_view)> user_of_;
  std::array<Shard, kShards> shards_;
};

}  // namespace strata::rpc

#endif  // STRATA_RPC_MONITOR_CLIENT_TABLE_H_
