// The command line of `undo`.
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/env.h"
#include "base/random.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/undo/session.h"
#include "cmd/history/point.h"
#include "cmd/history/undo_printer.h"
#include "cmd/line/archive_flags.h"
#include "cmd/line/temp_dir.h"
#include "cmd/text/point_in_time.h"

namespace strata::ctl {
namespace {

constexpr char kValuesGroup[] = "Values";

struct UndoFlags {
  undo::SessionOptions session = {};
  bool all = false;
  bool atomic = false;
  history::Point to = {};
  std::string resume = {};
};

void AddSelectionFlags(UndoFlags* undo, Flags* flags) {
  undo::Selection* const selection = &undo->session.request.selection;
  flags->Group("Which keys");
  flags->AddCustom(
      "exact", "", "This key, and no longer one; may be repeated",
      [selection](const std::string& key) {
        if (key.empty()) return InvalidArgumentError("it is empty");
        selection->keys.push_back(key);
        return Status::Ok();
      },
      line::Kind::kText);
  flags->AddCustom(
      "prefix", "", "The keys with this prefix; may be repeated",
      [selection](const std::string& prefix) {
        // It may come from an unset shell variable.
        if (prefix.empty()) {
          return InvalidArgumentError("it is empty; --all selects all keys");
        }
        selection->prefixes.push_back(prefix);
        return Status::Ok();
      },
      line::Kind::kText);
  flags->AddCustom(
      "namespace", "",
      "This Kubernetes namespace; may be repeated. Arguments are then KIND or "
      "KIND/NAME",
      [selection](const std::string& name) {
        if (name.empty() || Printable(name, name.size()) != name ||
            name.find('/') != std::string::npos) {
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
  flags->Add("all", &undo->all, "All keys of the cluster");
  flags->Add("keep-new", &undo->session.request.keep_new,
             "Keep keys that were created since, instead of deleting them");
  flags->Add("only-deleted", &undo->session.request.only_deleted,
             "Only bring back what was deleted since");
}

void AddPointFlags(UndoFlags* undo, Flags* flags) {
  undo::PlanRequest* const request = &undo->session.request;
  flags->Group("Back to when");
  history::AddPointFlag("to", &undo->to, "The state at this revision or time",
                        flags);
  flags->Add("to-revision", &request->to_revision,
             "The state at this revision");
  flags->AddCustom(
      "to-time", "",
      "The state at this time: 10m, \"2026-03-01 14:00\" or RFC 3339",
      [request](const std::string& text) {
        ASSIGN_OR_RETURN(const PointInTime time,
                         text::ParseTimeFlag(text, Tense::kPast));
        request->to_time = time.nanos;
        return Status::Ok();
      },
      line::Kind::kText);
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
  flags->Group("Options");
  flags->Add("dry-run", &undo->session.dry_run,
             "List all changes, and write nothing");
  flags->Add("yes,y", &undo->session.yes, "Do not ask for confirmation");
  flags->Add("atomic", &undo->atomic,
             "Refuse an undo that cannot be one transaction; --atomic=false "
             "writes key by key");
  flags->Add("raw", &undo->session.request.raw, history::kRawHelp);
  flags->Add("by", &undo->session.request.by, "Record this name as the author");
  flags->Add("plan", &undo->session.request.path,
             "Save the plan in this new file, and keep it");
  flags->Add("resume", &undo->resume,
             "Apply or continue the plan in this file");
  flags->Add("temp-dir", &undo->session.request.temp_dir,
             "The directory for temporary files; by default $TMPDIR or /tmp");
  flags->Group(kValuesGroup);
  flags->Add("patch,p", &undo->session.patch, "Show how the values change");
  history::AddValueFlags(&undo->session.values, flags);
}

// Returns the usage error, or an empty string.
std::string CheckResumeFlags(const Flags& flags) {
  for (const Flag& flag : flags.all()) {
    if (flag.given && flag.name != "resume" && flag.name != "yes" &&
        flag.name != "dry-run" && flag.group != kValuesGroup) {
      return "--resume applies a saved plan, so it does not take --" +
             flag.name;
    }
  }
  return "";
}

std::string CheckPlanFlags(const Flags& flags, bool all,
                           const undo::PlanRequest& request) {
  if (request.selection.prefixes.empty() && request.selection.objects.empty() &&
      request.selection.keys.empty()) {
    return "undo needs --exact, --prefix, --namespace or --all, or "
           "--kubernetes, or a key";
  }
  // To kubectl, --all --namespace means all objects of that namespace.
  if (all && (!request.selection.keys.empty() || flags.Given("prefix") ||
              !request.selection.objects.empty())) {
    return "--all selects every key of the cluster, so it does not go with "
           "a key, --prefix, --namespace or --kubernetes; remove --all";
  }
  const int points = int{flags.Given("to")} + int{flags.Given("to-revision")} +
                     int{flags.Given("to-time")} + int{request.before_deletion};
  if (points != 1) {
    return "undo needs one of --to-revision, --to-time, --to and "
           "--before-deletion";
  }
  if (flags.Given("to-revision") && request.to_revision <= 0) {
    return "--to-revision must be positive";
  }
  if (request.before_deletion && request.selection.spaces.empty() &&
      request.selection.names.empty() &&
      (request.selection.keys.empty() || request.selection.kubernetes)) {
    return "--before-deletion needs --namespace, --exact or KIND/NAME";
  }
  if (request.before_deletion && request.selection.spaces.size() > 1)
    return "--before-deletion takes only one namespace";
  if (!request.archive.url.empty()) return "";
  for (const Flag& flag : flags.all()) {
    if (flag.given && flag.group == "Archive") {
      return "--" + flag.name + " needs the URL of an archive in --archive";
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
  return Status(Code::kAlreadyExists,
                request->path + " exists; pass it to --resume, or remove it");
}

Status AddArguments(const std::vector<std::string>& words,
                    undo::PlanRequest* request) {
  undo::Selection& selection = request->selection;
  if (selection.spaces.empty() && !selection.kubernetes) {
    selection.keys.insert(selection.keys.end(), words.begin(), words.end());
    return Status::Ok();
  }
  // It may come from an unset shell variable, and would select all objects.
  if (std::ranges::count(words, "") > 0)
    return InvalidArgumentError("KIND/NAME is empty");
  // To kubectl, `deployment web` is one object, and here it would be all.
  const auto has_name = [](const std::string& word) {
    return word.find('/') != std::string::npos;
  };
  if (words.size() > 1 && !std::ranges::all_of(words, has_name))
    return InvalidArgumentError(
        "write each of several arguments as KIND/NAME, such as deployment/web");
  selection.names = words;
  RETURN_IF_ERROR(selection.ParseObjects());
  // A namespace's deletion has taken its objects.
  const readable::ObjectSelector& first = selection.objects.front();
  const std::string folder = selection.NamespaceKey("");
  if (!request->before_deletion || words.size() != 1 || !first.is_one_key() ||
      !first.prefix().starts_with(folder))
    return Status::Ok();
  selection.spaces = {first.prefix().substr(folder.size())};
  selection.names.clear();
  selection.kubernetes = false;
  return selection.ParseObjects();
}

line::Outcome RunUndo(Context& context, UndoFlags* undo) {
  undo::SessionOptions& session = undo->session;
  const Flags& flags = context.command->flags;
  const Format format = context.output->options().format;
  session.json = format == Format::kJson || format == Format::kPlain;
  if (!session.json && format != Format::kSimple) {
    return {InvalidArgumentError("undo prints only -w simple, json or plain"),
            line::Exit::kBadFeature};
  }
  undo::Selection& selection = session.request.selection;
  if (undo->all) selection.prefixes.emplace_back();
  const Status selected = AddArguments(context.arguments, &session.request);
  if (!selected.ok()) return line::Outcome::BadArguments(selected.message());
  session.request.connection = context.connection_arguments;
  if (undo->to.revision != Revision())
    session.request.to_revision = undo->to.revision.value();
  if (undo->to.time)
    session.request.to_time =
        Duration(undo->to.time->time_since_epoch()).count();
  if (flags.Given("atomic")) session.request.atomic = undo->atomic;
  session.resume = flags.Given("resume");
  std::string problem = session.resume
                            ? CheckResumeFlags(flags)
                            : CheckPlanFlags(flags, undo->all, session.request);
  if (!context.arguments.empty() && selection.names.empty() &&
      (context.arguments.size() > 1 || context.arguments[0].empty() ||
       session.resume || flags.Given("prefix"))) {
    problem =
        "an argument of undo is one key, and stands alone; select keys with "
        "--prefix " +
        ShellWord(context.arguments[0]) + ", or several with --exact";
  }
  if (problem.empty() && session.json && !session.yes && !session.dry_run) {
    problem = "with JSON output, undo needs --yes or --dry-run";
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
      "  undo --namespace shop deployment/web --to 1h\n"
      "  undo --kubernetes --only-deleted --to 10m\n"
      "  undo --prefix /app/ --to-time '2 days ago' --archive "
      "s3://backups/prod";
  command->run = [undo](Context& context) {
    return SuggestUser(RunUndo(context, undo.get()));
  };
}

}  // namespace strata::ctl
