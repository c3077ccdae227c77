#include "bench/commands/scratch_directory.h"

#include <cerrno>
#include <cstdlib>

#include "base/env.h"
#include "bench/measure/format.h"

namespace strata::bench {

StatusOr<std::unique_ptr<ScratchDirectory>> ScratchDirectory::Create(
    const std::string& parent, uint64_t needed_bytes) {
  if (parent.empty())
    return InvalidArgumentError("the directory name is empty");
  std::string path = JoinPath(parent, "stratabench-XXXXXX");
  if (mkdtemp(path.data()) == nullptr) {
    const Status error = ErrnoError("cannot work in " + parent, errno);
    return error.WithMessage(error.message() +
                             "; name a writable directory that exists");
  }
  std::unique_ptr<ScratchDirectory> scratch(new ScratchDirectory(path));
  ASSIGN_OR_RETURN(const uint64_t free, Env::Posix()->FreeBytes(path));
  if (free < needed_bytes) {
    return ResourceExhaustedError(parent + " has " + FormatBytes(free) +
                                  " free, and this run needs " +
                                  FormatBytes(needed_bytes) +
                                  "; free some space, or make the run smaller");
  }
  return scratch;
}

ScratchDirectory::~ScratchDirectory() {
  Env::Posix()->RemoveAll(path_).IgnoreError();
}

}  // namespace strata::bench
