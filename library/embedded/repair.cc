#include "strata/repair.h"

#include <memory>
#include <utility>

#include "base/host/threads.h"
#include "library/embedded/db_options.h"
#include "library/embedded/directory.h"
#include "node/repair/repair.h"

namespace strata::embed {
namespace {

// A shortage may leave the repair's thread behind, so that thread shares this.
struct RepairCall {
  std::unique_ptr<Env> posix_env;
  RepairOptions options;
  Status thrown;  // by the program's callback
  RepairReport report;
};

StatusOr<RepairReport> RepairInDomain(const std::string& damaged,
                                      const std::string& directory,
                                      const RepairOptions& options) {
  const DbOptions db = {.env = options.env,
                        .file_mode = options.file_mode,
                        .directory_mode = options.directory_mode};
  RETURN_IF_ERROR(ToNodeOptions(directory, db).status());
  const auto call = std::make_shared<RepairCall>();
  call->options = options;
  if (options.env == Env::Posix()) {
    call->posix_env = NewPosixEnv(ModesOf(db));
    call->options.env = call->posix_env.get();
  }
  call->options.progress = [&options,
                            thrown = &call->thrown](const RepairProgress& now) {
    // Refused once the caller may have returned.
    const FaultDomain::Effect effect;
    bool continues = !effect.refused();
    if (!continues || options.progress == nullptr) return continues;
    *thrown =
        FaultDomain::RunCallback([&] { continues = options.progress(now); });
    return continues && thrown->ok();
  };
  const auto domain = std::make_shared<FaultDomain>();
  Status status =
      RunInDomain(domain.get(), [call, damaged, directory]() -> Status {
        ASSIGN_OR_RETURN(call->report, node::repair::RepairDirectory(
                                           damaged, directory, call->options));
        return Status::Ok();
      });
  if (domain->broken()) {
    domain->Abandon();
    return domain->error();
  }
  RETURN_IF_ERROR(call->thrown);
  if (!status.ok()) return status;
  return std::move(call->report);
}

}  // namespace
}  // namespace strata::embed

namespace strata {

StatusOr<RepairReport> RepairStore(const std::string& damaged,
                                   const std::string& directory,
                                   const RepairOptions& options) {
  return Contain(
      [&] { return embed::RepairInDomain(damaged, directory, options); });
}

}  // namespace strata
