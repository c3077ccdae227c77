#include "library/embedded/open.h"

#include <utility>

#include "library/db/guard/guarded_db.h"
#include "library/db/txn/view_reads.h"
#include "library/embedded/directory.h"
#include "library/embedded/local_db.h"
#include "library/embedded/open_shared.h"
#include "library/embedded/read_only_db.h"
#include "node/above_store.h"

namespace strata::embed {
namespace {

// protobuf builds its process-wide descriptors on first use, and a failed
// allocation would damage them permanently. So they are built at load time.
bool BuildImports(const google::protobuf::FileDescriptor* file) {
  for (int i = 0; i < file->dependency_count(); ++i)
    BuildImports(file->dependency(i));
  return true;
}
[[maybe_unused]] const bool kDescriptorsBuilt =
    BuildImports(etcdserverpb::InternalRaftRequest::descriptor()->file()) &&
    etcdserverpb::RangeRequest::descriptor() != nullptr;

// The data, the revision that is shown, or the plug-in would be gone.
bool MayReopen(const DbOptions& options) {
  return !options.in_memory && !options.read_only &&
         options.replication == nullptr;
}

StatusOr<std::unique_ptr<Db>> OpenLocal(const std::string& directory,
                                        const DbOptions& options) {
  auto db = std::make_unique<LocalDb>(options);
  RETURN_IF_ERROR(db->Start(directory));
  FaultDomain::Current()->CountCallsWith(db->CallProbe());
  return db;
}

}  // namespace

DbOptions GuardedOptions(DbOptions options,
                         const api::Guard::Opening& opening) {
  options.logger = opening.logger;
  if (opening.again)
    options.create_if_missing = options.error_if_exists = false;
  options.on_fatal = [domain = FaultDomain::Current(), logger = options.logger,
                      on_fatal =
                          std::move(options.on_fatal)](const Status& error) {
    if (IsShortage(error)) return domain->Fail(error);
    const FaultDomain::Effect effect(domain);
    if (effect.refused() || on_fatal == nullptr) return;
    const Status ran = FaultDomain::RunCallback([&] { on_fatal(error); });
    if (!ran.ok()) logger->Error("on_fatal failed", {{"error", ran}});
  };
  return options;
}

StatusOr<std::unique_ptr<Db>> OpenGuarded(std::string directory,
                                          DbOptions options, MakeDb make) {
  ASSIGN_OR_RETURN(const auto pinned, PinStore(&directory, &options));
  if (options.create_if_missing && MayReopen(options)) {
    RETURN_IF_ERROR(node::CheckNotAboveStore(options.env, directory));
  }
  auto db = std::make_unique<api::GuardedDb<Db>>(api::Guard::Options{
      .open =
          [directory, options,
           make = std::move(make)](const api::Guard::Opening& opening) {
            return make(directory, GuardedOptions(options, opening));
          },
      .logger = options.logger,
      .may_reopen = MayReopen(options),
      .after_close =
          [pinned] {
            if (pinned != nullptr) pinned->Unpin();
          }});
  const auto try_open = [&] { return db->guard()->Open(); };
  const bool may_create =
      pinned != nullptr && options.create_if_missing && MayReopen(options);
  RETURN_IF_ERROR(OpenWhenFree(directory, options, [&] {
    return may_create ? ExcludeOtherCreators(options.env, directory, try_open)
                      : try_open();
  }));
  const auto find_local = [&](Db& opened) {
    if (api::Unprefixed::LocalStoreOf(&opened) != nullptr)
      db->OfferLocalStore();
    return Status::Ok();
  };
  RETURN_IF_ERROR(db->guard()->Run(api::CallKind::kRead, find_local));
  return db;
}

}  // namespace strata::embed

namespace strata {

StatusOr<std::unique_ptr<Db>> Db::Open(const std::string& directory,
                                       DbOptions options) {
  const auto make = options.read_only ? embed::OpenReadOnly : embed::OpenLocal;
  const bool read_only = options.read_only;
  const bool is_exclusive = !options.read_only && !options.shared;
  return Contain([&] {
    auto db = options.shared
                  ? embed::shared::OpenShared(directory, std::move(options))
                  : embed::OpenGuarded(directory, std::move(options), make);
    if (db.ok() && read_only) api::ReadTransactionsFromViews(db->get());
    if (const Status& error = db.status(); IsDamage(error)) {
      // NotFound, for a part of the log, would mean that there is no store.
      db = Status(Code::kDataLoss, error.message(), error.reason())
               .WithHint(error.hint())
               .AsEmbedded();
    } else if (is_exclusive && error.reason() == Reason::kLockHeld &&
               error.hint().empty()) {
      db = error.WithHint(
          "to read a store that is open, set read_only; to wait for it, set "
          "lock_timeout; to write from several processes, set shared in all "
          "of them");
    }
    return db;
  });
}

}  // namespace strata
