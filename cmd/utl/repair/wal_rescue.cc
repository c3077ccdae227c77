#include <optional>

#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/repair/commands.h"
#include "wal/program/rescue.h"

namespace strata::utl {
namespace {

struct RescueArguments {
  Target target;
  std::string to;
};

void PrintRescue(const Context& context, const std::string& to,
                 const wal::RescueReport& report) {
  Json json = {{"directory", to},
               {"complete", report.complete()},
               {"first", report.first},
               {"next", report.next},
               {"rescued", report.rescued}};
  if (context.format == OutputFormat::kJson) {
    json["may_end_early"] = report.may_end_early;
    json["lost"] = Json::array();
    for (const auto& [first, last] : report.lost) {
      json["lost"].push_back({{"first", first}, {"last", last}});
    }
    json["found"] = report.faults;
    *context.out << Dump(json) << "\n";
    return;
  }
  for (const std::string& fault : report.faults) *context.out << fault << "\n";
  for (const auto& [first, last] : report.lost) {
    *context.out << "lost: position " << first;
    if (last > first) *context.out << " to " << last;
    *context.out << (last < report.first ? ", unless dropped before\n"
                                         : ", empty in the new log\n");
  }
  if (report.may_end_early) {
    *context.out << "lost: perhaps further records, from position "
                 << report.next << " on\n";
  }
  PrintFields(context, json);
}

line::Outcome RunRescue(const Context& context,
                        const RescueArguments& arguments) {
  ASSIGN_OR_RETURN(const std::string from,
                   WalPath(context.env, arguments.target));
  std::optional<Progress> progress;
  const StatusOr<wal::RescueReport> report = wal::RescueProgramLog(
      context.env, from, arguments.to, [&](uint64_t, uint64_t total) {
        if (!progress) progress.emplace(context, "rescuing", "steps", total);
        progress->Add(1);
      });
  progress.reset();
  RETURN_IF_ERROR(report.status());
  PrintRescue(context, arguments.to, *report);
  return line::Outcome::Silently(report->complete() ? 0
                                                    : kExitIncompleteRepair);
}

}  // namespace

void AddWalRescue(Command* wal) {
  auto arguments = std::make_shared<RescueArguments>();
  Command* command = wal->Add(
      "rescue", "Copy the intact records of a program's log into a new one");
  command->positionals
      .Add("DIRECTORY", &arguments->target.file,
           "The damaged log, not in use; only read")
      ->required = true;
  command->flags.Add("to", &arguments->to, "The directory of the new log")
      ->required = true;
  command->notes =
      "For a log of <strata/wal.h>; a store has `db repair`. Every record\n"
      "keeps its position, and a lost one becomes an empty record. Exits with\n"
      "0 if none is lost, with 7 if some are, and with 1 if no log was\n"
      "written. Example:\n\n"
      "  stratautl wal rescue journal --to journal.new";
  SetRun(command, arguments, RunRescue);
}

}  // namespace strata::utl
