#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/testing/sim_loop.h"
#include "engine/backends/mem_backend.h"
#include "engine/testing/store_testing.h"
#include "engine/watch/hub_impl.h"

namespace strata::testing {

inline constexpr Duration kProgressInterval = std::chrono::minutes(10);

// A store in memory and a hub on it, in one thread.
class WatchWorld {
 public:
  explicit WatchWorld(uint64_t max_large_bytes = UINT64_MAX,
                      uint64_t max_watchers = limits::kMaxWatchers) {
    engine::StoreOptions options;
    options.flusher = flusher_.get();
    auto backend = engine::NewMemBackend();
    backend_ = backend.get();
    store_ = engine::Store::Open(std::move(backend), options, Logger::Null())
                 .value();
    script_ = std::make_unique<StoreScript>(store_.get());
    hub_ = std::make_unique<engine::WatchHubImpl>(
        store_.get(), feeder_.get(),
        engine::WatchHubOptions{.progress_interval = kProgressInterval},
        Logger::Null(), max_large_bytes, max_watchers);
  }
  ~WatchWorld() {
    streams_.clear();
    hub_.reset();
    CHECK_OK(store_->Close());
  }

  void Put(const std::string& key, const std::string& value) {
    CHECK_OK(store_->Put({.key = key, .value = value}));
    store_->EndEntry(LogIndex(++entry_), Term(1));
    hub_->Published();
  }
  void Txn(const TxnRequest& request) {
    CHECK_OK(store_->Txn(request));
    store_->EndEntry(LogIndex(++entry_), Term(1));
    hub_->Published();
  }
  void Compact(int64_t revision) {
    CHECK_OK(store_->Compact(Revision(revision), nullptr));
    store_->EndEntry(LogIndex(++entry_), Term(1));
    hub_->Published();
  }
  void Feed() {
    CHECK(sim_.RunUntilIdle());
    hub_->Check();
  }
  void RunFor(Duration duration) { sim_.RunFor(duration); }
  void Flush() {
    store_->Flush([](const Status& status) { CHECK_OK(status); });
    Feed();
  }
  // Behind the store's back.
  void Damage(int64_t revision) {
    engine::Batch batch;
    batch.Put(engine::Table::kKey,
              engine::RevisionKey({Revision(revision), 0}, false).view(),
              "\xff");
    CHECK_OK(backend_->Write(batch));
  }

  engine::WatchStream* stream(const std::string& name) {
    auto& stream = streams_[name];
    if (stream == nullptr) {
      stream = hub_->NewStream([this, name] { ++ready_[name]; });
    }
    return stream.get();
  }
  void Close(const std::string& name) { streams_.erase(name); }
  int ready(const std::string& name) { return ready_[name]; }
  engine::WatchHubImpl* hub() { return hub_.get(); }
  engine::Store* store() { return store_.get(); }
  StoreScript* script() { return script_.get(); }

  // Takes all responses until none is left. A watcher is fed from the store
  // only after it finds that it has fallen behind, so the stream is polled
  // twice.
  std::vector<engine::WatchResponse> TakeAll(const std::string& name) {
    std::vector<engine::WatchResponse> taken;
    for (int quiet = 0; quiet < 2; ++quiet) {
      Feed();
      while (auto response = stream(name)->Next()) {
        taken.push_back(std::move(*response));
        quiet = 0;
      }
    }
    return taken;
  }

 private:
  SimWorld sim_;
  std::unique_ptr<SimLoop> flusher_ = sim_.NewLoop("flusher");
  std::unique_ptr<SimLoop> feeder_ = sim_.NewLoop("feeder");
  engine::Backend* backend_ = nullptr;  // the store's
  std::unique_ptr<engine::Store> store_;
  std::unique_ptr<StoreScript> script_;
  std::unique_ptr<engine::WatchHubImpl> hub_;
  std::map<std::string, std::unique_ptr<engine::WatchStream>> streams_;
  std::map<std::string, int> ready_;
  uint64_t entry_ = 0;
};

}  // namespace strata::testing
