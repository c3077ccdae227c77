// The command line of `undo`.
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/cli/temp_dir.h"
#include "base/env.h"
#include "base/format.h"
#include "base/random.h"
#include "cmd/common/archive_flags.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/undo/session.h"
#include "cmd/history/object_flags.h"
#include "cmd/history/undo_arguments.h"
#include "cmd/history/undo_printer.h"

namespace strata::ctl {
namespace {

struct UndoFlags {
  history::UndoArguments shared = {};
  undo::SessionOptions session = {};
  std::string resume = {};
};

void AddSelectionFlags(UndoFlags* undo, Flags* flags) {
  undo::Selection* const selection = &undo->session.request.selection;
  flags->Group(history::kUndoKeysGroup);
  flags->AddCustom(
      "namespace,n", "",
      "This Kubernetes namespace; may be repeated. Arguments are then KIND, "
      "KIND NAME or KIND/NAME, as in kubectl",
      [selection](const std::string& name) {
        if (name.empty() || Printable(name, name.size()) != name ||
            name.contains('/')) {
          return InvalidArgumentError("it is not a valid namespace name");
        }
        selection->spaces.push_back(name);
        return Status::Ok();
      },
      line::Kind::kText);
  flags->Add("kubernetes", &selection->kubernetes,
             "The same for all namespaces, and cluster-scoped kinds");
  flags->AddCustom(
      "etcd-prefix", "/registry", "The Kubernetes API server's --etcd-prefix",
      line::Store(&selection->root, readable::RootOf), line::Kind::kText);
  flags->Add("only-deleted", &undo->session.request.only_deleted,
             "Only bring back what was deleted since");
}

void AddPointFlags(UndoFlags* undo, Flags* flags) {
  undo::PlanRequest* const request = &undo->session.request;
  flags->Group(history::kUndoPointGroup);
  flags->Add("before-deletion", &request->before_deletion,
             "The state before the last deletion of --namespace, or else of "
             "the named keys or objects, began");
  flags->Group("Archive");
  flags->Add("archive", &request->archive.url,
             "Read the past from this archive, not from the cluster's history");
  flags->Add(
      "timeline", &request->timeline,
      "The archive's timeline; by default the newest that has the point");
  flags->Add("allow-foreign-archive", &request->allow_foreign_archive,
             "Accept an archive that is not of this cluster's lineage");
  line::AddArchiveAccessFlags(&request->archive, flags);
}

void AddRunFlags(UndoFlags* undo, Flags* flags) {
  flags->Group(history::kUndoOptionsGroup);
  flags->Add("raw", &undo->session.request.raw, history::kRawHelp);
  flags->Add("manifest", &undo->session.request.for_kubectl,
             history::kManifestHelp);
  flags->Add("plan", &undo->session.request.path,
             "Save the plan in this new file, and keep it");
  flags->Add("resume", &undo->resume,
             "Apply or continue the plan in this file");
  flags->Add("temp-dir", &undo->session.request.temp_dir,
             "The directory for temporary files; by default $TMPDIR or /tmp");
}

// Returns the usage error, or an empty string.
std::string CheckResumeFlags(const Context& context) {
  if (!context.arguments.empty())
    return "--resume applies a saved plan, so it does not take a key";
  for (const Flag& flag : context.command->flags.all()) {
    if (flag.given && flag.name != "resume" && flag.name != "yes" &&
        flag.name != "dry-run" && flag.group != history::kUndoValuesGroup) {
      return Format("--resume applies a saved plan, so it does not take --{}",
                    flag.name);
    }
  }
  return "";
}

// Sets the keys and the point. Returns the usage error, or an empty string.
std::string CompletePlan(const Context& context, history::UndoArguments* shared,
                         undo::PlanRequest* request) {
  history::UndoExtras extras = {
      .selects_objects = !request->selection.objects.empty(),
      .before_deletion = request->before_deletion,
      .other_selections = ", or --namespace or --kubernetes",
      .other_points = ", or --before-deletion"};
  if (!extras.selects_objects) extras.words = context.arguments;
  std::string problem = history::CompleteUndo(extras, shared);
  request->selection.keys = shared->keys;
  request->selection.prefixes = shared->prefixes;
  request->to_revision = shared->to.revision.value();
  if (shared->to.time)
    request->to_time = Duration(shared->to.time->time_since_epoch()).count();
  request->keep_new = shared->keep_new;
  request->atomic = shared->atomic;
  request->by = shared->by;
  return problem;
}

std::string CheckPlanFlags(const Flags& flags,
                           const undo::PlanRequest& request) {
  if (request.before_deletion && request.selection.spaces.empty() &&
      request.selection.names.empty() &&
      (request.selection.keys.empty() || request.selection.kubernetes)) {
    return "--before-deletion needs --namespace, --exact or KIND/NAME";
  }
  if (request.before_deletion && request.selection.spaces.size() > 1)
    return "--before-deletion takes only one namespace";
  if (request.for_kubectl && (request.raw || !request.path.empty()))
    return "--manifest writes nothing, so it takes neither --raw nor --plan";
  if (!request.archive.url.empty()) return "";
  for (const Flag& flag : flags.all()) {
    if (flag.given && flag.group == "Archive") {
      return Format("--{} needs the URL of an archive in --archive", flag.name);
    }
  }
  return "";
}

Status ChoosePaths(const Context& context, undo::PlanRequest* request) {
  ASSIGN_OR_RETURN(
      request->temp_dir,
      line::ChooseTempDir(context.env, context.variables, request->temp_dir));
  const std::string stem = JoinPath(
      request->temp_dir, "stratactl-undo-" + HexId(Random::SeedFromSystem()));
  request->temp_file = stem + ".tmp";
  request->temporary = request->path.empty();
  if (request->temporary) request->path = stem + ".plan";
  if (!context.env->Exists(request->path)) return Status::Ok();
  return Status(
      Code::kAlreadyExists,
      Format("{} exists; pass it to --resume, or remove it", request->path));
}

// With Kubernetes' flags, the arguments name objects.
Status SelectObjects(const std::vector<std::string>& words,
                     undo::PlanRequest* request) {
  undo::Selection& selection = request->selection;
  if (selection.spaces.empty() && !selection.kubernetes) return Status::Ok();
  // It may come from an unset shell variable, and would select all objects.
  if (std::ranges::count(words, "") > 0)
    return InvalidArgumentError("a KIND or NAME is empty");
  ASSIGN_OR_RETURN(selection.names, history::ObjectNames(words));
  RETURN_IF_ERROR(selection.ParseObjects());
  // A namespace's deletion has taken its objects.
  const readable::ObjectSelector& first = selection.objects.front();
  const std::string folder = selection.NamespaceKey("");
  if (!request->before_deletion || selection.names.size() != 1 ||
      !first.is_one_key() || !first.prefix().starts_with(folder))
    return Status::Ok();
  selection.spaces = {first.prefix().substr(folder.size())};
  selection.names.clear();
  selection.kubernetes = false;
  return selection.ParseObjects();
}

line::Outcome RunUndo(Context& context, UndoFlags* undo) {
  undo::SessionOptions& session = undo->session;
  const Flags& flags = context.command->flags;
  const OutputFormat format = context.output->options().format;
  session.json =
      format == OutputFormat::kJson || format == OutputFormat::kPlain;
  if (!session.json && format != OutputFormat::kSimple) {
    return {InvalidArgumentError("undo prints only -w simple, json or plain"),
            line::Exit::kBadFeature};
  }
  const Status selected = SelectObjects(context.arguments, &session.request);
  if (!selected.ok()) return line::Outcome::BadArguments(selected.message());
  session.request.connection = context.connection_arguments;
  session.dry_run = undo->shared.dry_run || session.request.for_kubectl;
  session.yes = undo->shared.yes;
  session.patch = undo->shared.patch;
  session.values = undo->shared.values;
  session.resume = flags.Given("resume");
  std::string problem =
      session.resume ? CheckResumeFlags(context)
                     : CompletePlan(context, &undo->shared, &session.request);
  if (problem.empty() && !session.resume)
    problem = CheckPlanFlags(flags, session.request);
  if (problem.empty() && session.json) {
    problem = session.request.for_kubectl
                  ? history::kManifestFormatProblem
                  : history::JsonUndoProblem(undo->shared);
  }
  if (!problem.empty()) return line::Outcome::BadArguments(problem);
  if (session.resume) {
    session.request.path = undo->resume;
  } else {
    RETURN_IF_ERROR(ChoosePaths(context, &session.request));
  }
  return undo::RunSession(context, session);
}

}  // namespace

void AddUndo(Command* root) {
  const auto undo = std::make_shared<UndoFlags>();
  Command* const command = root->Add(
      "undo [key]", "Puts keys back to their state at a revision or time",
      Group::kHistory);
  history::AddUndoFlags(&undo->shared, /*repeatable=*/true, &command->flags);
  AddSelectionFlags(undo.get(), &command->flags);
  AddPointFlags(undo.get(), &command->flags);
  AddRunFlags(undo.get(), &command->flags);
  command->notes =
      "It resets the keys, whoever has changed them; `revert` takes back one\n"
      "change. Shows the difference and asks before it writes. If it fits "
      "into\n"
      "one transaction, it writes all or nothing. Exits with 5 if it was\n"
      "declined or interrupted, and with 7 if some keys are not as they were,\n"
      "or their past is unknown. Examples\n"
      "  undo /app/config --to 1200\n"
      "  undo --prefix /app/ --to 10m --dry-run -p\n"
      "  undo --namespace shop --before-deletion\n"
      "  undo -n shop deployment web --to 1h\n"
      "  undo --kubernetes --only-deleted --to 10m\n"
      "  undo --prefix /app/ --to '2 days ago' --archive s3://backups/prod";
  command->run = [undo](Context& context) {
    return SuggestUser(RunUndo(context, undo.get()));
  };
}

}  // namespace strata::ctl
