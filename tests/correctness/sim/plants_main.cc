// Injects each bug, and reports how many seeds and how much simulated time the
// simulator needs to find it. --seeds=N and --minutes=M limit each search.
// --only=TEXT selects the bugs with TEXT in their name or description.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>

#include "tests/correctness/sim/plants.h"
#include "tests/correctness/sim/simulation.h"

namespace strata::sim {
namespace {

struct Flags {
  uint64_t seeds = 200;
  uint64_t seconds = 20;
  double minutes = 3;
  std::string only;
};

// False if it is not found.
bool Find(const planted::Mistake& plant, const Flags& flags) {
  const planted::Scope mistake(plant.name);
  const auto begin = std::chrono::steady_clock::now();
  const auto late = [&] {
    return std::chrono::steady_clock::now() - begin >
           std::chrono::duration<double>(flags.minutes * 60);
  };
  double simulated = 0;
  uint64_t seed = 1;
  for (; seed <= flags.seeds && !late(); ++seed) {
    const Outcome outcome =
        Simulate({.seed = seed,
                  .duration = std::chrono::seconds(flags.seconds),
                  .auto_rejoin = plant.name.starts_with("rejoin/")});
    simulated += std::chrono::duration<double>(outcome.simulated).count();
    if (outcome.violation.empty()) continue;
    std::cout << "| " << plant.what << " | " << seed << " | "
              << static_cast<uint64_t>(simulated) << " s | "
              << outcome.violation << " |" << std::endl;
    return true;
  }
  std::cout << "| " << plant.what << " | not in " << seed - 1 << " | "
            << static_cast<uint64_t>(simulated) << " s | |" << std::endl;
  return false;
}

int Run(const Flags& flags) {
  size_t found = 0;
  size_t tried = 0;
  for (const planted::Mistake& plant : Plants()) {
    if (plant.name.find(flags.only) == std::string_view::npos &&
        plant.what.find(flags.only) == std::string_view::npos) {
      continue;
    }
    ++tried;
    found += Find(plant, flags) ? 1 : 0;
  }
  std::cout << found << " of " << tried << " found" << std::endl;
  return found == tried ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace strata::sim

int main(int argc, char** argv) {
  strata::sim::Flags flags;
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    const std::string value(argument.substr(argument.find('=') + 1));
    if (argument.starts_with("--seeds=")) {
      flags.seeds = std::stoull(value);
    } else if (argument.starts_with("--seconds=")) {
      flags.seconds = std::stoull(value);
    } else if (argument.starts_with("--minutes=")) {
      flags.minutes = std::stod(value);
    } else if (argument.starts_with("--only=")) {
      flags.only = value;
    } else {
      std::cerr << "usage: find_plants [--seeds=N] [--seconds=S] [--minutes=M] "
                   "[--only=TEXT]\n";
      return 2;
    }
  }
  return strata::sim::Run(flags);
}
