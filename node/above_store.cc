#include "node/above_store.h"

#include <algorithm>

#include "base/format.h"
#include "node/common/layout.h"

namespace strata::node {

Status CheckNotAboveStore(Env* env, const std::string& directory) {
  const std::string own = JoinPath(directory, layout::kMember);
  if (env->Exists(own)) return Status::Ok();
  const auto names = env->List(directory);
  if (!names.ok()) return Status::Ok();
  const auto store = std::ranges::find_if(*names, [&](const std::string& name) {
    return name != layout::kStandby && !name.ends_with(layout::kRestoring) &&
           env->Exists(
               layout::InMember(JoinPath(directory, name), layout::kSnap));
  });
  if (store == names->end()) return Status::Ok();
  return FailedPreconditionError(
      Format("{} has no store, but {} has one; use that as the data directory. "
             "To found an empty store here, first create the folder {}",
             directory, JoinPath(directory, *store), own));
}

}  // namespace strata::node
