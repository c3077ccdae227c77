#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <ostream>
#include <string>

#include "engine/backend.h"

namespace strata::engine {

// A place that a backend lives in, made afresh for each test.
class BackendHome {
 public:
  virtual ~BackendHome() = default;
  // Opens the backend. May be called again once the previous one is destroyed.
  virtual StatusOr<std::unique_ptr<Backend>> Open() = 0;
  // Whether written data survives a reopen.
  virtual bool durable() const = 0;
};

struct BackendSetup {
  std::string name;
  std::function<std::unique_ptr<BackendHome>()> make_home;
  // Steps of the random test; lower it for backends on a slow disk.
  int random_steps = 400;
};
inline void PrintTo(const BackendSetup& kind, std::ostream* out) {
  *out << kind.name;
}

// The tests that every backend must pass. To run them:
//   INSTANTIATE_TEST_SUITE_P(Mem, BackendSuite, testing::Values(kind));
class BackendSuite : public testing::TestWithParam<BackendSetup> {
 protected:
  void SetUp() override;
  void TearDown() override;  // Check() and a scrub must be clean

  void Reopen();

  std::unique_ptr<BackendHome> home_;
  std::unique_ptr<Backend> backend_;
};

}  // namespace strata::engine
