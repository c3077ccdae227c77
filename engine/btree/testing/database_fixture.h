#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/check.h"
#include "base/env.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"

namespace strata::engine::btree {

// One database file on a fake disk.
class DatabaseFixture : public ::testing::Test {
 public:
  static constexpr char kPath[] = "d/db";

 protected:
  DatabaseFixture() { CHECK_OK(env_.MakeDirs("d")); }

  // Closes the database if it is open, and opens it with a minimal mapping.
  void OpenWith(BtreeOptions options, const SearchOptions& search = {}) {
    backend_.reset();
    options.initial_mmap_bytes = 0;
    backend_ =
        OpenDatabase(&env_, kPath, options, Logger::Null(), search).value();
  }

  std::shared_ptr<const View> NewView() { return backend_->NewView().value(); }
  void ExpectSound() {
    CHECK_OK(backend_->Check([](const std::string& f) { ADD_FAILURE() << f; }));
  }

  std::string File() { return ReadFile(&env_, kPath, 64 << 20).value(); }
  uint64_t FileBytes() {
    return env_.Open(kPath, OpenMode::kReadOnly).value()->Size().value();
  }
  // Closes the database first.
  void ReplaceFile(const std::string& bytes) {
    backend_.reset();
    CHECK_OK(WriteFileAtomically(&env_, kPath, bytes));
  }

  FakeEnv env_;
  std::unique_ptr<Backend> backend_;
};

}  // namespace strata::engine::btree
