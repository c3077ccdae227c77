#include "tests/correctness/whole/seeds.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <charconv>
#include <iostream>
#include <optional>
#include <string_view>

#include "base/check.h"

// A build for coverage has this, and a run does not exit in the usual way.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" __attribute__((weak)) void __gcov_dump();

namespace strata::whole {
namespace {

constexpr char kUsage[] = R"(SITE [OPTION]...
  --first=N       the first seed; 1 by default
  --seeds=N       how many seeds to run; 1 by default
  --trace         print every call and fault, not only those before a violation
  --keep-going    continue after a violation
  --all-pairs     fail unless the runs reach every pair of features and faults
)";

struct Arguments {
  std::string site = {};
  uint64_t first = 1;
  uint64_t seeds = 1;
  bool trace = false;
  bool keep_going = false;
  bool all_pairs = false;
};

bool ParseNumber(std::string_view argument, std::string_view name,
                 uint64_t* number) {
  if (!argument.starts_with(name)) return false;
  const char* const end = argument.data() + argument.size();
  const auto parsed = std::from_chars(&argument[name.size()], end, *number);
  return parsed.ec == std::errc() && parsed.ptr == end;
}

std::optional<Arguments> ParseArguments(int argc, char** argv) {
  if (argc < 2) return std::nullopt;
  Arguments arguments = {.site = argv[1]};
  for (int i = 2; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (argument == "--trace") {
      arguments.trace = true;
    } else if (argument == "--keep-going") {
      arguments.keep_going = true;
    } else if (argument == "--all-pairs") {
      arguments.all_pairs = true;
    } else if (!ParseNumber(argument, "--first=", &arguments.first) &&
               !ParseNumber(argument, "--seeds=", &arguments.seeds)) {
      return std::nullopt;
    }
  }
  return arguments;
}

// Returns whether the run has passed. A process of its own makes it independent
// of the seeds before it, and lets us report a crash with its seed.
bool RunSeed(const SiteKind& site, uint64_t seed, bool trace, Reach* reach) {
  // A run takes about a second. The limit is for one that spins.
  constexpr rlimit kCpuSeconds = {.rlim_cur = 300, .rlim_max = 300};
  std::cout.flush();
  const pid_t child = fork();
  CHECK_GE(child, 0);
  if (child == 0) {
    setrlimit(RLIMIT_CPU, &kCpuSeconds);
    Run run(seed, site.possible, trace);
    site.run(&run);
    reach->Add(run.reach());
    if (__gcov_dump != nullptr) __gcov_dump();
    std::cout.flush();
    _exit(0);
  }
  int status = 0;
  CHECK_EQ(waitpid(child, &status, 0), child);
  if (WIFSIGNALED(status)) {
    std::cout << "Violation with seed " << seed << ": the run ends with signal "
              << WTERMSIG(status) << "\n";
  }
  return status == 0;
}

}  // namespace

int RunSeeds(int argc, char** argv,
             const std::map<std::string, SiteKind>& sites) {
  const std::optional<Arguments> arguments = ParseArguments(argc, argv);
  if (!arguments || !sites.contains(arguments->site)) {
    std::cerr << "Usage: " << argv[0] << " " << kUsage << "The sites are:";
    for (const auto& [name, site] : sites) std::cerr << " " << name;
    std::cerr << "\n";
    return 2;
  }
  const SiteKind& site = sites.at(arguments->site);
  void* const shared = mmap(nullptr, sizeof(Reach), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(shared != MAP_FAILED);
  auto* const reach = new (shared) Reach();
  uint64_t failed = 0;
  for (uint64_t i = 0; i < arguments->seeds; ++i) {
    const uint64_t seed = arguments->first + i;
    if (RunSeed(site, seed, arguments->trace, reach)) continue;
    std::cout << "To repeat it: " << argv[0] << " " << arguments->site
              << " --first=" << seed << " --trace\n\n";
    if (!arguments->keep_going) return 1;
    ++failed;
  }
  std::cout << arguments->seeds - failed << " of " << arguments->seeds
            << " seeds have passed.\n"
            << reach->Summary(site.possible);
  const bool lacks_pairs =
      arguments->all_pairs && !reach->ReachedAll(site.possible);
  return failed > 0 || lacks_pairs ? 1 : 0;
}

}  // namespace strata::whole
