#ifndef STRATA_BENCH_KV_STORE_H_
#define STRATA_BENCH_KV_STORE_H_

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace strata::bench {

// An embedded key-value store, used through its public API with default
// options. Any error ends the program. Used by one thread; the destructor
// closes the store.
class KvStore {
 public:
  struct Pair {
    std::string key;
    std::string value;
  };
  using Visit =
      std::function<void(std::string_view key, std::string_view value)>;

  virtual ~KvStore() = default;

  // One atomic write.
  virtual void Put(std::span<const Pair> pairs) = 0;
  // Returns a copy, which is valid until the next call.
  // REQUIRES: the key exists
  virtual std::string_view Get(std::string_view key) = 0;
  // Visits all keys in order.
  virtual void Scan(const Visit& visit) = 0;
};

inline constexpr char kStrataDb[] = "strata-db";

// In the order in which they are run by default.
std::vector<std::string> KvStoreNames();
// Creates the store if it is missing. With `sync`, each write is durable when
// it returns. REQUIRES: `name` is one of KvStoreNames()
std::unique_ptr<KvStore> OpenKvStore(const std::string& name,
                                     const std::string& directory, bool sync);

}  // namespace strata::bench

#endif  // STRATA_BENCH_KV_STORE_H_
