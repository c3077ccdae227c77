#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "tests/correctness/faults/workload.h"

namespace strata::faults {

inline constexpr char kDirectory[] = "data";

struct Reading {
  std::string name;
  StatusOr<Value> value;
};

// A program that has kDirectory open. Used by one thread. Its threads end with
// it, so that the test can fork.
class Program {
 public:
  virtual ~Program() = default;

  // Makes the workload's next write.
  virtual Status Write(Workload* workload) = 0;
  // Discards old data, as a compaction does.
  virtual Status Discard(Workload* /*workload*/) { return Status::Ok(); }
  // Brings the directory into the state that is special to this program.
  virtual Status PrepareForKill(Workload* /*workload*/) { return Status::Ok(); }
  // Reads each of the workload's names, in every way that the program has.
  virtual std::vector<Reading> Read(const Workload& workload) = 0;
  // Call it exactly once.
  virtual Status Close() = 0;
};

using OpenProgram = std::function<StatusOr<std::unique_ptr<Program>>(Env*)>;

// A kind of directory, and the programs that use it.
struct DirectoryKind {
  std::string name;
  std::string log;  // the directory of its log
  OpenProgram open;
  // Opens it without writing; null if the kind has no such program.
  OpenProgram open_read_only = nullptr;
  // Runs between the first life and the second; may be null.
  std::function<Status(Env*)> after_first_life = nullptr;
  bool needs_real_files = false;
  // The start of its log is removed only after megabytes of writes.
  bool has_large_segments = false;
};

std::vector<DirectoryKind> EmbeddedKinds();
DirectoryKind ServerKind();
DirectoryKind GroupKind();
DirectoryKind ProgramLogKind();

// A name of this form stands for a key at a past revision.
inline constexpr char kAtRevision = '@';

// What a scan of the current state says about each name, including any that
// the workload has never written.
inline std::vector<Reading> ReadingsOfScan(
    const Workload& workload,
    StatusOr<std::map<std::string, std::string>> scan) {
  std::vector<Reading> readings;
  if (!scan.ok()) return {{"all keys", scan.status()}};
  for (const auto& [name, values] : workload.allowed()) {
    if (!name.contains(kAtRevision) && !scan->contains(name)) {
      readings.push_back({name, Value()});
    }
  }
  for (auto& [name, value] : *scan) {
    readings.push_back({name, Value(std::move(value))});
  }
  return readings;
}

}  // namespace strata::faults
