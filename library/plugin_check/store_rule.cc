// The rules that run real stores on the plug-in.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "library/plugin_check/rules.h"
#include "library/plugin_check/tasks.h"
#include "strata/db.h"

namespace strata::kit {
namespace {

using Stores = std::vector<std::unique_ptr<Db>>;

constexpr int kStores = 3;
constexpr int kUpdates = 8;  // by each store
// Each update adds one character to this key's value.
constexpr std::string_view kTally = "tally";
constexpr size_t kTotal = kStores * kUpdates;

StatusOr<std::unique_ptr<Db>> OpenStore(Trial& trial, int number) {
  DbOptions options;
  ASSIGN_OR_RETURN(options.replication, trial.Connect());
  options.replication_timeout = trial.options().patience;
  options.replication_snapshot_bytes = 64 << 10;
  return Db::Open(trial.directory() + "/" + std::to_string(number),
                  std::move(options));
}

Status ExpectTally(Db& db) {
  ASSIGN_OR_RETURN(const auto tally, db.Get(kTally));
  const size_t found = tally.has_value() ? (*tally)->value.size() : 0;
  if (found == kTotal) return Status::Ok();
  return Violation(Format("a store has {} of {} updates", found, kTotal));
}

Status UpdateConcurrently(Trial& trial, const Stores& stores) {
  ASSIGN_OR_RETURN(const auto watch,
                   stores[0]->Watch({.range = {.key = kTally}}));
  const Edit add = [](std::optional<std::string_view> now) {
    return std::string(now.value_or("")) + "|";
  };
  Tasks writers;
  for (const auto& store : stores) {
    writers.Start([&add, db = store.get()] {
      for (int i = 0; i < kUpdates; ++i) {
        RETURN_IF_ERROR(db->Update(kTally, add).status());
      }
      return Status::Ok();
    });
  }
  RETURN_IF_ERROR(writers.Join());
  for (const auto& store : stores) RETURN_IF_ERROR(ExpectTally(*store));
  for (size_t seen = 0; seen < kTotal;) {
    ASSIGN_OR_RETURN(const auto next, watch->Next(trial.options().patience));
    if (!next.has_value()) return Violation("a watch missed an update");
    seen += next->changes.size();
  }
  return Status::Ok();
}

Status ExpireALease(Trial& trial, const Stores& stores) {
  ASSIGN_OR_RETURN(const LeaseId lease, stores[1]->GrantLease(2));
  const auto put = stores[1]->Put({.key = "leased", .lease = lease});
  // On a very slow plug-in the lease has expired already.
  if (put.status().code() != Code::kNotFound) RETURN_IF_ERROR(put.status());
  return trial.Eventually(
      [&]() -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const auto record, stores[2]->Get("leased"));
        return !record.has_value();
      },
      "no store expired a lease");
}

Status PutFiller(Db& db) {
  return db.Put("filler", std::string(32 << 10, 'f')).status();
}

// A store trims after its second snapshot, and before it takes a third.
Status ProvokeTrimming(Trial& trial, const Task& write) {
  ASSIGN_OR_RETURN(const Instance log, trial.Connect());
  uint64_t newest = 0;
  int snapshots = 0;
  return trial.Eventually(
      [&]() -> StatusOr<bool> {
        RETURN_IF_ERROR(write());
        const auto index =
            log->FetchSnapshot([](std::string_view) { return Status::Ok(); });
        if (index.ok() && std::exchange(newest, *index) != *index) ++snapshots;
        return snapshots >= 3;
      },
      "the stores could not store snapshots");
}

Status RunStores(Trial& trial) {
  Stores stores(kStores);
  for (int i = 0; i < kStores; ++i) {
    ASSIGN_OR_RETURN(stores[i], OpenStore(trial, i));
  }
  RETURN_IF_ERROR(UpdateConcurrently(trial, stores));
  RETURN_IF_ERROR(ExpireALease(trial, stores));
  RETURN_IF_ERROR(stores.back()->Close());
  RETURN_IF_ERROR(
      ProvokeTrimming(trial, [&] { return PutFiller(*stores[0]); }));
  // A store that has fallen behind, and one with an empty directory.
  for (const int number : {kStores - 1, kStores}) {
    ASSIGN_OR_RETURN(const auto late, OpenStore(trial, number));
    RETURN_IF_ERROR(ExpectTally(*late));
    ASSIGN_OR_RETURN(const PutResult put, late->Put("late", "write"));
    ASSIGN_OR_RETURN(const auto seen, stores[0]->Get("late"));
    if (!seen.has_value() || (*seen)->mod_revision != put.revision) {
      return Violation("two stores disagree about a write's revision");
    }
  }
  return Status::Ok();
}

Status RunShortLived(Trial& trial) {
  return ProvokeTrimming(trial, [&] {
    ASSIGN_OR_RETURN(const auto db, OpenStore(trial, 0));
    RETURN_IF_ERROR(PutFiller(*db));
    return db->Close();
  });
}

Status InNewDirectory(Trial& trial, Status (*run)(Trial&)) {
  Env* const env = Env::Posix();
  if (trial.directory().empty() || env->Exists(trial.directory())) {
    return InvalidArgumentError(
        Format("the directory \"{}\" must be a path that does not exist",
               trial.directory()));
  }
  const Status status = RunCatching([&] { return run(trial); });
  const Status removed = env->RemoveAll(trial.directory());
  return status.ok() ? removed : status;
}

}  // namespace

Status CheckShortLived(Trial& trial) {
  return InNewDirectory(trial, RunShortLived);
}

Status CheckStores(Trial& trial) { return InNewDirectory(trial, RunStores); }

}  // namespace strata::kit
