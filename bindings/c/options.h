#ifndef STRATA_BINDINGS_C_OPTIONS_H_
#define STRATA_BINDINGS_C_OPTIONS_H_

#include <string_view>

#include "strata/client_options.h"
#include "strata/member.h"
#include "strata/options.h"
#include "strata/restore.h"
#include "strata/status.h"

// The C API takes options as text, so that adding one does not change the ABI.
// `settings` is null, or a null-terminated array of "name=value".
namespace strata::c {

StatusOr<DbOptions> ParseDbOptions(const char* const* settings);
StatusOr<MemberOptions> ParseMemberOptions(const char* const* settings);
StatusOr<ClientOptions> ParseClientOptions(const char* const* settings);
StatusOr<RestoreBackupOptions> ParseRestoreOptions(const char* const* settings);

bool IsPostgresUrl(std::string_view text);

}  // namespace strata::c

#endif  // STRATA_BINDINGS_C_OPTIONS_H_
