#include "base/posix/pipes.h"

#include <sys/stat.h>

#include <cerrno>
#include <fstream>
#include <map>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "base/posix/posix_env.h"

namespace strata {
namespace {

StatusOr<std::string> ReadPipe(const std::string& path, uint64_t max_bytes) {
  std::ifstream pipe(path, std::ios::binary);
  if (!pipe) return ErrnoError(Format("open {}", path), errno);
  std::string content;
  for (char byte = 0; pipe.get(byte); content += byte) {
    if (content.size() < max_bytes) continue;
    return InvalidArgumentError(
        Format("{}: is larger than {} bytes", path, max_bytes));
  }
  return content;
}

}  // namespace

StatusOr<std::string> ReadFileOrPipe(Env* env, const std::string& path,
                                     uint64_t max_bytes) {
  struct stat file = {};
  if (!IsPosixEnv(env) || stat(path.c_str(), &file) != 0 ||
      !S_ISFIFO(file.st_mode)) {
    return ReadFile(env, path, max_bytes);
  }
  // Pipes belong to the process, so the record of what they held does too.
  static auto* const mutex = new Mutex;
  static auto* const contents = new std::map<std::string, std::string>;
  const MutexLock lock(mutex);
  if (!contents->contains(path)) {
    ASSIGN_OR_RETURN(std::string content, ReadPipe(path, max_bytes));
    contents->emplace(path, std::move(content));
  }
  return contents->at(path);
}

}  // namespace strata
