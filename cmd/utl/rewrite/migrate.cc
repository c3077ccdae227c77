#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/cli/numbers.h"
#include "base/format.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/log_check.h"
#include "cmd/utl/rewrite/commands.h"
#include "engine/backends/backend_dir.h"
#include "engine/meta.h"
#include "node/state/command.h"

namespace strata::utl {
namespace {

struct MigrateArguments {
  std::string data_dir;
  std::string target;
  bool force = false;
};

// A release of etcd, without its patch number.
struct SchemaVersion {
  uint64_t major = 0;
  uint64_t minor = 0;

  // Parses "3.6.0".
  static std::optional<SchemaVersion> Parse(const std::string& text) {
    if (std::ranges::count(text, '.') < 2) return std::nullopt;
    const size_t dot = text.find('.');
    const auto first = line::ParseUint(text.substr(0, dot), 10);
    const auto second = line::ParseUint(
        text.substr(dot + 1, text.find('.', dot + 1) - dot - 1), 10);
    if (!first.ok() || !second.ok()) return std::nullopt;
    return SchemaVersion{*first, *second};
  }
  std::string Short() const {
    return std::to_string(major) + "." + std::to_string(minor);
  }
  // As a field of etcdutl's log.
  std::string Field() const {
    return Format("\t{{\"storage-version\": \"{}\"}}", Short());
  }
  std::string Full() const { return Short() + ".0"; }

  friend auto operator<=>(const SchemaVersion&, const SchemaVersion&) = default;
};

constexpr SchemaVersion kOldestVersion = {3, 5};
constexpr SchemaVersion kFirstStoredVersion = {3, 6};
constexpr SchemaVersion kNewestVersion = {3, 7};

StatusOr<SchemaVersion> ParseTarget(const std::string& text) {
  if (std::ranges::count(text, '.') != 1) {
    return InvalidArgumentError(
        Format("wrong target version format, expected \"X.Y\", got \"{}\"",
               Printable(text)));
  }
  const size_t dot = text.find('.');
  for (const std::string& part : {text.substr(0, dot), text.substr(dot + 1)}) {
    RETURN_IF_ERROR(line::ParseInt(part, 10).status().WithContext(
        "failed to parse target version"));
  }
  const auto target =
      SchemaVersion::Parse(text + ".0").value_or(SchemaVersion());
  if (target < kOldestVersion) {
    return InvalidArgumentError(
        Format("target version \"{}\" not supported. Minimal \"3.5\"",
               target.Short()));
  }
  return target;
}

// From 3.6 on the version is stored. 3.5 is recognized by the term that it
// stores.
StatusOr<SchemaVersion> DetectVersion(engine::Backend* backend) {
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  ASSIGN_OR_RETURN(const auto stored, view->Get(engine::Table::kMeta,
                                                engine::meta::kStorageVersion));
  const auto version = SchemaVersion::Parse(std::string(stored.value_or("")));
  if (version) return *version;
  ASSIGN_OR_RETURN(const auto term,
                   view->Get(engine::Table::kMeta, engine::meta::kTerm));
  if (term && *term != engine::meta::EncodeNumber(0)) return kOldestVersion;
  return FailedPreconditionError(
      "cannot detect storage schema version: missing term information; run "
      "the member at version 3.5 or later first");
}

// The oldest release that can replay the log from its last committed snapshot.
// The only request that 3.5 does not know is the one that tests this check.
StatusOr<SchemaVersion> VersionOfLog(const Context& context,
                                     const std::string& directory) {
  ASSIGN_OR_RETURN(const LogReport log,
                   CheckLog(context, directory, LogIndex()));
  if (!log.whole()) return log.faults.front();
  LogIndex snapshot;
  for (const WalSnapshot& each : log.snapshots) {
    if (each.index <= log.hard_state.commit) snapshot = each.index;
  }
  SchemaVersion needed = kOldestVersion;
  for (const raft::Entry& entry : log.entries) {
    if (entry.index <= snapshot) continue;
    ASSIGN_OR_RETURN(const auto decoded, node::DecodeCommand(entry));
    const auto* request =
        std::get_if<etcdserverpb::InternalRaftRequest>(&decoded);
    if (request == nullptr || !request->has_downgrade_version_test()) continue;
    const auto named =
        SchemaVersion::Parse(request->downgrade_version_test().ver());
    needed = std::max({needed, kFirstStoredVersion, named.value_or(needed)});
  }
  return needed;
}

// The reasons to refuse that --force overrides, with etcdutl's text.
Status CheckMigration(SchemaVersion current, SchemaVersion target,
                      SchemaVersion log) {
  if (current.major != target.major) {
    return FailedPreconditionError(
        "cannot create migration plan: changing major storage version is not "
        "supported");
  }
  for (const SchemaVersion version : {current, target}) {
    if (kNewestVersion < version || version < kOldestVersion) {
      return FailedPreconditionError(Format(
          "cannot create migration plan: version \"{}\" is not supported",
          version.Full()));
    }
  }
  if (target < current && target < log) {
    return FailedPreconditionError(Format(
        "cannot downgrade storage, WAL contains newer entries, as the target "
        "version ({}) is lower than the version ({}) detected from WAL logs",
        target.Full(), log.Full()));
  }
  return Status::Ok();
}

StatusOr<std::unique_ptr<engine::Backend>> OpenExisting(
    Env* env, const std::string& data_dir) {
  ASSIGN_OR_RETURN(const auto kind, engine::FindBackend(env, SnapIn(data_dir)));
  if (!kind)
    return NotFoundError(Format("{}: no such file", DatabaseIn(data_dir)));
  engine::BackendOptions options = {.kind = *kind};
  options.btree.initial_mmap_bytes = 0;
  return engine::OpenBackend(env, SnapIn(data_dir), options, Logger::Null());
}

line::Outcome Migrate(const Context& context, const MigrateArguments& options) {
  const StatusOr<SchemaVersion> target = ParseTarget(options.target);
  if (!target.ok()) return {target.status(), line::Exit::kBadArguments};
  ASSIGN_OR_RETURN(const auto backend,
                   OpenExisting(context.env, options.data_dir));
  ASSIGN_OR_RETURN(const SchemaVersion current, DetectVersion(backend.get()));
  // Like etcdutl, reports on stderr and prints nothing on stdout.
  if (current == *target) {
    *context.err << "storage version up-to-date" << current.Field() << "\n";
    return {};
  }
  ASSIGN_OR_RETURN(const SchemaVersion log,
                   VersionOfLog(context, WalIn(options.data_dir)));
  const Status allowed = CheckMigration(current, *target, log);
  if (!options.force) RETURN_IF_ERROR(allowed);
  engine::Batch batch;
  const bool stored = !(*target < kFirstStoredVersion);
  if (stored) {
    batch.Put(engine::Table::kMeta, engine::meta::kStorageVersion,
              target->Full());
  } else {
    batch.Erase(engine::Table::kMeta, engine::meta::kStorageVersion);
  }
  RETURN_IF_ERROR(backend->Write(batch));
  RETURN_IF_ERROR(backend->Sync());
  if (allowed.ok()) {
    *context.err << "updated storage version" << target->Field() << "\n";
  } else {
    *context.err << allowed.message() << "\nforcefully "
                 << (stored ? Format("set storage version{}", target->Field())
                            : "cleared storage version")
                 << "\n";
  }
  return {};
}

}  // namespace

void AddMigrate(Command* root) {
  auto options = std::make_shared<MigrateArguments>();
  Command* command =
      root->Add("migrate",
                "CHANGES THE FILE: set the storage version for an etcd release",
                kEtcdutlGroup);
  line::Flags* const flags = &command->flags;
  flags
      ->Add("data-dir", &options->data_dir,
            "Data directory, not in use by a server")
      ->required = true;
  flags
      ->Add("target-version", &options->target, {"3.5", "3.6", "3.7"},
            "3.5, 3.6 or 3.7")
      ->required = true;
  flags->Add("force", &options->force,
             "Set the version even if it is unknown or the log has newer "
             "entries; not recommended");
  command->notes =
      "Like etcdutl, it leaves the cluster version as it is: lower that "
      "first,\n"
      "with `stratactl downgrade enable`. Example:\n\n"
      "  stratautl migrate --data-dir /var/lib/etcd/default --target-version "
      "3.5";
  SetRun(command, options, Migrate);
}

}  // namespace strata::utl
