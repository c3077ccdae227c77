#include "bench/kv_workloads.h"

#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <memory>
#include <numeric>
#include <span>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/random.h"
#include "bench/kv_store.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// Gets, and single puts: more would take longer and show nothing new.
constexpr uint64_t kMaxOperations = 500'000;
constexpr uint64_t kSyncedPuts = 2000;
constexpr int kCreates = 5;
constexpr uint64_t kMemorySamples = 16;
constexpr double kMilliseconds = 1e3;
constexpr double kMicroseconds = 1e6;

uint64_t SinglePuts(const KvSizes& sizes) {
  return std::min(sizes.num / 2, kMaxOperations);
}
uint64_t Gets(const KvSizes& sizes) {
  return sizes.reads != 0 ? sizes.reads : SinglePuts(sizes);
}
// Beyond a million keys, puts into an empty store would not reflect the size.
bool PutsIntoFullStore(const KvSizes& sizes) {
  return sizes.num / 2 > kMaxOperations;
}

// Times `work`. `scale` converts its seconds into the unit of the result.
template <typename Work>
KvResult Measure(std::string workload, std::string title, double scale,
                 const Work& work) {
  const auto began = std::chrono::steady_clock::now();
  const std::clock_t cpu = std::clock();
  work();
  const std::chrono::duration<double> took =
      std::chrono::steady_clock::now() - began;
  return {std::move(workload), std::move(title), took.count() * scale,
          static_cast<double>(std::clock() - cpu) / CLOCKS_PER_SEC * scale};
}

double MicrosecondsEach(uint64_t operations) {
  return kMicroseconds / static_cast<double>(operations);
}

class KvRunner {
 public:
  KvRunner(std::string store, std::string directory, const KvSizes& sizes)
      : store_(std::move(store)),
        directory_(std::move(directory)),
        sizes_(sizes),
        random_(sizes.seed),
        order_(sizes.num),
        pair_{std::string(sizes.key_bytes, '0'),
              std::string(sizes.value_bytes, '\0')} {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
    for (char& byte : pair_.value) byte = static_cast<char>(random_.Next());
    std::iota(order_.begin(), order_.end(), 0);
    for (size_t i = order_.size(); i > 1; --i) {
      std::swap(order_[i - 1], order_[random_.Below(i)]);
    }
  }
  ~KvRunner() { std::filesystem::remove_all(directory_); }

  std::vector<KvResult> Run() {
    const KvResult create = Create();
    const KvResult synced = PutSynced();
    KvResult single;
    if (!PutsIntoFullStore(sizes_)) single = PutSingly("single");
    auto full = Open("full", /*sync=*/false);
    const KvResult batched = PutInBatches(full.get());
    const KvResult get = Get(full.get());
    KvResult memory{"scan-memory", "growth of private memory in the scan; MiB"};
    const KvResult scan = Scan(full.get(), &memory.value);
    full.reset();
    // glibc would merge the closed store's freed blocks during the next open.
    malloc_trim(0);
    const KvResult reopen = Measure(
        "reopen", "reopen, get one key, close; ms", kMilliseconds,
        [this] { GetOne(Open("full", /*sync=*/false).get(), order_[0]); });
    if (PutsIntoFullStore(sizes_)) single = PutSingly("full");
    return {create, reopen, single, batched, synced, get, scan, memory};
  }

 private:
  std::unique_ptr<KvStore> Open(const std::string& name, bool sync) const {
    return OpenKvStore(store_, directory_ + "/" + name, sync);
  }

  // The key is the number in decimal, and the value begins with the number.
  static void SetNumber(uint32_t number, KvStore::Pair* pair) {
    constexpr size_t kDigits = 10;
    std::memcpy(pair->value.data(), &number,
                std::min(sizeof(number), pair->value.size()));
    char* const end = pair->key.data() + pair->key.size();
    for (size_t i = 1; i <= kDigits; ++i, number /= 10) {
      *(end - i) = static_cast<char>('0' + number % 10);
    }
  }

  // Puts the first `count` keys of the random order, `batch` in each write.
  void Put(KvStore* store, uint64_t count, uint64_t batch,
           const KvStore::Pair& pattern) const {
    std::vector<KvStore::Pair> pairs(batch, pattern);
    for (uint64_t done = 0; done < count; done += batch) {
      const auto some = std::span(pairs).first(std::min(batch, count - done));
      for (size_t i = 0; i < some.size(); ++i) {
        SetNumber(order_[done + i], &some[i]);
      }
      store->Put(some);
    }
  }

  void GetOne(KvStore* store, uint32_t number) {
    SetNumber(number, &pair_);
    CHECK(store->Get(pair_.key) == pair_.value)
        << store_ << " returned a wrong value for " << pair_.key;
  }

  KvResult Create() const {
    std::vector<KvResult> runs;
    runs.reserve(kCreates);
    for (int i = 0; i < kCreates; ++i) {
      runs.push_back(
          Measure("create", "create a store, put one key, close; ms",
                  kMilliseconds, [&] {
                    Put(Open("new" + std::to_string(i), /*sync=*/true).get(), 1,
                        1, pair_);
                  }));
    }
    std::ranges::sort(runs, {}, &KvResult::value);
    return runs[kCreates / 2];
  }

  KvResult PutSynced() const {
    const auto store = Open("new0", /*sync=*/true);
    const uint64_t count = std::min(kSyncedPuts, sizes_.num);
    return Measure("put-sync", "synced put; us", MicrosecondsEach(count),
                   [&] { Put(store.get(), count, 1, pair_); });
  }

  KvResult PutSingly(const std::string& name) const {
    const auto store = Open(name, /*sync=*/false);
    const uint64_t count = SinglePuts(sizes_);
    return Measure("put", "random put, no sync; us", MicrosecondsEach(count),
                   [&] { Put(store.get(), count, 1, pair_); });
  }

  KvResult PutInBatches(KvStore* store) const {
    return Measure(
        "put-batch",
        "the same in batches of " + std::to_string(sizes_.batch) + "; us",
        MicrosecondsEach(sizes_.num),
        [&] { Put(store, sizes_.num, sizes_.batch, pair_); });
  }

  KvResult Get(KvStore* store) {
    const uint64_t count = Gets(sizes_);
    return Measure("get", "random get; us", MicrosecondsEach(count), [&] {
      for (uint64_t i = 0; i < count; ++i) {
        GetOne(store, static_cast<uint32_t>(random_.Below(sizes_.num)));
      }
    });
  }

  KvResult Scan(KvStore* store, double* grown_mib) {
    malloc_trim(0);  // free memory that the scan reuses would hide its growth
    const uint64_t before = ReadProcessStat().rss_anon_bytes;
    const uint64_t interval = sizes_.num / kMemorySamples + 1;
    uint64_t next_sample = interval;
    uint64_t peak = before;
    uint32_t number = 0;
    const auto visit = [&](std::string_view key, std::string_view value) {
      SetNumber(number, &pair_);
      CHECK(key == pair_.key && value == pair_.value)
          << store_ << " scanned a wrong key or value at " << pair_.key;
      if (++number != next_sample) return;
      next_sample += interval;
      peak = std::max(peak, ReadProcessStat().rss_anon_bytes);
    };
    KvResult result =
        Measure("scan", "scan; us per key", MicrosecondsEach(sizes_.num),
                [&] { store->Scan(visit); });
    CHECK_EQ(number, sizes_.num) << "keys in the scan of " << store_;
    *grown_mib = static_cast<double>(peak - before) / (1 << 20);
    return result;
  }

  const std::string store_;
  const std::string directory_;
  const KvSizes sizes_;
  Random random_;
  std::vector<uint32_t> order_;  // of the puts
  KvStore::Pair pair_;           // what the current read must return
};

}  // namespace

std::vector<KvResult> RunKvWorkloads(const std::string& store,
                                     const std::string& directory,
                                     const KvSizes& sizes) {
  return KvRunner(store, directory, sizes).Run();
}

std::string DescribeKvWorkloads(const KvSizes& sizes) {
  using std::to_string;
  return to_string(sizes.num) + " keys of " + to_string(sizes.key_bytes) +
         " bytes, values of " + to_string(sizes.value_bytes) +
         " bytes, one thread, default options.\n" +
         to_string(SinglePuts(sizes)) + " single puts " +
         (PutsIntoFullStore(sizes) ? "over keys of the full store"
                                   : "into an empty store") +
         ", " + to_string(Gets(sizes)) +
         " gets. Wall time; all reads are verified.\n";
}

}  // namespace strata::bench
