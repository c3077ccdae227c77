// db undo and db revert: Db::Undo and Db::Revert on a data directory.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/cli/confirm.h"
#include "base/format.h"
#include "cmd/history/coverage.h"
#include "cmd/history/revert.h"
#include "cmd/history/suggest.h"
#include "cmd/history/undo_arguments.h"
#include "cmd/history/undo_printer.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/keys/commands.h"
#include "cmd/utl/keys/db_history.h"
#include "cmd/utl/keys/db_write.h"
#include "extras/kubernetes/object.h"

namespace strata::utl {
namespace {

using history::kExitIncomplete;
using history::WritesKey;

struct UndoArguments : history::UndoArguments {
  WriteTarget target;
  std::string word;  // the first argument
  uint64_t max_bytes = UndoOptions().max_bytes;
};

StatusOr<std::unique_ptr<Db>> OpenToGoBack(const Context& context,
                                           const WriteTarget& target,
                                           bool dry_run) {
  return dry_run ? OpenHistory(context, {target, ""})
                 : OpenToWrite(context.env, target);
}

// Of `[WORD] [DIR]`, a single argument is DIR unless --data-dir is given.
std::optional<std::string> TakeLeadingWord(const Context& context,
                                           WriteTarget* target) {
  if (context.arguments.empty()) return std::nullopt;
  if (context.arguments.size() > 1 || !target->data_dir.empty())
    return context.arguments[0];
  target->file = context.arguments[0];
  return std::nullopt;
}

Status PrintUndoPlan(const Context& context, const UndoArguments& arguments,
                     const UndoResult& plan) {
  const history::UndoSubject subject = {
      .from = plan.from,
      .to = plan.to,
      .by_time = arguments.to.time.has_value(),
      .by = arguments.by};
  history::UndoPrinter printer(context.out);
  printer.BeginPlan(subject);
  RETURN_IF_ERROR(printer.List(plan.changes, plan.locks,
                               arguments.patch ? &arguments.values : nullptr,
                               history::PaletteFor(ScreenOf(context), "auto")));
  printer.EndPlan(subject);
  const auto is_object = [](const UndoChange& change) {
    const auto& value = change.after ? change.after : change.before;
    return value &&
           kubernetes::IsKubernetesObject("/registry/", change.key, *value);
  };
  if (std::ranges::any_of(plan.changes, is_object)) {
    *context.err
        << "Warning: this copies Kubernetes' objects as bytes, which can harm "
           "the cluster, and in one revision, so restart each API server "
           "afterwards; `stratactl undo` restores only their intent\n";
  }
  if (!plan.atomic) printer.NotAtomic();
  return Status::Ok();
}

void PrintUndoOutcome(std::ostream* out, const UndoResult& done) {
  history::UndoPrinter printer(out);
  for (const UndoChange& change : done.changes) {
    if (change.outcome > UndoOutcome::kWritten)
      printer.NotWritten(change.key, UndoOutcomeName(change.outcome));
  }
  if (!done.conflicts.empty()) {
    printer.NothingWritten(done.conflicts.front());
  } else if (done.written == 0 && !done.complete) {
    printer.NothingWritten();
  }
  if (done.written > 0) printer.Restored(done.written, done.from);
}

Json UndoJson(const UndoResult& done, bool values) {
  return {{"revision", done.from.value()},
          {"to_revision", done.to.value()},
          {"changes", history::ChangesJson(done.changes, values)},
          {"written", done.written},
          {"complete", done.complete},
          {"atomic", done.atomic},
          {"conflicts", history::KeysJson(done.conflicts)},
          {"locks", history::KeysJson(done.locks)}};
}

// Returns the usage error, or an empty string.
std::string CompleteDbUndo(const Context& context, UndoArguments* arguments) {
  history::UndoExtras extras = {};
  if (const auto key = TakeLeadingWord(context, &arguments->target))
    extras.words = {*key};
  const bool lacks_keys = extras.words.empty() && arguments->keys.empty() &&
                          arguments->prefixes.empty() && !arguments->all;
  const std::string problem = history::CompleteUndo(extras, arguments);
  if (!problem.empty()) return problem + (lacks_keys ? ", and then DIR" : "");
  if (arguments->keys.size() + arguments->prefixes.size() > 1)
    return "db undo takes one key or prefix";
  if (context.format == OutputFormat::kSimple) return "";
  if (context.format != OutputFormat::kJson)
    return "db undo prints only -w simple or json";
  return history::JsonUndoProblem(*arguments);
}

line::Outcome UndoKeys(const Context& context, const UndoArguments& arguments) {
  const KeyBounds keys = arguments.keys.empty()
                             ? KeyBounds::OfPrefix(arguments.prefixes[0])
                             : KeyBounds::OfKey(arguments.keys[0]);
  UndoOptions options = {.begin = keys.begin,
                         .end = keys.end,
                         .dry_run = arguments.dry_run,
                         .keep_new = arguments.keep_new,
                         .max_bytes = arguments.max_bytes,
                         .atomic = arguments.atomic};
  const bool is_json = context.format == OutputFormat::kJson;
  line::Outcome confirmed;
  const auto confirm = [&](const UndoResult& plan) {
    confirmed = PrintUndoPlan(context, arguments, plan);
    if (confirmed.status().ok() &&
        std::ranges::any_of(plan.changes, WritesKey)) {
      confirmed =
          line::Confirm(context.in, context.err, "Apply these changes?");
    }
    return confirmed.status().ok();
  };
  // A plan that nobody confirms may be replaced, so it is shown at the end.
  if (!arguments.yes) options.confirm = confirm;
  ASSIGN_OR_RETURN(const auto store,
                   OpenToGoBack(context, arguments.target, options.dry_run));
  const std::unique_ptr<Db> db = store->By(arguments.by);
  const StatusOr<UndoResult> done =
      arguments.to.time ? db->Undo(*arguments.to.time, options)
                        : db->Undo(arguments.to.revision, options);
  if (!confirmed.status().ok()) return confirmed;
  RETURN_IF_ERROR(history::ShowingHint(done.status()));
  if (is_json) {
    *context.out << Dump(UndoJson(*done, arguments.patch)) << "\n";
    *context.err << history::SignatureText(arguments.by);
  } else {
    if (options.dry_run || arguments.yes)
      RETURN_IF_ERROR(PrintUndoPlan(context, arguments, *done));
    PrintUndoOutcome(context.out, *done);
  }
  if (done->changes.empty() && done->locks.empty() &&
      history::HasNoKey(*store, keys)) {
    context.out->flush();
    RETURN_IF_ERROR(history::RefuseUnknownKeys(store.get(), keys, done->to));
  }
  RETURN_IF_ERROR(store->Close());
  if (done->complete || options.dry_run) return {};
  return {Status(Code::kAborted,
                 "some keys were left as they are; a new undo shows what still "
                 "differs"),
          kExitIncomplete};
}

line::Outcome RunDbUndo(const Context& context, UndoArguments arguments) {
  const std::string problem = CompleteDbUndo(context, &arguments);
  if (!problem.empty()) return line::Outcome::BadArguments(problem);
  return UndoKeys(context, arguments);
}

struct DbRevertArguments : history::RevertArguments {
  WriteTarget target;
  std::string word;  // the first argument
};

line::Outcome RunDbRevert(const Context& context, DbRevertArguments arguments) {
  arguments.revision = TakeLeadingWord(context, &arguments.target);
  const history::Screen screen = ScreenOf(context);
  std::string problem = history::RevertProblem(arguments, screen.format);
  if (!arguments.revision && !arguments.selects_span())
    problem += ", and then DIR";
  if (context.format != OutputFormat::kSimple &&
      context.format != OutputFormat::kJson)
    problem = "db revert prints only -w simple or json";
  if (!problem.empty()) return line::Outcome::BadArguments(problem);
  ASSIGN_OR_RETURN(const auto store, OpenToGoBack(context, arguments.target,
                                                  arguments.options.dry_run));
  line::Outcome outcome =
      history::RunRevert(store.get(), arguments, screen, context.in);
  RETURN_IF_ERROR(store->Close());
  return outcome;
}

}  // namespace

void AddDbRevert(Command* db) {
  const auto revert = std::make_shared<DbRevertArguments>();
  Command* const command = db->Add(
      "revert", "CHANGES THE STORE: take back a revision, or an author's");
  command->positionals.Add("REVISION", &revert->word, "The revision");
  AddWriteTarget(command, &revert->target);
  history::AddRevertFlags(revert.get(), &command->flags);
  command->notes = Format(
      "{}\n"
      "Except for a dry run, the store must be closed, or open as "
      "shared.\nExample:\n\n"
      "  stratautl db revert 218 -p data",
      history::kRevertNotes);
  command->run = [revert](const Context& context) {
    return RunDbRevert(context, *revert);
  };
}

void AddDbUndo(Command* db) {
  const auto undo = std::make_shared<UndoArguments>();
  Command* const command =
      db->Add("undo", "CHANGES THE STORE: put keys back to an earlier state");
  command->positionals.Add("KEY", &undo->word, "The key");
  AddWriteTarget(command, &undo->target);
  line::Flags* const flags = &command->flags;
  history::AddUndoFlags(undo.get(), /*repeatable=*/false, flags);
  flags->Group(history::kUndoOptionsGroup);
  flags->Add("max-bytes", &undo->max_bytes,
             "The memory that the plan may take");
  command->notes =
      "Except for a dry run, the store must be closed, or open as shared.\n"
      "The exit statuses are those of `stratactl undo`. Example:\n\n"
      "  stratautl db undo --prefix conf/ --to 10m -p data";
  command->run = [undo](const Context& context) {
    return RunDbUndo(context, *undo);
  };
}

}  // namespace strata::utl
