#include "base/posix/owner.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/posix/posix_env.h"

namespace strata {

bool CopyOwner(const Env* env, const std::string& model,
               const std::string& path) {
  struct stat wanted = {};
  return IsPosixEnv(env) && geteuid() == 0 &&
         stat(model.c_str(), &wanted) == 0 && wanted.st_uid != 0 &&
         lchown(path.c_str(), wanted.st_uid, wanted.st_gid) == 0;
}

}  // namespace strata
