#include "cmd/history/revert.h"

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "base/cli/confirm.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/numbers.h"
#include "cmd/history/coverage.h"
#include "cmd/history/suggest.h"
#include "cmd/history/undo_printer.h"
#include "extras/kubernetes/manifest_printer.h"
#include "extras/kubernetes/revert_rules.h"
#include "extras/kubernetes/revert_writer.h"

namespace strata::history {
namespace {

constexpr size_t kNamedRevisionsMax = 20;

StatusOr<RevertOptions> SelectRevisions(const Db& db,
                                        const RevertArguments& arguments) {
  RevertOptions options = arguments.options;
  options.made_by = arguments.made_by;
  options.user = arguments.user;
  options.prefix = arguments.prefix;
  if (arguments.revision)
    options.revision = Revision(*ParseInteger<int64_t>(*arguments.revision));
  const auto keys =
      KeyBounds::Of(IteratorOptions{.prefix = options.prefix.value_or("")});
  if (arguments.since.given()) {
    ASSIGN_OR_RETURN(options.after, ResolvePoint(db, arguments.since, keys));
  }
  if (arguments.until.given()) {
    ASSIGN_OR_RETURN(
        options.until,
        ResolvePoint(db, EndOfSpan(arguments.since, arguments.until), keys));
    if (options.until < options.after)
      return InvalidArgumentError("--since is later than --until");
  }
  return options;
}

void NoteNothingToRevert(Db* db, const RevertOptions& options,
                         std::ostream* err) {
  NoteNoChange(db,
               {.prefix = options.prefix.value_or(""),
                .after = options.after,
                .until = options.until,
                .by = options.made_by,
                .user = options.user},
               "", err);
}

void PrintPartial(const RevertResult& plan, std::ostream& out) {
  const auto print = [&](const std::vector<Revision>& list, const char* what) {
    if (list.empty()) return;
    out << "Note: revision " << list.front();
    if (list.size() > 1) out << " and " << list.size() - 1 << " more";
    out << " may also have changed " << what << ".\n";
  };
  print(plan.partial, "keys outside the prefix, which stay as they are");
  print(plan.uncertain, "a key under the prefix that was deleted and purged");
}

Status PrintRevertPlan(const RevertResult& plan,
                       const RevertArguments& arguments, const Screen& screen) {
  std::ostream& out = *screen.out;
  for (const RevertConflict& conflict : plan.skipped)
    out << "Skipped: " << conflict.ToString() << "\n";
  const size_t count = plan.reverted.size();
  if (count == 0) return Status::Ok();
  out << (count == 1 ? "Revert of revision " : "Revert of revisions ");
  for (size_t i = 0; i < std::min(count, kNamedRevisionsMax); ++i)
    out << (i == 0 ? "" : ", ") << plan.reverted[i];
  if (count > kNamedRevisionsMax)
    out << " and " << count - kNamedRevisionsMax << " more";
  out << ":\n";
  RETURN_IF_ERROR(UndoPrinter(&out).List(
      plan.changes, plan.locks, arguments.patch ? &arguments.values : nullptr,
      PaletteFor(screen, "auto")));
  PrintPartial(plan, out);
  return Status::Ok();
}

// `first` is 0 unless the revert has taken several revisions.
std::string RevertJson(const RevertResult& done, Revision first, bool values) {
  using Object = nlohmann::ordered_json;
  Object json = {{"revision", done.revision.value()},
                 {"reverted", Object::array()},
                 {"skipped", Object::array()},
                 {"changes", ChangesJson(done.changes, values)},
                 {"locks", KeysJson(done.locks)},
                 {"complete", done.complete},
                 {"partial", Object::array()},
                 {"uncertain", Object::array()}};
  if (first != Revision()) json["first_revision"] = first.value();
  for (const Revision revision : done.partial)
    json["partial"].push_back(revision.value());
  for (const Revision revision : done.uncertain)
    json["uncertain"].push_back(revision.value());
  for (const Revision revision : done.reverted)
    json["reverted"].push_back(revision.value());
  for (const RevertConflict& conflict : done.skipped) {
    json["skipped"].push_back({{"revision", conflict.revision.value()},
                               {"key", EncodeBase64(conflict.key)},
                               {"changed", conflict.changed.value()},
                               {"by", conflict.by},
                               {"user", conflict.user},
                               {"expired", conflict.expired}});
  }
  return json.dump(-1, ' ', true, Object::error_handler_t::replace);
}

// The flags that say how to treat Kubernetes' objects.
std::string KubernetesFlags(const RevertArguments& arguments) {
  return (arguments.etcd_prefix == readable::kDefaultEtcdPrefix
              ? ""
              : Format(" --etcd-prefix {}",
                       text::ShellWord(arguments.etcd_prefix))) +
         (arguments.raw ? " --raw" : "");
}

// The same revert, with revisions in place of times.
std::string RevertCommand(const RevertArguments& arguments,
                          const RevertOptions& options) {
  using text::ShellWord;
  std::string command = "stratactl revert";
  if (arguments.revision) command += " " + *arguments.revision;
  if (options.made_by)
    command += Format(" --made-by {}", ShellWord(*options.made_by));
  if (options.user)
    command += Format(" --made-by-user {}", ShellWord(*options.user));
  if (arguments.since.given()) command += Format(" --since {}", options.after);
  if (arguments.until.given()) command += Format(" --until {}", options.until);
  if (options.prefix)
    command += Format(" --prefix {}", ShellWord(*options.prefix));
  return command + (options.skip_conflicts ? " --skip-conflicts" : "") +
         KubernetesFlags(arguments);
}

// One run of the command.
class RevertRun {
 public:
  // The arguments outlive this object.
  RevertRun(Db* db, const RevertArguments& arguments, RevertOptions options,
            const Screen& screen, std::istream* in)
      : db_(db),
        arguments_(arguments),
        options_(std::move(options)),
        screen_(screen),
        in_(in),
        root_(readable::RootOf(arguments.etcd_prefix)),
        command_(RevertCommand(arguments, options_)) {
    options_.dry_run = options_.dry_run || arguments.manifest;
  }

  line::Outcome Run() {
    line::Outcome reviewed;
    options_.confirm = [&](const RevertResult& plan) {
      reviewed = Review(plan);
      return reviewed.status().ok();
    };
    const std::unique_ptr<Db> writer = db_->By(arguments_.by);
    const kubernetes::RevertRules rules(
        db_,
        {.root = root_,
         .is_one = arguments_.revision.has_value(),
         .raw = arguments_.raw,
         .for_kubectl = arguments_.manifest,
         .connection = arguments_.connection,
         .command = command_},
        &objects_);
    StatusOr<RevertResult> done = undo::Revert(writer.get(), options_, rules);
    if (done.ok() && options_.dry_run) reviewed = Review(*done);
    if (reviewed.status().code() == Code::kNotFound ||
        done.status().code() == Code::kNotFound)
      NoteNothingToRevert(db_, options_, screen_.err);
    if (!reviewed.status().ok()) return reviewed;
    if (!done.ok()) return Failure(done.status());
    if (arguments_.manifest) return PrintManifests();
    Status written;
    if (!options_.dry_run && !objects_.later.empty()) {
      written =
          kubernetes::WriteLater(writer.get(), arguments_.raw ? "" : root_,
                                 objects_.later, &*done, &first_);
    }
    done->complete = done->complete && written.ok();
    PrintResult(*done);
    RETURN_IF_ERROR(written.WithContext("the revert has stopped halfway"));
    return options_.dry_run ? line::Outcome() : Conclude(*done);
  }

 private:
  bool is_text() const { return screen_.format == OutputFormat::kText; }

  line::Outcome Review(const RevertResult& plan) const {
    if (plan.reverted.empty() && plan.skipped.empty()) {
      return NotFoundError(
          "no revision matches, and nothing was written; `history` lists the "
          "changes");
    }
    Screen screen = screen_;
    if (arguments_.manifest) {
      screen.out = screen.err;
      screen.is_terminal = false;
    }
    if (is_text()) RETURN_IF_ERROR(PrintRevertPlan(plan, arguments_, screen));
    if (is_text() && !objects_.later.empty()) {
      *screen.out
          << "This revert takes several revisions, because Kubernetes needs "
             "one for each object of a kind. To reverse it, undo these keys to "
             "the revision before the first, with the command that it prints.\n"
          << std::flush;
    }
    if (!objects_.warning.empty())
      *screen.err << "Warning: " << objects_.warning << "\n";
    if (arguments_.yes || options_.dry_run ||
        std::ranges::none_of(plan.changes, WritesKey))
      return {};
    return line::Confirm(in_, screen.err, "Apply these changes?");
  }

  line::Outcome Failure(const Status& status) const {
    if (status.reason() == Reason::kFutureRevision) {
      return status.WithMessage(
          Format("that revision is in the future: the store is at revision {}",
                 db_->revision()));
    }
    const Status error = ShowingHint(status);
    if (error.code() == Code::kAborted) return {error, kExitIncomplete};
    return error;
  }

  line::Outcome PrintManifests() const {
    kubernetes::ManifestPrinter printer(root_, screen_.out, screen_.err);
    for (const undo::Change& change : objects_.changes) printer.Add(change);
    // Once kubectl has made the edits, their revisions conflict.
    printer.Finish(command_ + arguments_.connection +
                       (options_.skip_conflicts ? "" : " --skip-conflicts"),
                   /*is_undo=*/false);
    return {};
  }

  void PrintResult(const RevertResult& done) const {
    std::ostream& out = *screen_.out;
    if (!is_text()) {
      out << RevertJson(done, first_, arguments_.patch) << "\n";
      return;
    }
    for (const UndoChange& change : done.changes) {
      if (options_.dry_run || !WritesKey(change) ||
          change.outcome == UndoOutcome::kWritten)
        continue;
      UndoPrinter(&out).NotWritten(
          change.key, change.outcome == UndoOutcome::kNone
                          ? "the revert has stopped"
                          : "it, or an object that may refer to it, has "
                            "changed since the plan was made");
    }
    if (first_ != Revision() && first_ != done.revision) {
      // Other clients' writes may be between these revisions, so a revert of
      // them all would take back too much.
      out << "Wrote revisions " << first_ << " to " << done.revision
          << ". To reverse this: stratactl undo";
      for (const UndoChange& change : done.changes) {
        if (change.outcome == UndoOutcome::kWritten)
          out << " --exact " << text::ShellWord(change.key);
      }
      out << " --to " << first_ - 1 << KubernetesFlags(arguments_)
          << arguments_.connection << "\n";
    } else if (done.revision != Revision()) {
      out << "Wrote revision " << done.revision
          << ". To reverse this, revert it"
          << (arguments_.prefix ? " with the same --prefix.\n" : ".\n");
    }
  }

  static line::Outcome Conclude(const RevertResult& done) {
    if (done.complete) return {};
    if (!done.uncertain.empty()) {
      return {Status(Code::kAborted,
                     "a purge may have removed a change under the prefix; the "
                     "known changes were reverted, so check the result"),
              kExitIncomplete};
    }
    if (done.skipped.empty()) return {ObjectsLeftError(), kExitIncomplete};
    return {Status(Code::kAborted, "some revisions were skipped"),
            kExitIncomplete};
  }

  Db* const db_;
  const RevertArguments& arguments_;
  RevertOptions options_;
  const Screen& screen_;
  std::istream* const in_;
  const std::string root_;
  const std::string command_;
  kubernetes::RevertPlan objects_;
  Revision first_;  // if the objects were written one by one
};

}  // namespace

void AddRevertFlags(RevertArguments* arguments, line::Flags* flags) {
  const auto add_text = [flags](const char* name,
                                std::optional<std::string>* text,
                                const char* help) {
    const auto select = [text](const std::string& word) {
      if (text->has_value() && **text != word)
        return InvalidArgumentError("a revert takes it only once");
      *text = word;
      return Status::Ok();
    };
    flags->AddCustom(name, "", help, select, line::Kind::kText);
  };
  flags->Group("Which changes");
  add_text("made-by", &arguments->made_by,
           "The revisions of this author, who gave the name with --by");
  add_text("made-by-user", &arguments->user,
           "The revisions of this logged-in user");
  AddSpanFlag("since", &arguments->since,
              "Only revisions after this time or revision", flags);
  AddSpanFlag("until", &arguments->until,
              "Only revisions up to this time or revision", flags, Tense::kAny);
  add_text("prefix", &arguments->prefix,
           "Only the part of each revision under this prefix");
  flags->Group("Options");
  flags->Add("skip-conflicts", &arguments->options.skip_conflicts,
             "Skip each revision that has a key with another value by now");
  flags->Add("dry-run", &arguments->options.dry_run,
             "List the changes, and write nothing");
  flags->Add("yes,y", &arguments->yes, "Do not ask for confirmation");
  flags->Add("by", &arguments->by,
             "Sign the revert with this author's name; it selects nothing");
  flags->Add("raw", &arguments->raw, kRawHelp);
  flags->Add("manifest", &arguments->manifest, kManifestHelp);
  flags->Add("etcd-prefix", &arguments->etcd_prefix,
             "The Kubernetes API server's --etcd-prefix");
  flags->AddSize("max-bytes", &arguments->options.max_bytes,
                 "The memory that the selected changes may take");
  flags->Add("patch,p", &arguments->patch, "Show how the values change");
  AddValueFlags(&arguments->values, flags);
}

std::string RevertProblem(const RevertArguments& arguments,
                          OutputFormat format) {
  if (arguments.revision.has_value() == arguments.selects_span() ||
      (arguments.revision && arguments.until.given()))
    return "revert needs either a revision, or --made-by, --made-by-user or "
           "--since";
  if (arguments.revision &&
      ParseInteger<int64_t>(*arguments.revision).value_or(0) <= 0) {
    return Format("{} is not a revision; `history KEY` lists those of a key",
                  NameText(*arguments.revision));
  }
  // A user who takes --by for a selection would revert everybody's work.
  if (!arguments.by.empty() && arguments.selects_everybody()) {
    return "--by names the author of the revert; pass --made-by to select "
           "whose changes to revert, or add --until now for everybody's";
  }
  if (arguments.manifest && arguments.raw)
    return "--manifest writes nothing, so it does not take --raw";
  if (arguments.manifest && format != OutputFormat::kText)
    return kManifestFormatProblem;
  if (format != OutputFormat::kText && !arguments.yes &&
      !arguments.options.dry_run)
    return "with JSON output, revert needs --yes or --dry-run";
  return "";
}

line::Outcome RunRevert(Db* db, const RevertArguments& arguments,
                        const Screen& screen, std::istream* in) {
  ASSIGN_OR_RETURN(RevertOptions options, SelectRevisions(*db, arguments));
  return RevertRun(db, arguments, std::move(options), screen, in).Run();
}

}  // namespace strata::history
