// The workload on real processes. processes_test.py runs this program.

#include <cstdlib>
#include <iostream>
#include <sstream>

#include "tests/correctness/whole/process_site.h"
#include "tests/correctness/whole/seeds.h"

namespace strata::whole {
namespace {

// Reads `machine` from the environment variable STRATA_WHOLE_MACHINE, which has
// one line for each field.
bool ReadMachine(Machine* machine) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread exists yet.
  const char* const text = std::getenv("STRATA_WHOLE_MACHINE");
  std::istringstream lines(text == nullptr ? "" : text);
  std::getline(lines, machine->stratad);
  std::getline(lines, machine->scratch);
  for (int& port : machine->ports) lines >> port;
  return !lines.fail();
}

int RunOnProcesses(int argc, char** argv) {
  Machine machine;
  if (!ReadMachine(&machine)) {
    std::cerr
        << "This program needs ports and a directory. Give its arguments "
           "to `bazel run //tests/correctness/whole:processes_test --`.\n";
    return 2;
  }
  // These features omit retention, because a server compacts by revision count
  // too rarely for these short runs.
  const Topics shared = TopicsOf(
      {Topic::kTransaction, Topic::kTtl, Topic::kLease, Topic::kLock,
       Topic::kAuthor, Topic::kUser, Topic::kLimit, Topic::kCompaction,
       Topic::kRule, Topic::kBudget, Topic::kPurge, Topic::kCompression,
       Topic::kDefragmentation, Topic::kPast, Topic::kWatch, Topic::kRevert,
       Topic::kUndo, Topic::kRestart, Topic::kRestore});
  const auto site = [&](const Topics& own, auto function) {
    return SiteKind{shared | own,
                    [&machine, function](Run* run) { function(run, machine); }};
  };
  return RunSeeds(
      argc, argv,
      {{"archive", site(TopicsOf({Topic::kArchive}), RunWithArchive)},
       {"standby",
        site(TopicsOf({Topic::kArchive, Topic::kStandby}), RunWithStandby)},
       {"postgres",
        site(TopicsOf({Topic::kPostgres, Topic::kImport}), RunOnPostgres)}});
}

}  // namespace
}  // namespace strata::whole

int main(int argc, char** argv) {
  return strata::whole::RunOnProcesses(argc, argv);
}
