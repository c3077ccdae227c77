// db export: the current records, or their history, as JSON Lines.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "cmd/history/suggest.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/keys/db_history.h"
#include "cmd/utl/records/commands.h"
#include "cmd/utl/records/history_export.h"
#include "extras/imports/lease_deadlines.h"
#include "extras/imports/record_lines.h"

namespace strata::utl {
namespace {

struct DbExportArguments {
  LiveTarget target;
  std::string prefix;
  bool history = false;
};

struct ExportCounts {
  uint64_t records = 0;
  uint64_t leased = 0;
};

Status PrintRecordLines(const Context& context, const Db& db,
                        const std::string& prefix, ExportCounts* counts) {
  const Timestamp now{Duration(text::SystemNanos())};
  LeaseDeadlines leases(&db, now);
  ASSIGN_OR_RETURN(const ReadView view, db.NewView());
  ASSIGN_OR_RETURN(const DbStats stats, db.GetStats());
  Context screen = context;
  if (context.out_is_terminal) screen.err_is_terminal = false;
  Progress progress(screen, "exporting", "records", stats.keys);
  Iterator it = view.NewIterator({.prefix = prefix});
  for (const KeyValue& kv : it) {
    ASSIGN_OR_RETURN(const auto deadlines, view.GetDeadlines({&kv.key, 1}));
    PlainRecord record = {std::string(kv.key), std::string(kv.value),
                          deadlines[0]};
    if (record.deadline && *record.deadline <= now) continue;
    if (kv.lease != LeaseId()) {
      ASSIGN_OR_RETURN(const Timestamp end, leases.Of(kv.lease));
      record.deadline = std::min(end, record.deadline.value_or(end));
      ++counts->leased;
    }
    if (!(*context.out << RecordLine(record) << '\n')) break;
    ++counts->records;
    if (prefix.empty()) {
      progress.Add(1);
    } else {
      progress.Say(Format("{} records", counts->records));
    }
  }
  if (!context.out->flush()) return UnavailableError("cannot write the output");
  return it.status();
}

Status ExportRecords(const Context& context,
                     const DbExportArguments& arguments) {
  if (context.format != OutputFormat::kSimple &&
      context.format != OutputFormat::kJson) {
    return InvalidArgumentError("db export prints only JSON Lines; remove -w");
  }
  ASSIGN_OR_RETURN(const auto db, OpenHistory(context, arguments.target));
  if (arguments.history) {
    RETURN_IF_ERROR(ExportHistory(context, db.get(), arguments.prefix)
                        .WithContext("the export is incomplete"));
    const ChangesOptions first = {
        .prefix = arguments.prefix, .limit = 1, .skip_gaps = true};
    if (!db->Changes(first).Valid()) {
      history::NoteNoChange(db.get(), first, "", context.err);
    }
    return Status::Ok();
  }
  ExportCounts counts;
  const Status printed =
      PrintRecordLines(context, *db, arguments.prefix, &counts);
  if (!printed.ok()) return printed.WithContext("the export is incomplete");
  *context.err << "exported " << counts.records
               << (counts.records == 1 ? " record" : " records")
               << " at revision " << db->revision().value();
  if (counts.leased > 0) {
    *context.err << ", " << counts.leased
                 << " with a deadline in place of a lease";
  }
  *context.err << "\n";
  if (counts.records == 0 && !arguments.prefix.empty()) {
    history::NoteNoKey(db.get(), KeyBounds::OfPrefix(arguments.prefix), "",
                       context.err);
  }
  return Status::Ok();
}

}  // namespace

void AddDbExport(Command* db) {
  auto options = std::make_shared<DbExportArguments>();
  Command* command =
      db->Add("export", "Print the records, or their history, as JSON Lines");
  AddLiveTarget(command, &options->target);
  command->flags.Add("prefix", &options->prefix,
                     "Only the keys that begin with this");
  command->flags.Add(
      "history", &options->history,
      "All known changes, with times and authors, the gaps and the rules");
  command->notes =
      "Each line has key, value and any deadline; key_base64 or value_base64 "
      "for\n"
      "bytes that are not text. A key with a lease gets the lease's TTL as "
      "its\n"
      "deadline. The store may be open. Example:\n\n"
      "  stratautl db export --data-dir data > records.jsonl";
  SetRun(command, options, ExportRecords);
}

}  // namespace strata::utl
