// stratabench: benchmarks for disks, embedded engines and clusters.

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "base/cli/completion.h"
#include "base/cli/help.h"
#include "base/cli/parse.h"
#include "base/cli/process.h"
#include "bench/cluster/commands.h"
#include "bench/commands/compare.h"
#include "bench/commands/context.h"
#include "bench/commands/disk.h"
#include "bench/commands/run.h"
#include "bench/commands/sweep.h"
#include "bench/history/command.h"
#include "bench/keep/command.h"
#include "bench/raft/command.h"
#include "strata/version.h"

namespace strata::bench {
namespace {

constexpr char kAbout[] =
    "stratabench: benchmarks for disks, embedded key-value stores and "
    "etcd-compatible clusters. It verifies every read, and tells differences "
    "from noise.";

constexpr char kNotes[] = R"(Examples:

    stratabench disk /var/lib/strata
    stratabench run ycsb --engine strata,leveldb,rocksdb,lmdb --html ycsb.html
    stratabench sweep ycsb-a --vary page-size=4KiB,16KiB
    stratabench run kubernetes --nodes 5000 --server stratad --server etcd
    stratabench compare before.json after.json

Exit status: 0 on success, 1 for an error or a wrong result, 2 if a criterion
is not met, and 130 after an interrupt.)";

constexpr int kInterruptedStatus = 130;

std::atomic<bool> interrupted = false;

void CatchInterrupts() {
  const auto handler = [](int /*signal*/) { interrupted = true; };
  std::signal(SIGINT, handler);
  std::signal(SIGTERM, handler);
  if (std::signal(SIGHUP, handler) == SIG_IGN) {
    std::signal(SIGHUP, SIG_IGN);  // under nohup
  }
}

std::string ShellWord(const std::string& word) {
  constexpr char kPlain[] =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=_";
  if (!word.empty() && word.find_first_not_of(kPlain) == std::string::npos) {
    return word;
  }
  std::string quoted = "'";
  for (const char byte : word) {
    quoted += byte == '\'' ? "'\\''" : std::string(1, byte);
  }
  return quoted + "'";
}

// Reports are passed around, so they must not have the credentials.
std::string CommandLine(const std::vector<std::string>& words) {
  std::string line = "stratabench";
  bool secret = false;
  for (const std::string& word : words) {
    const std::string name = word.substr(0, word.find('='));
    const bool names_secret =
        name == "--user" || name == "--password" || name == "--auth-jwt-token";
    line += " ";
    line += secret                         ? "REDACTED"
            : names_secret && name != word ? name + "=REDACTED"
                                           : ShellWord(word);
    secret = !secret && names_secret && name == word;
  }
  return line;
}

void AddCommands(Command* root) {
  AddRun(root, WithRaftWorkload(WithHistoryWorkload(
                   WithKeepWorkloads(ClusterRunExtension()))));
  AddDisk(root);
  AddSweep(root);
  AddCompare(root);
  AddRecord(root);
  AddReplay(root);
  root->Add("version", "Print the version")->print = [](const auto&) {
    std::string text = "stratabench version: ";
    text.append(kVersion).append("\nGit SHA: ").append(SourceCommit());
    return text + "\n";
  };
  line::AddCompletion(root, "Commands");
  line::AddHelp(root, "Commands");
}

// The parser counts swapped letters as two mistakes, too many for a short name.
void SuggestCommand(const Command& root, const std::string& word,
                    Status* status) {
  std::string message = status->message();
  if (!message.starts_with("unknown command") ||
      message.contains("Did you mean")) {
    return;
  }
  for (const std::string& name : root.SubcommandNames()) {
    if (!std::ranges::is_permutation(name, word)) continue;
    message.append("\n\nDid you mean this?\n\t").append(name).append("\n");
    *status = InvalidArgumentError(message);
    return;
  }
}

line::Outcome Dispatch(const std::vector<std::string>& words) {
  Command root("stratabench <command> [flags]", kAbout);
  root.notes = kNotes;
  root.has_version_flag = true;
  AddCommands(&root);
  line::ParsedLine parsed = line::Parse(&root, words);
  if (!words.empty()) SuggestCommand(root, words[0], &parsed.status);
  if (parsed.version) parsed.command = root.Find("version");
  if (const auto handled = HandleUsage(parsed, &std::cout)) return *handled;
  Monitor monitor(isatty(STDERR_FILENO) != 0 ? &std::cerr : nullptr,
                  &interrupted);
  FlagUse flags(&parsed.command->flags);
  Context context{.out = &std::cout,
                  .err = &std::cerr,
                  .monitor = &monitor,
                  .flags = &flags,
                  .command_line = CommandLine(words),
                  .arguments = std::move(parsed.arguments)};
  CatchInterrupts();
  return static_cast<const Command*>(parsed.command)->run(context);
}

}  // namespace
}  // namespace strata::bench

int main(int argc, char** argv) {
  strata::line::CheckedOutput output;
  const strata::line::Outcome outcome =
      strata::bench::Dispatch(strata::line::TakeArguments(argc, argv));
  const int status = strata::line::Report(outcome, &std::cout, &std::cerr);
  const bool canceled = strata::bench::interrupted && !outcome.status().ok();
  return output.Finish(canceled ? strata::bench::kInterruptedStatus : status);
}
