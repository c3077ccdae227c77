// db export: the current records as JSON Lines.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "cmd/text/point_in_time.h"
#include "cmd/utl/commands.h"
#include "cmd/utl/db_history.h"
#include "cmd/utl/progress.h"
#include "cmd/utl/record_lines.h"

namespace strata::utl {
namespace {

struct DbExportArguments {
  LiveTarget target;
  std::string prefix;
};

// A lease does not move to another store, and its keys must not become
// permanent there. So they expire as if it had been renewed one last time.
class LeaseDeadlines {
 public:
  LeaseDeadlines(const Db* db, Timestamp now) : db_(db), now_(now) {}

  StatusOr<Timestamp> Of(LeaseId id) {
    if (const auto known = known_.find(id); known != known_.end()) {
      return known->second;
    }
    ASSIGN_OR_RETURN(const LeaseStatus lease, db_->GetLease(id));
    const Timestamp deadline =
        now_ +
        std::min<Duration>(std::chrono::seconds(lease.ttl_seconds), kTtlMax);
    // GetLease lists the keys, which is slow only if there are many.
    if (lease.keys.size() > kFewKeys) known_.emplace(id, deadline);
    return deadline;
  }

 private:
  static constexpr size_t kFewKeys = 16;

  const Db* const db_;
  const Timestamp now_;
  std::map<LeaseId, Timestamp> known_;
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
      progress.Say(std::to_string(counts->records) + " records");
    }
  }
  if (!context.out->flush()) return UnavailableError("cannot write the output");
  return it.status();
}

Status ExportRecords(const Context& context,
                     const DbExportArguments& arguments) {
  if (context.format != Format::kSimple && context.format != Format::kJson) {
    return InvalidArgumentError("db export prints only JSON Lines; remove -w");
  }
  ASSIGN_OR_RETURN(const auto db, OpenHistory(context, arguments.target));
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
  return Status::Ok();
}

}  // namespace

void AddDbExport(Command* db) {
  auto options = std::make_shared<DbExportArguments>();
  Command* command =
      db->Add("export", "Print the current records as JSON Lines");
  command->yields_abbreviations = true;
  AddLiveTarget(command, &options->target);
  command->flags.Add("prefix", &options->prefix,
                     "Only the keys that begin with this");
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
