// db undo: Db::Undo on a data directory.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "base/base64.h"
#include "cmd/history/coverage.h"
#include "cmd/line/confirm.h"
#include "cmd/text/point_in_time.h"
#include "cmd/utl/commands.h"
#include "cmd/utl/db_history.h"
#include "cmd/utl/db_write.h"
#include "cmd/utl/output.h"
#include "engine/stamp.h"

namespace strata::utl {
namespace {

// As in `stratactl undo`.
constexpr auto kExitIncomplete = static_cast<line::Exit>(7);

struct UndoArguments {
  WriteTarget target;
  std::string key;  // of --exact or --prefix
  bool all = false;
  int64_t to_revision = 0;
  std::optional<Timestamp> to_time;
  UndoOptions options;
  std::string by;
  bool yes = false;
  bool patch = false;
  history::ValueArguments values;
};

bool WritesKey(const UndoChange& change) {
  return change.action <= UndoAction::kDelete;
}

Status PrintUndoPlan(const Context& context, const UndoArguments& arguments,
                     const UndoResult& plan) {
  std::ostream& out = *context.out;
  const history::Palette palette = history::PaletteFor(
      {.is_terminal = context.out_is_terminal, .variables = &context.variables},
      "auto");
  out << "Undo from revision " << plan.from << " to revision " << plan.to
      << ":\n";
  for (const UndoChange& change : plan.changes) {
    out << "  " << UndoActionName(change.action) << "  "
        << history::NameText(change.key);
    if (!change.gap.empty()) out << " (" << change.gap << ")";
    out << "\n";
    if (!arguments.patch || !WritesKey(change)) continue;
    RETURN_IF_ERROR(history::PrintPatch(change.before, change.after,
                                        arguments.values, palette, &out));
  }
  out << std::ranges::count_if(plan.changes, WritesKey) << " to write\n"
      << std::flush;
  return Status::Ok();
}

void PrintUndoOutcome(std::ostream& out, const UndoResult& done) {
  for (const UndoChange& change : done.changes) {
    if (change.outcome <= UndoOutcome::kWritten) continue;
    out << "Not written: " << history::NameText(change.key) << " ("
        << UndoOutcomeName(change.outcome) << ")\n";
  }
  if (done.written == 0) return;
  out << "Restored " << done.written << (done.written == 1 ? " key" : " keys")
      << ". To reverse this, undo with --to-revision " << done.from << "\n";
}

Json UndoJson(const UndoResult& done, bool values) {
  Json changes = Json::array();
  for (const UndoChange& change : done.changes) {
    Json one = {{"action", UndoActionName(change.action)},
                {"key", EncodeBase64(change.key)}};
    if (change.outcome != UndoOutcome::kNone)
      one["outcome"] = UndoOutcomeName(change.outcome);
    if (!change.gap.empty()) one["gap"] = change.gap;
    if (values && change.before) one["before"] = EncodeBase64(*change.before);
    if (values && change.after) one["after"] = EncodeBase64(*change.after);
    changes.push_back(std::move(one));
  }
  return {{"revision", done.from.value()},
          {"to_revision", done.to.value()},
          {"changes", std::move(changes)},
          {"written", done.written},
          {"complete", done.complete}};
}

// Returns the usage error, or an empty string.
std::string UndoProblem(const Context& context,
                        const UndoArguments& arguments) {
  if (arguments.key.empty() != arguments.all)
    return "db undo needs one of --exact, --prefix and --all";
  if (arguments.to_time.has_value() == (arguments.to_revision != 0))
    return "db undo needs either --to-time or a positive --to-revision";
  if (context.format == Format::kSimple) return "";
  if (context.format != Format::kJson)
    return "db undo prints only -w simple or json";
  if (arguments.yes || arguments.options.dry_run) return "";
  return "with JSON output, db undo needs --yes or --dry-run";
}

line::Outcome UndoKeys(const Context& context, const UndoArguments& arguments,
                       bool exact) {
  if (std::string problem = UndoProblem(context, arguments); !problem.empty())
    return line::Outcome::BadArguments(std::move(problem));
  UndoOptions options = arguments.options;
  const std::string end = exact ? arguments.key + '\0' : "";
  options.prefix = arguments.key;
  options.end = end;
  const bool is_json = context.format == Format::kJson;
  line::Outcome confirmed;
  options.confirm = [&](const UndoResult& plan) {
    if (!is_json) confirmed = PrintUndoPlan(context, arguments, plan);
    if (confirmed.status().ok() && !arguments.yes &&
        std::ranges::any_of(plan.changes, WritesKey)) {
      confirmed =
          line::Confirm(context.in, context.err, "Apply these changes?");
    }
    return confirmed.status().ok();
  };
  ASSIGN_OR_RETURN(const auto store,
                   options.dry_run
                       ? OpenHistory(context, {arguments.target, ""})
                       : OpenToWrite(context.env, arguments.target));
  const std::unique_ptr<Db> db = store->By(arguments.by);
  const StatusOr<UndoResult> done =
      arguments.to_time ? db->Undo(*arguments.to_time, options)
                        : db->Undo(Revision(arguments.to_revision), options);
  if (!confirmed.status().ok()) return confirmed;
  RETURN_IF_ERROR(history::ShowingHint(done.status()));
  if (is_json) {
    *context.out << Dump(UndoJson(*done, arguments.patch)) << "\n";
  } else if (options.dry_run) {
    RETURN_IF_ERROR(PrintUndoPlan(context, arguments, *done));
  } else {
    PrintUndoOutcome(*context.out, *done);
  }
  RETURN_IF_ERROR(store->Close());
  if (done->complete || options.dry_run) return {};
  return {Status(Code::kAborted,
                 "some keys were left as they are; a new undo shows what still "
                 "differs"),
          kExitIncomplete};
}

}  // namespace

void AddDbUndo(Command* db) {
  const auto undo = std::make_shared<UndoArguments>();
  Command* const command =
      db->Add("undo", "CHANGES THE STORE: put keys back to an earlier state");
  AddWriteTarget(command, &undo->target);
  line::Flags* const flags = &command->flags;
  const auto select = [undo](const std::string& key) {
    // It may come from an unset shell variable.
    if (key.empty()) return InvalidArgumentError("it is empty");
    if (!undo->key.empty())
      return InvalidArgumentError("db undo takes one key or prefix");
    undo->key = key;
    return Status::Ok();
  };
  flags->AddCustom("exact", "", "This key", select, line::Kind::kText);
  flags->AddCustom("prefix", "", "The keys with this prefix", select,
                   line::Kind::kText);
  flags->Add("all", &undo->all, "All keys");
  flags->Add("keep-new", &undo->options.keep_new,
             "Keep keys that were created since");
  flags->Add("to-revision", &undo->to_revision, "The state at this revision");
  flags->AddCustom(
      "to-time", "", "The state at this time, such as 10m",
      [undo](const std::string& text) {
        ASSIGN_OR_RETURN(const PointInTime time,
                         text::ParseTimeFlag(text, Tense::kPast));
        undo->to_time = engine::TimestampOf(time.nanos);
        return Status::Ok();
      },
      line::Kind::kText);
  flags->Add("dry-run", &undo->options.dry_run,
             "List the changes, and write nothing");
  flags->Add("yes,y", &undo->yes, "Do not ask for confirmation");
  flags->Add("by", &undo->by, "Record this name as the author");
  flags->Add("max-bytes", &undo->options.max_bytes,
             "The memory that the plan may take");
  flags->Add("patch,p", &undo->patch, "Show how the values change");
  history::AddValueFlags(&undo->values, flags);
  command->notes =
      "Except for a dry run, the store must be closed, or open as shared.\n"
      "The exit statuses are those of `stratactl undo`. Example:\n\n"
      "  stratautl db undo --prefix conf/ --to-time 10m -p data";
  command->run = [undo, flags](const Context& context) {
    return UndoKeys(context, *undo, flags->Given("exact"));
  };
}

}  // namespace strata::utl
