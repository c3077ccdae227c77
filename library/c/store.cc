// The exported functions that open, close and maintain a store.
#include "library/c/store.h"

#include "base/format.h"
#include "base/strings.h"
#include "library/c/options.h"
#include "library/c/requests.h"
#include "strata/client.h"
#include "strata/prefixed.h"

namespace strata::c {
namespace {

struct Stats : Object {
  strata_stats stats = {};
};

StatusOr<const strata_stats*> GetStoreStats(const StorePtr& store) {
  ASSIGN_OR_RETURN(const DbStats stats, store->db()->GetStats());
  const auto object = std::make_shared<Stats>();
  object->stats = {.revision = stats.revision.value(),
                   .oldest_revision = stats.oldest_revision.value(),
                   .keys = stats.keys,
                   .leases = stats.leases,
                   .file_bytes = stats.file_bytes,
                   .live_bytes = stats.live_bytes,
                   .unflushed_bytes = stats.unflushed_bytes};
  return Publish(&object->stats, object);
}

}  // namespace

extern "C" {

const strata_error* strata_open(const char* directory,
                                const char* const* options, strata_db** db) {
  return Create(db, [&]() -> StatusOr<strata_db*> {
    RETURN_IF_ERROR(CheckLocation("directory", directory));
    ASSIGN_OR_RETURN(DbOptions parsed, ParseDbOptions(options));
    ASSIGN_OR_RETURN(auto opened, Db::Open(directory, parsed));
    return static_cast<strata_db*>(RegisterHandle(
        std::make_shared<Store>(std::move(opened), parsed.shared)));
  });
}

const strata_error* strata_connect(const char* endpoints,
                                   const char* const* options, strata_db** db) {
  return Create(db, [&]() -> StatusOr<strata_db*> {
    RETURN_IF_ERROR(CheckLocation("endpoints", endpoints));
    ASSIGN_OR_RETURN(ClientOptions parsed, ParseClientOptions(options));
    parsed.endpoints = Split(endpoints, ',');
    ASSIGN_OR_RETURN(auto client, Client::Connect(parsed));
    return NewHandle<Store>(std::move(client));
  });
}

const strata_error* strata_prefixed(strata_db* db, strata_bytes prefix,
                                    strata_db** prefixed) {
  return With<Store>(
      db, prefixed, [&](const StorePtr& store) -> StatusOr<strata_db*> {
        ASSIGN_OR_RETURN(const std::string_view text, ToView(prefix, "prefix"));
        return NewHandle<Store>(Prefixed(store->db(), text), store);
      });
}

const strata_error* strata_by(strata_db* db, strata_bytes author,
                              strata_db** authored) {
  return With<Store>(
      db, authored, [&](const StorePtr& store) -> StatusOr<strata_db*> {
        ASSIGN_OR_RETURN(const std::string_view name, ToView(author, "author"));
        if (name.size() > kAuthorBytesMax) {
          return InvalidArgumentError(Format(
              "an author's name may have at most {} bytes", kAuthorBytesMax));
        }
        return NewHandle<Store>(store->db()->By(name), store);
      });
}

const strata_error* strata_close(strata_db* db) {
  return Guard([&]() -> Status {
    ASSIGN_OR_RETURN(const StorePtr store, Find<Store>(db));
    return store->Close();
  });
}

const strata_error* strata_get_stats(strata_db* db,
                                     const strata_stats** stats) {
  return With<Store>(db, stats, GetStoreStats);
}

const strata_error* strata_revision(strata_db* db, int64_t* revision) {
  return With<Store>(
      db, revision, [](const StorePtr& store) -> StatusOr<int64_t> {
        ASSIGN_OR_RETURN(const Revision now, store->db()->CurrentRevision());
        return now.value();
      });
}

const strata_error* strata_compact(strata_db* db, int64_t revision) {
  return With<Store>(db, [&](const StorePtr& store) {
    return store->db()->Compact(Revision(revision));
  });
}

const strata_error* strata_snapshot(strata_db* db, const char* path) {
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    RETURN_IF_ERROR(CheckLocation("path", path));
    return store->db()->Snapshot(path);
  });
}

const strata_error* strata_shrink(strata_db* db) {
  return With<Store>(db, [](const StorePtr& store) -> Status {
    return store->db()->Shrink().status();
  });
}

const strata_error* strata_refresh(strata_db* db) {
  return With<Store>(
      db, [](const StorePtr& store) { return store->db()->Refresh(); });
}

}  // extern "C"
}  // namespace strata::c
