#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/file_faults.h"
#include "tests/correctness/faults/program.h"

namespace strata::faults {

// An empty disk for one kind of directory. For real files it is a temporary
// directory, which is the process's working directory while the Disk exists.
class Disk {
 public:
  explicit Disk(const DirectoryKind& kind);
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  Env* env() { return real_.empty() ? &fake_ : Env::Posix(); }
  // The files of kDirectory as a kill would leave them now.
  DirectoryImage Image();

 private:
  FakeEnv fake_{{.file_bytes_max = 64 << 20}};
  std::filesystem::path real_;
  std::filesystem::path previous_;
};

// A healthy directory that no program has open.
struct Remains {
  std::string ending;  // "closed" or "killed"
  DirectoryImage files;
  Workload workload;
};

struct History {
  std::vector<DirectoryImage> older;  // the oldest first
  std::vector<Remains> endings;
};

// Runs a program several times on one directory, with closes and kills between
// those lives. The last life has both endings.
// The seed decides the calls, but not when the program's threads flush.
History LiveLives(const DirectoryKind& kind, uint64_t seed);

}  // namespace strata::faults
