#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/log_check.h"
#include "engine/meta.h"

namespace strata::utl {
namespace {

// The applied index of the db file next to the log; 0 if there is no such file.
StatusOr<LogIndex> AppliedBeside(const Context& context,
                                 const std::string& data_dir) {
  const std::string path = DatabaseIn(data_dir);
  if (data_dir.empty() || !context.env->Exists(path)) return LogIndex();
  const auto reader = DbReader::Open(context, path);
  if (IsDamage(reader.status())) {
    *context.err << "cannot read the db file's applied index: "
                 << reader.status().message() << "\n";
    return LogIndex();
  }
  RETURN_IF_ERROR(reader.status());
  return LogIndex(
      (*reader)->MetaNumber(engine::meta::kConsistentIndex).value_or(0));
}

Json ToJson(const std::string& directory, const LogReport& report) {
  return {{"directory", directory},
          {"whole", report.whole()},
          {"segments", report.segments},
          {"records", report.records},
          {"first_index", report.first_index.value()},
          {"last_index", report.last_index.value()},
          {"term", report.hard_state.term.value()},
          {"commit", report.hard_state.commit.value()},
          {"torn_tail", report.torn},
          {"faults", report.faults.size()}};
}

Status CheckWal(const Context& context, const Target& target) {
  ASSIGN_OR_RETURN(const std::string path, WalPath(context.env, target));
  ASSIGN_OR_RETURN(const LogIndex applied,
                   AppliedBeside(context, DataDirOf(context.env, target)));
  ASSIGN_OR_RETURN(const LogReport report, CheckLog(context, path, applied));
  Json json = ToJson(path, report);
  if (context.format == OutputFormat::kJson) {
    json["found"] = Json::array();
    for (const Status& fault : report.faults) {
      json["found"].push_back(fault.message());
    }
    *context.out << Dump(json) << "\n";
  } else {
    for (const Status& fault : report.faults) {
      *context.out << fault.message() << "\n";
    }
    PrintFields(context, json);
  }
  if (report.whole()) return Status::Ok();
  return DataLossError(
      Format("{} is damaged: {}", path, report.faults.front().message()));
}

}  // namespace

void AddWalCheck(Command* wal) {
  auto target = std::make_shared<Target>();
  Command* command =
      wal->Add("check", "Verify a write-ahead log as an open does");
  AddTarget(command, target.get(), "DIRECTORY");
  command->notes =
      "Checks checksums, order and content, and that the log reaches the "
      "place\n"
      "up to which it was synced. For a data directory, it must also reach "
      "the\n"
      "db file's applied index. Exits with 0 if the log is intact, and with 1\n"
      "if it is damaged, in use, missing or unreadable. A torn tail is not\n"
      "damage: the next open saves it and cuts it off.\n"
      "Example:\n\n"
      "  stratautl wal check --data-dir /var/lib/etcd/default";
  SetRun(command, target, CheckWal);
}

}  // namespace strata::utl
