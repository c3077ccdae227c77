// The main of a fuzz target without libFuzzer: runs random inputs, or
// random changes of its samples, up to a count or a time limit. It takes
// libFuzzer's flags for those, and files to replay.
//
//   wal_fuzz -runs=1000 -seed=7 -max_total_time=60 [input file...]

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/random.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

constexpr size_t kInputBytesMax = 2048;
constexpr char kLastInput[] = "/last_fuzz_input";

struct Plan {
  uint64_t runs = 1000;
  uint64_t seed = 1;
  uint64_t max_total_time = 0;  // seconds; 0: no bound
};

bool TakeFlag(std::string_view argument, std::string_view name,
              uint64_t* value) {
  if (!argument.starts_with(name)) return false;
  *value = std::strtoull(argument.data() + name.size(), nullptr, 10);
  return true;
}

void Run(std::string_view input) {
  LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()),
                         input.size());
}

// Mostly short inputs, whose few decisions are easy to isolate.
std::string RandomInput(Random* random) {
  const size_t most = random->OneIn(4) ? kInputBytesMax : 64;
  std::string input(random->Below(most + 1), '\0');
  for (char& byte : input) byte = static_cast<char>(random->Below(256));
  return input;
}

void Change(const std::vector<std::string>& samples, Random* random,
            std::string* input) {
  const size_t at = random->Below(input->size() + 1);
  const size_t count = 1 + random->Below(random->OneIn(4) ? 64 : 4);
  const std::string& other = samples[random->Below(samples.size())];
  switch (random->Below(4)) {
    case 0:
      input->erase(at, count);
      break;
    case 1:
      input->insert(at, other.substr(random->Below(other.size()), count));
      break;
    case 2:
      input->replace(at, 1, 1, static_cast<char>(random->Below(256)));
      break;
    default:
      if (at < input->size()) (*input)[at] += random->OneIn(2) ? 1 : -1;
  }
}

// Each sample comes once as it is.
std::string ChangedSample(const std::vector<std::string>& samples, uint64_t run,
                          Random* random) {
  std::string input = samples[run % samples.size()];
  if (run < samples.size()) return input;
  for (uint64_t n = random->Between(1, 4); n > 0; --n) {
    Change(samples, random, &input);
  }
  return input;
}

int RunPlan(const Plan& plan) {
  const char* const directory = std::getenv("TEST_UNDECLARED_OUTPUTS_DIR");
  const std::string last =
      std::string(directory == nullptr ? "/tmp" : directory) + kLastInput;
  const auto file = Env::Posix()->Open(last, OpenMode::kCreate);
  CHECK_OK(file);
  const auto start = std::chrono::steady_clock::now();
  Random random(plan.seed);
  std::vector<std::string> samples;
  if (&Samples != nullptr) samples = Samples();
  uint64_t runs = 0;
  for (; runs < plan.runs; ++runs) {
    const auto spent = std::chrono::steady_clock::now() - start;
    if (plan.max_total_time > 0 &&
        spent > std::chrono::seconds(plan.max_total_time)) {
      break;
    }
    const std::string input = samples.empty()
                                  ? RandomInput(&random)
                                  : ChangedSample(samples, runs, &random);
    CHECK_OK((*file)->Resize(0));
    CHECK_OK((*file)->WriteAt(0, input));
    Run(input);
  }
  std::printf("%llu inputs\n", static_cast<unsigned long long>(runs));
  return 0;
}

int Main(int count, char** arguments) {
  Plan plan;
  bool again = false;
  for (int i = 1; i < count; ++i) {
    const std::string argument = arguments[i];
    if (TakeFlag(argument, "-runs=", &plan.runs) ||
        TakeFlag(argument, "-seed=", &plan.seed) ||
        TakeFlag(argument, "-max_total_time=", &plan.max_total_time)) {
      continue;
    }
    const auto input = ReadFile(Env::Posix(), argument, 64 << 20);
    CHECK_OK(input);
    Run(*input);
    again = true;
  }
  return again ? 0 : RunPlan(plan);
}

}  // namespace
}  // namespace strata::fuzz

int main(int count, char** arguments) {
  return strata::fuzz::Main(count, arguments);
}
