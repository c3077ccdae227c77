#pragma once

#include "strata/client_options.h"
#include "strata/member.h"
#include "strata/options.h"
#include "strata/repair.h"
#include "strata/restore.h"
#include "strata/status.h"

// The C API takes options as text, so that adding one does not change the ABI.
// `settings` is null, or a null-terminated array of "name=value".
namespace strata::c {

StatusOr<DbOptions> ParseDbOptions(const char* const* settings);
StatusOr<MemberOptions> ParseMemberOptions(const char* const* settings);
StatusOr<ClientOptions> ParseClientOptions(const char* const* settings);
StatusOr<RestoreBackupOptions> ParseRestoreOptions(const char* const* settings);
StatusOr<RepairOptions> ParseRepairOptions(const char* const* settings);

// Checks a path or a list of endpoints, which errors call `name`. It must not
// be NULL, nor a PostgreSQL URL, whose password would get into the name of a
// file or into an error.
Status CheckLocation(const char* name, const char* location);

}  // namespace strata::c
