#include "cmd/utl/utl.h"

#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "base/cli/completion.h"
#include "base/cli/help.h"
#include "base/cli/parse.h"
#include "base/format.h"
#include "base/loop.h"
#include "cmd/utl/archive/commands.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/keys/commands.h"
#include "cmd/utl/kine/commands.h"
#include "cmd/utl/readers/live_store.h"
#include "cmd/utl/records/commands.h"
#include "cmd/utl/repair/commands.h"
#include "cmd/utl/replication/commands.h"
#include "cmd/utl/rewrite/commands.h"
#include "cmd/utl/snapshot/commands.h"
#include "strata/version.h"

namespace strata::utl {
namespace {

constexpr char kAbout[] =
    "stratautl: inspects, verifies and restores Strata and etcd data "
    "directories. db keys, get, history, diff, ttl, export, hash and status "
    "also work "
    "while Strata has the directory open. A command changes nothing unless its "
    "help says so.";

constexpr char kFooter[] =
    "Exit status: 0 on success; 1 for damage (reported with file and offset),\n"
    "a file in use (with the process that holds it) or an invalid command\n"
    "line. As in etcdutl, its commands also use 4 for an unsupported format\n"
    "and 128 for invalid arguments. Example:\n\n"
    "  stratautl db check --data-dir /var/lib/etcd/default";

constexpr Duration kLockRetryInterval = std::chrono::milliseconds(100);

void AddCommands(Command* root) {
  Command* db = root->Add(
      "db <command>", "The db file: pages, buckets, keys and their history");
  db->notes = "Example:\n\n  stratautl db stats data/member/snap/db";
  AddDbCheck(db);
  AddDbStats(db);
  AddDbPages(db);
  AddDbPage(db);
  AddDbKeys(db);
  AddDbHistory(db);
  AddDbWrite(db);
  AddDbRevert(db);
  AddDbUndo(db);
  AddDbKeep(db);
  AddDbPurge(db);
  AddDbExport(db);
  AddDbImport(db);
  AddDbStatus(db);
  AddDbDump(db);
  AddDbAdvice(db);
  AddDbRepair(db);
  AddDbCopy(db);
  AddDbConvert(db);
  AddDbRewrite(db);
  AddDbCompact(db);
  Command* wal =
      root->Add("wal <command>", "The write-ahead log: segments and records");
  wal->notes = "Example:\n\n  stratautl wal dump --data-dir data";
  AddWalDump(wal);
  AddWalCheck(wal);
  AddWalRescue(wal);
  Command* archive = root->Add(
      "archive <command>", "A continuous backup: list, restore and verify it");
  archive->notes =
      "Example:\n\n  stratautl archive list file:///var/backups/strata";
  AddArchiveList(archive);
  AddArchiveRestore(archive);
  AddArchiveVerify(archive);
  Command* replication = root->Add(
      "replication <command>", "A store in PostgreSQL: import and export it");
  replication->notes =
      "Example:\n\n  stratautl replication import backup.db "
      "--replication-url postgres://db/strata";
  AddReplicationImport(replication);
  AddReplicationImportKine(replication);
  AddReplicationExport(replication);
  AddAuth(root);
  AddHashKv(root);
  AddSnapshot(root);
  AddDefrag(root);
  AddMigrate(root);
  Command* version =
      root->Add("version", "Print the program and API versions", kEtcdutlGroup);
  version->notes = "Example:\n\n  stratautl version";
  version->print = [](const auto& /*arguments*/) {
    // With a chain of operator+, gcc 12 wrongly reports -Warray-bounds here.
    std::string text = "stratautl version: ";
    text.append(kVersion).append("\nAPI version: 3.7\nGit SHA: ");
    text.append(SourceCommit()).append("\n");
    return text;
  };
  line::AddCompletion(root, kEtcdutlGroup);
  line::AddHelp(root, kEtcdutlGroup);
}

OutputFormat ParseFormat(const std::string& name) {
  const std::map<std::string, OutputFormat> formats = {
      {"simple", OutputFormat::kSimple},
      {"json", OutputFormat::kJson},
      {"table", OutputFormat::kTable},
      {"fields", OutputFormat::kFields}};
  const auto found = formats.find(name);
  return found == formats.end() ? OutputFormat::kUnsupported : found->second;
}

// Runs `command` again while another process holds a file lock that it needs,
// for up to `timeout`; 0 is no limit. Commands take their locks before they
// print or change anything.
line::Outcome RunWhenUnlocked(const Command& command, const Context& context,
                              Duration timeout) {
  const auto start = std::chrono::steady_clock::now();
  for (bool first = true;; first = false) {
    line::Outcome outcome = command.run(context);
    const Status& status = outcome.status();
    if (!IsLockHeld(status)) return outcome;
    if (timeout != Duration::zero() &&
        std::chrono::steady_clock::now() - start >= timeout) {
      return UnavailableError(
          Format("{}; stop that process, or wait with a longer --timeout",
                 status.message()));
    }
    if (first) *context.err << "waiting: " << status.message() << std::endl;
    std::this_thread::sleep_for(kLockRetryInterval);
  }
}

line::Outcome RunOnce(const Command& command, const Context& context) {
  line::Outcome outcome = command.run(context);
  if (!IsLockHeld(outcome.status())) return outcome;
  return outcome.status().WithMessage(
      Format("{}; stop that process, or wait for it with --timeout (snapshot "
             "save, and db keys, get, history, diff, ttl, hash and status work "
             "while Strata runs)",
             outcome.status().message()));
}

line::Outcome Dispatch(const std::vector<std::string>& words, Context context) {
  Command root("stratautl <command> [options]", kAbout);
  root.notes = kFooter;
  root.has_version_flag = true;
  std::string format = "simple";
  Duration timeout = std::chrono::seconds(10);
  root.flags.Add("write-out,w", &format, {"simple", "json", "table", "fields"},
                 "Format: simple, json, table or fields; in JSON a list has "
                 "one object per line");
  root.flags.Add(
      "timeout", &timeout,
      "How long to wait for a locked file; 0 is no limit. db, wal "
      "and auth wait only if this flag is given, except db put and del");
  AddCommands(&root);
  line::ParsedLine parsed = Parse(&root, words);
  if (parsed.version) parsed.command = root.Find("version");
  // Only etcdutl's commands succeed without a subcommand, as cobra has it.
  if (parsed.status.ok() && parsed.command != &root &&
      !parsed.command->commands().empty() &&
      parsed.command->group() != kEtcdutlGroup) {
    parsed.status = InvalidArgumentError("a subcommand is required");
  }
  if (const auto handled = HandleUsage(parsed, context.out)) return *handled;
  const auto& command = static_cast<const Command&>(*parsed.command);
  context.arguments = std::move(parsed.arguments);
  context.format = ParseFormat(format);
  if (command.group() != kEtcdutlGroup) {
    if (context.format == OutputFormat::kUnsupported)
      return UnsupportedFormat();
    // Scripts that write concurrently take turns.
    const bool writes = command.name() == "put" || command.name() == "del";
    if (!writes && !root.flags.Given("timeout")) {
      return RunOnce(command, context);
    }
  }
  return RunWhenUnlocked(command, context, timeout);
}

}  // namespace

int Run(const std::vector<std::string>& arguments, const Context& context) {
  return line::Report(Dispatch(arguments, context), context.out, context.err);
}

}  // namespace strata::utl
