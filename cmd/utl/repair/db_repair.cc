#include <algorithm>

#include "base/bytes.h"
#include "base/env.h"
#include "base/format.h"
#include "base/posix/owner.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/repair/commands.h"
#include "node/common/layout.h"
#include "node/repair/repair.h"
#include "node/repair/report_file.h"

namespace strata::utl {
namespace {

// The store was written, but something is lost or uncertain.
// Of each list, unless the output is JSON.
constexpr size_t kRepairLinesShown = 20;

struct RepairArguments {
  std::string data_dir;
  std::string to;
  RepairOptions repair;
};

std::string ReportLine(const RepairReport::Key& key) {
  return Format("{} (revision {})", Printable(key.key), key.revision);
}
std::string ReportLine(const RepairReport::Revisions& range) {
  return std::to_string(range.first.value()) +
         (range.first == range.last ? "" : Format(" to {}", range.last));
}
std::string ReportLine(const std::string& text) { return text; }

template <typename Item>
void PrintReportList(const Context& context, const char* title,
                     const std::vector<Item>& items) {
  if (items.empty()) return;
  *context.out << "\n" << title << ":\n";
  for (size_t i = 0; i < std::min(items.size(), kRepairLinesShown); ++i) {
    *context.out << "  " << ReportLine(items[i]) << "\n";
  }
  if (items.size() > kRepairLinesShown)
    *context.out << "  and more, which the saved report lists\n";
}

void PrintRepairReport(const Context& context, const std::string& directory,
                       const RepairReport& report) {
  if (context.format == OutputFormat::kJson)
    return PrintFields(context, node::repair::WholeReport(directory, report));
  PrintFields(context, node::repair::ReportSummary(directory, report));
  PrintReportList(context, "Damage", report.faults);
  PrintReportList(context, "Lost keys, which the new store has as deleted",
                  report.lost_keys);
  PrintReportList(context,
                  "Uncertain keys, which may have been changed or deleted",
                  report.uncertain_keys);
  PrintReportList(context, "Revisions with a lost value",
                  report.lost_revisions);
  PrintReportList(context, "Lost versions, which are gaps in the history",
                  report.lost_versions);
  PrintReportList(context,
                  "Keys that have lost their deadline, if they had one",
                  report.uncertain_deadlines);
  PrintReportList(context, "Revisions that may lack changes of unknown keys",
                  report.uncertain_revisions);
  PrintReportList(context, "Tables that may be incomplete",
                  report.incomplete_tables);
  PrintReportList(context, "Warnings", report.warnings);
}

StatusOr<RepairReport> RepairWithProgress(const Context& context,
                                          const RepairArguments& arguments) {
  Progress progress(context, "repair", "", 0);
  RepairOptions options = arguments.repair;
  options.env = context.env;
  options.progress = [&progress](const RepairProgress& now) {
    progress.Say(
        now.step +
        (now.total == 0 ? "" : Format(", {}%", now.done * 100 / now.total)));
    return true;
  };
  return node::repair::RepairDirectory(arguments.data_dir, arguments.to,
                                       options);
}

line::Outcome RunRepair(const Context& context,
                        const RepairArguments& arguments) {
  ASSIGN_OR_RETURN(const RepairReport report,
                   RepairWithProgress(context, arguments));
  PrintRepairReport(context, arguments.to, report);
  const std::string path = JoinPath(arguments.to, node::layout::kRepairReport);
  if (context.env->Exists(path))
    *context.err << "The report is saved in " << path << "\n";
  *context.err << RootOwnerNote(context.env, arguments.to);
  return line::Outcome::Silently(report.complete ? 0 : kExitIncompleteRepair);
}

}  // namespace

void AddDbRepair(Command* db) {
  auto arguments = std::make_shared<RepairArguments>();
  RepairOptions& repair = arguments->repair;
  Command* command = db->Add(
      "repair", "Write a working store from what is intact in a damaged one");
  line::Flags& flags = command->flags;
  flags
      .Add("data-dir", &arguments->data_dir,
           "The damaged directory, not in use, or backup; only read")
      ->required = true;
  flags.Add("to", &arguments->to, "The new data directory")->required = true;
  flags.Add("wal-dir", &repair.wal_dir,
            "The damaged member's --wal-dir, if it has one");
  flags.Add("quorum-lost", &repair.quorum_lost,
            "Repair a cluster's member, as a new cluster of one");
  flags.Add("disable-auth", &repair.disable_auth,
            "Turn authentication off in the new store");
  flags.Add("keep-revision", &repair.keep_revision,
            "Do not move the revision ahead if writes may be lost; only safe "
            "if no client has seen them");
  flags.Add("max-listed", &repair.max_listed,
            "Maximum length of each list in the report");
  command->notes =
      "Uses the intact pages, the index files and the log, and reports the "
      "keys\n"
      "and revisions that are lost or uncertain. Exits with 0 if there are "
      "none,\n"
      "with 7 if the new store is incomplete, and with 1 if none was written.\n"
      "Example:\n\n"
      "  stratautl db repair --data-dir data --to data.new";
  SetRun(command, arguments, RunRepair);
}

}  // namespace strata::utl
