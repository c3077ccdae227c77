#ifndef STRATA_MEMBER_STAGED_RESTORE_H_
#define STRATA_MEMBER_STAGED_RESTORE_H_

#include <functional>

#include "base/env.h"
#include "base/status.h"
#include "server/directory/restore.h"
#include "server/options.h"

// Restores into the directory of a starting member, which may already hold its
// rejoin record and certificates. The files are made in member/restoring; the
// rename of that folder to member/restored commits them.
namespace strata::member {

// Calls `restore` with the arguments for a cluster of only this member, and
// moves the result into place. REQUIRES: the member has no log or database
Status RestoreInPlace(
    Env* env, const server::NodeOptions& node,
    const std::function<Status(server::RestoreOptions)>& restore);

// Completes a restore that was committed before a crash, if there is one.
Status FinishRestore(Env* env, const server::NodeOptions& node);

}  // namespace strata::member

#endif  // STRATA_MEMBER_STAGED_RESTORE_H_
