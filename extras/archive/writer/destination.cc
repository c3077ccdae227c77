#include "extras/archive/writer/destination.h"

#include <cstddef>
#include <cstdint>

#include "node/common/layout.h"

namespace strata::archive {
namespace {

constexpr uint64_t kMaxDestinationBytes = 64 << 10;

std::string DestinationPath(const std::string& data_dir) {
  return node::layout::InMember(data_dir, node::layout::kArchiveUrl);
}

}  // namespace

std::optional<Destination> ReadDestination(Env* env,
                                           const std::string& data_dir) {
  const std::string path = DestinationPath(data_dir);
  if (!env->Exists(path)) return std::nullopt;
  const StatusOr<std::string> text = ReadFile(env, path, kMaxDestinationBytes);
  const size_t end = text.ok() ? text->find('\n') : std::string::npos;
  if (end == std::string::npos) return std::nullopt;
  return Destination{.url = text->substr(0, end),
                     .refusal = text->substr(end + 1)};
}

Status WriteDestination(Env* env, const std::string& data_dir,
                        const Destination& destination) {
  return WriteFileAtomically(env, DestinationPath(data_dir),
                             destination.url + "\n" + destination.refusal);
}

}  // namespace strata::archive
