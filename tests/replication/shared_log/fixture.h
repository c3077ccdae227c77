#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "tests/harness/eventually.h"
#include "tests/harness/memory_log.h"

namespace strata {

using Fault = MemoryLog::Fault;

inline testing::AssertionResult Fails(const Status& status, Code code,
                                      const std::string& text) {
  if (status.code() == code &&
      status.message().find(text) != std::string::npos) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << status << ", expected " << text;
}

// The key's value, "(none)", or the error.
inline std::string ValueOf(Db& db, const std::string& key) {
  const auto record = db.Get(key);
  if (!record.ok()) return record.ToString();
  return record->has_value() ? std::string((**record)->value) : "(none)";
}

// Instances on one fake disk and one log.
class SharedLogTest : public testing::Test {
 protected:
  struct Instance {
    Db* operator->() const { return db.get(); }
    Db& operator*() const { return *db; }

    std::shared_ptr<MemoryReplication> link = nullptr;
    std::unique_ptr<Db> db = nullptr;
  };

  // Without a plug-in.
  DbOptions Options() {
    DbOptions options;
    options.btree.initial_mmap_bytes = 1 << 20;
    options.env = &env_;
    options.replication_timeout = std::chrono::minutes(1);
    return options;
  }
  StatusOr<Instance> TryOpen(const std::string& directory, DbOptions options) {
    Instance instance = {.link = log_->Connect()};
    options.replication = instance.link;
    STRATA_ASSIGN_OR_RETURN(instance.db,
                            Db::Open(directory, std::move(options)));
    return instance;
  }
  Status OpenError(const std::string& directory) {
    return TryOpen(directory, Options()).status();
  }
  Instance Open(const std::string& directory, DbOptions options) {
    return TryOpen(directory, std::move(options)).value();
  }
  Instance Open(const std::string& directory) {
    return Open(directory, Options());
  }
  // An instance that leads, and stores snapshots often.
  Instance OpenTrimming(const std::string& directory) {
    DbOptions options = Options();
    options.replication_snapshot_bytes = 1;
    Instance instance = Open(directory, options);
    instance.link->SetLeader(true);
    return instance;
  }
  // Writes until all current entries of the log are trimmed.
  void TrimAll(Db& db) {
    const uint64_t last = log_->content().entries.size();
    CHECK(Eventually([&] {
      CHECK_OK(db.Put("filler", std::string(4000, 'f')));
      return log_->content().trimmed > last;
    }));
  }

  FakeEnv env_;
  std::shared_ptr<MemoryLog> log_ = std::make_shared<MemoryLog>();
};

}  // namespace strata
