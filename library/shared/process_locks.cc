#include "library/shared/process_locks.h"

#include <unistd.h>

#include "base/format.h"
#include "base/posix/namespaces.h"
#include "base/text.h"

namespace strata::embed::shared {
namespace {

auto& OriginOf(auto& origins, uint32_t lock) {
  if (lock < kFirstCallerLock) return origins[lock];
  return origins[kFirstCallerLock + lock % (origins.size() - kFirstCallerLock)];
}

}  // namespace

void SignLock(SharedMemory* memory, uint32_t lock) {
  LockOrigin& origin = OriginOf(memory->origins, lock);
  std::string host = HostName();
  host.resize(origin.host.size());
  origin.process = 0;
  origin.lock = lock;
  origin.pid_namespace = PidNamespace();
  for (size_t i = 0; i < host.size(); ++i) origin.host[i] = host[i];
  origin.process = getpid();
}

StatusOr<std::string> NameHolder(const SharedFile& file,
                                 const SharedMemory& memory, uint32_t lock) {
  ASSIGN_OR_RETURN(const int process, file.Holder(lock));
  if (process == 0) return std::string();
  std::string name = Format("process {}", process);
  const LockOrigin& origin = OriginOf(memory.origins, lock);
  const uint64_t pid_namespace = origin.pid_namespace;
  if (memory.version != kStateVersion || origin.lock != lock ||
      origin.process != process || pid_namespace == 0 ||
      pid_namespace == PidNamespace()) {
    return name;
  }
  std::string host;
  for (const char letter : origin.host) {
    if (letter != '\0') host += letter;
  }
  return Format("{} in another container (host name {}, PID namespace {})",
                name, Quoted(host), pid_namespace);
}

}  // namespace strata::embed::shared
