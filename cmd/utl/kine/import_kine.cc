#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/logger.h"
#include "cmd/utl/kine/commands.h"
#include "cmd/utl/replication/transfer.h"
#include "engine/backends/btree_backend.h"
#include "engine/key_value.h"
#include "engine/store/lease_table.h"
#include "extras/imports/kine/kine_table.h"

namespace strata::utl {
namespace {

constexpr uint64_t kKineBatchBytes = 4 << 20;
constexpr Duration kKinePollInterval = std::chrono::milliseconds(200);

struct ImportKineOptions {
  std::string url = {};
  // A Kubernetes API server writes at least every ten seconds.
  Duration quiet_period = std::chrono::seconds(15);
  std::string from_prefix = "/registry";
  std::string to_prefix = {};  // empty: the keys stay as they are
  TransferOptions transfer = {};
};

// These providers of Kubernetes authenticate a value together with its key.
bool IsBoundToItsKey(std::string_view value) {
  return value.starts_with("k8s:enc:aesgcm:") ||
         value.starts_with("k8s:enc:kms:");
}

// Visits the keys, with those in the folder `from` moved to the folder `to`.
Status ForEachMovedKey(KineTable* table, std::string from, std::string to,
                       const KineTable::Visitor& visit) {
  if (to.empty()) return table->ForEachKey(visit);
  for (std::string* folder : {&from, &to}) {
    if (!folder->ends_with('/')) *folder += '/';
  }
  bool found = false;
  RETURN_IF_ERROR(table->ForEachKey([&](KeyValue kv) {
    if (!kv.key.starts_with(from)) {
      if (!kv.key.starts_with(to)) return visit(kv);
      return FailedPreconditionError(
          Format("kine's key {} is under --to-prefix already, where a moved "
                 "key could replace it; choose another prefix",
                 Printable(kv.key)));
    }
    found = true;
    if (from != to && IsBoundToItsKey(kv.value)) {
      return FailedPreconditionError(
          Format("Kubernetes cannot decrypt values of aesgcm or kms under "
                 "another prefix, such as {}; store them unencrypted first, or "
                 "omit --to-prefix",
                 Printable(kv.key)));
    }
    const std::string key = to + std::string(kv.key.substr(from.size()));
    kv.key = key;
    return visit(kv);
  }));
  if (found) return Status::Ok();
  return FailedPreconditionError(
      Format("kine has no key under {}; set --from-prefix to the API server's "
             "--etcd-prefix",
             Printable(from)));
}

// Writes the keys and their leases to a new database, and returns the number of
// keys.
StatusOr<uint64_t> CopyKeys(const Context& context, KineTable* table,
                            const ImportKineOptions& options,
                            const std::string& path, Transfer* transfer) {
  ASSIGN_OR_RETURN(
      const auto database,
      engine::OpenBtreeBackend(context.env, path,
                               {.initial_mmap_bytes = 0, .fsync = false},
                               Logger::Null()));
  engine::Batch batch;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t written = 0;
  const auto add = [&](const KeyValue& kv) {
    const engine::RevisionKey at({.main = kv.mod_revision}, false);
    const std::string record = engine::EncodeKeyValue(kv);
    batch.Put(engine::Table::kKey, at.view(), record);
    if (kv.lease != LeaseId()) {
      batch.Put(engine::Table::kLease, engine::LeaseRecordKey(kv.lease),
                engine::EncodeLeaseRecord(
                    {.id = kv.lease, .ttl_seconds = kv.lease.value()}));
    }
    ++keys;
    bytes += at.view().size() + record.size();
    if (bytes - written < kKineBatchBytes) return Status::Ok();
    RETURN_IF_ERROR(database->Write(batch));
    batch.Clear();
    written = bytes;
    return transfer->Report("reading kine's table", bytes, 0);
  };
  RETURN_IF_ERROR(
      ForEachMovedKey(table, options.from_prefix, options.to_prefix, add));
  RETURN_IF_ERROR(database->Write(batch));
  return keys;
}

Status ImportKine(const Context& context, const ImportKineOptions& options,
                  Transfer* transfer) {
  ASSIGN_OR_RETURN(const auto table,
                   KineTable::Open(options.url, transfer->stop()));
  if (const std::string warning = table->Warning(); !warning.empty())
    *context.err << "warning: " << warning << "\n";
  const auto until = postgres::DeadlineAfter(options.quiet_period);
  while (!postgres::HasPassed(until)) {
    RETURN_IF_ERROR(transfer->Report("checking that kine has stopped", 0, 0));
    RETURN_IF_ERROR(table->CheckUnused());
    std::this_thread::sleep_for(kKinePollInterval);
  }
  // Without the history, a watch from any of kine's revisions must fail, and
  // one from the compacted revision would not.
  const node::RestoreOptions source = {.snapshot = transfer->ScratchPath("db"),
                                       .move_snapshot = true,
                                       .new_revision = table->revision() + 1};
  ASSIGN_OR_RETURN(const uint64_t keys, CopyKeys(context, table.get(), options,
                                                 source.snapshot, transfer));
  return transfer->Import(
      source, {.confirm = [&table] { return table->CheckUnused(); }},
      {{"keys", keys}});
}

line::Outcome RunImportKine(const Context& context,
                            const ImportKineOptions& options) {
  // libpq would fall back to its defaults.
  if (options.url.empty()) return InvalidArgumentError("KINE_URL is empty");
  return Transfer::Run(context, options.transfer, [&](Transfer* transfer) {
    return ImportKine(context, options, transfer);
  });
}

}  // namespace

void AddReplicationImportKine(Command* replication) {
  auto options = std::make_shared<ImportKineOptions>();
  Command* command = replication->Add(
      "import-kine", "Seed an empty database from kine's table");
  command->positionals
      .Add("KINE_URL", &options->url,
           "kine's database, as in k3s's --datastore-endpoint, or its SQLite "
           "file")
      ->required = true;
  Transfer::AddFlags(&options->transfer, command);
  command->flags.Add("quiet-period", &options->quiet_period,
                     "How long the table must be unused before it is read");
  command->flags.Add("to-prefix", &options->to_prefix,
                     "Put the keys under this prefix instead of --from-prefix");
  command->flags.Add("from-prefix", &options->from_prefix,
                     "The prefix that --to-prefix replaces");
  command->notes =
      "Stop every k3s server and kine first. If you copy an SQLite file,\n"
      "copy its directory. Always writes to Strata's database in PostgreSQL,\n"
      "which may be kine's, and does not change kine's table. Keys, values,\n"
      "their revisions and leases are kept; the history is not. After an\n"
      "interruption, run it again. Example:\n\n"
      "  stratautl replication import-kine postgres://k3s@db/kubernetes \\\n"
      "    --replication-url postgres://k3s@db/kubernetes";
  SetRun(command, options, RunImportKine);
}

}  // namespace strata::utl
