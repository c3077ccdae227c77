#include "bench/commands/scratch_directory.h"

#include <cerrno>
#include <cstdlib>

#include "base/env.h"
#include "base/format.h"
#include "bench/measure/format.h"

namespace strata::bench {

StatusOr<std::unique_ptr<ScratchDirectory>> ScratchDirectory::Create(
    const std::string& parent, uint64_t needed_bytes) {
  if (parent.empty())
    return InvalidArgumentError("the directory name is empty");
  std::string path = JoinPath(parent, "stratabench-XXXXXX");
  if (mkdtemp(path.data()) == nullptr) {
    const Status error = ErrnoError(Format("cannot work in {}", parent), errno);
    return error.WithMessage(
        Format("{}; name a writable directory that exists", error.message()));
  }
  std::unique_ptr<ScratchDirectory> scratch(new ScratchDirectory(path));
  ASSIGN_OR_RETURN(const uint64_t free, Env::Posix()->FreeBytes(path));
  if (free < needed_bytes) {
    return ResourceExhaustedError(
        Format("{} has {} free, and this run needs {}; free some space, or "
               "make the run smaller",
               parent, FormatBytes(free), FormatBytes(needed_bytes)));
  }
  return scratch;
}

ScratchDirectory::~ScratchDirectory() {
  Env::Posix()->RemoveAll(path_).IgnoreError();
}

}  // namespace strata::bench
