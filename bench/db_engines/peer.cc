#include <cstdint>
#include <utility>

#include "base/check.h"
#include "bench/db_engines/engine.h"
#include "bench/engines/store.h"

namespace strata::bench {
namespace {

class PeerReader : public Engine::Reader {
 public:
  explicit PeerReader(PeerStore* store)
      : reader_(store->NewSnapshot().value()) {}

  std::string_view Get(std::string_view key) override {
    const auto value = reader_->Get(key).value();
    CHECK(value.has_value()) << "a revision is missing";
    return *value;
  }
  void Scan(const Row& row) override {
    CHECK_OK(reader_->Scan("", /*reverse=*/false, UINT64_MAX, row));
  }

 private:
  const std::unique_ptr<StoreReader> reader_;
};

class PeerEngine : public Engine {
 public:
  explicit PeerEngine(std::unique_ptr<PeerStore> store)
      : store_(std::move(store)) {}

  void Commit(std::span<const Change> changes) override {
    CHECK_OK(store_->Write(changes));
  }
  void Finish() override { CHECK_OK(store_->Sync()); }
  std::unique_ptr<Reader> NewReader() override {
    return std::make_unique<PeerReader>(store_.get());
  }
  bool Shrink() override {
    CHECK_OK(store_->Shrink());
    return true;
  }

 private:
  const std::unique_ptr<PeerStore> store_;
};

}  // namespace

std::unique_ptr<Engine> OpenPeer(const std::string& name,
                                 const EngineOptions& options) {
  const auto open = name == "lmdb"      ? OpenLmdb
                    : name == "leveldb" ? OpenLevelDb
                    : name == "rocksdb" ? OpenRocksDb
                                        : nullptr;
  if (open == nullptr) return nullptr;
  return std::make_unique<PeerEngine>(
      open({.directory = options.directory,
            .sync = options.sync_commits,
            .backend_cache_bytes = options.cache_bytes})
          .value());
}

}  // namespace strata::bench
