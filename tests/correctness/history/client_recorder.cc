// Like `recorder record`, but with threads that share one strata::Client, which
// fails over between members, resumes watches and keeps a lease alive.
//
//   client_recorder FILE SEED ENDPOINT...   until its standard input ends
//
// Exit code 3: a lease expired although it was kept alive.
#include <atomic>
#include <charconv>
#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "strata/client.h"
#include "tests/correctness/history/workload.h"

namespace strata::testing {
namespace {

using std::chrono::seconds;

constexpr int kActors = 12;
constexpr int kWatchers = 4;
constexpr int64_t kLeaseSeconds = 10;

int Record(const std::string& path, uint64_t seed,
           const std::vector<std::string>& endpoints) {
  ClientOptions options;
  options.endpoints = endpoints;
  options.call_timeout = seconds(2);
  auto client = Client::Connect(options);
  if (!client.ok()) {
    std::cerr << client.status() << "\n";
    return 2;
  }
  const auto stale = (*client)->With({.serializable = true});
  HistoryFile file(path);
  Random seeds(seed);
  std::atomic<bool> stopping = false;
  Status lease_kept;
  std::vector<std::thread> threads;
  threads.reserve(kActors + kWatchers + 1);
  for (int i = 0; i < kActors; ++i) {
    threads.emplace_back([&, i, actor_seed = seeds.Next()] {
      RunActor({.name = "c" + std::to_string(i),
                .seed = actor_seed,
                .db = client->get(),
                .local_range =
                    [&](const RangeRequest& request) {
                      return stale->Range(request);
                    }},
               &file, stopping);
    });
  }
  for (int i = 0; i < kWatchers; ++i) {
    threads.emplace_back([&, i] {
      const std::string key = "k" + std::to_string(i);
      std::atomic<int64_t> seen = 0;
      const Status status =
          RunWatcher("w" + std::to_string(i),
                     i % 2 == 0 ? KeyRange{"k", "l"} : KeyRange{key},
                     client->get(), &file, stopping, &seen);
      if (!status.ok()) std::cerr << status << "\n";
    });
  }
  threads.emplace_back(
      [&] { lease_kept = KeepLease(client->get(), kLeaseSeconds, stopping); });
  for (std::string line; std::getline(std::cin, line);) {
  }
  stopping = true;
  for (std::thread& thread : threads) thread.join();
  if (!lease_kept.ok()) {
    std::cerr << lease_kept << "\n";
    return 3;
  }
  return file.ok() ? 0 : 2;
}

int Main(const std::vector<std::string>& words) {
  uint64_t seed = 0;
  if (words.size() < 3 ||
      std::from_chars(words[1].data(), words[1].data() + words[1].size(), seed)
              .ec != std::errc()) {
    std::cerr << "usage: client_recorder FILE SEED ENDPOINT...\n";
    return 2;
  }
  return Record(words[0], seed, {words.begin() + 2, words.end()});
}

}  // namespace
}  // namespace strata::testing

int main(int argc, char** argv) {
  return strata::testing::Main({argv + 1, argv + argc});
}
