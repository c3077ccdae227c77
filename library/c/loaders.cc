// The exported functions for bulk loads.
#include <memory>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "library/c/requests.h"
#include "library/c/store.h"
#include "strata/bulk_loader.h"

namespace strata::c {
namespace {

struct Loader : StoreUser {
  using Handle = strata_loader;
  static constexpr std::string_view kType = "strata_loader";

  Loader(const StorePtr& store, const BulkLoadOptions& options)
      : StoreUser(store), load(store->db(), options) {}

  Mutex mutex;
  BulkLoader load GUARDED_BY(mutex);
  // Memory ran out in a call, so part of a put may be pending.
  bool incomplete GUARDED_BY(mutex) = false;
};

template <typename Body>
const strata_error* WithLoader(const strata_loader* handle, const Body& body) {
  return With<Loader>(handle, [&](const std::shared_ptr<Loader>& loader) {
    const MutexLock lock(&loader->mutex);
    if (std::exchange(loader->incomplete, true)) {
      return FailedPreconditionError(
          "an earlier call ran out of memory, which ended the load");
    }
    Status status = body(&loader->load);
    loader->incomplete = false;
    return status;
  });
}

}  // namespace

extern "C" {

const strata_error* strata_loader_new(strata_db* db, uint64_t batch_puts,
                                      uint64_t batch_bytes,
                                      strata_loader** loader) {
  BulkLoadOptions options;
  if (batch_puts > 0) options.batch_puts = batch_puts;
  if (batch_bytes > 0) options.batch_bytes = batch_bytes;
  return With<Store>(db, loader, [&](const StorePtr& store) {
    return StatusOr<strata_loader*>(NewHandle<Loader>(store, options));
  });
}

const strata_error* strata_loader_put(strata_loader* loader, strata_bytes key,
                                      strata_bytes value) {
  return WithLoader(loader, [&](BulkLoader* load) -> Status {
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    ASSIGN_OR_RETURN(const std::string_view bytes, ToView(value, "value"));
    return load->Put(name, bytes);
  });
}

const strata_error* strata_loader_finish(strata_loader* loader,
                                         int64_t* revision) {
  if (revision != nullptr) *revision = 0;
  return WithLoader(loader, [&](BulkLoader* load) -> Status {
    ASSIGN_OR_RETURN(const Revision last, load->Finish());
    if (revision != nullptr) *revision = last.value();
    return Status::Ok();
  });
}

const strata_error* strata_loader_written(strata_loader* loader,
                                          uint64_t* puts) {
  return With<Loader>(loader, puts, [](const std::shared_ptr<Loader>& found) {
    const MutexLock lock(&found->mutex);
    return StatusOr<uint64_t>(found->load.written());
  });
}

}  // extern "C"
}  // namespace strata::c
