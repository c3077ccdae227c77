// Fuzzes log entries of every kind, with any fields. Members that apply them in
// different ways must survive and reach the same state.

#include "node/testing/apply_trial.h"
#include "tests/correctness/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::Input input(data, size);
  strata::testing::RunApplyTrial(
      [&input](uint64_t n) { return input.Below(n); },
      /*entries=*/1 + input.Below(20));
  return 0;
}
