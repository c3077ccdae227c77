#include "cmd/history/undo_arguments.h"

#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/history/suggest.h"
#include "cmd/history/terminal.h"
#include "library/db/key_intervals.h"

namespace strata::history {
namespace {

void AddUndoKeyFlags(UndoArguments* arguments, bool repeatable,
                     line::Flags* flags) {
  const auto add = [&](const char* name, const std::string& help,
                       std::vector<std::string>* list) {
    const auto append = [list](const std::string& word) {
      // An empty key or prefix is refused, because it may come from an unset
      // shell variable.
      if (word.empty())
        return InvalidArgumentError("it is empty; --all selects all keys");
      list->push_back(word);
      return Status::Ok();
    };
    flags->AddCustom(name, "", help + (repeatable ? "; may be repeated" : ""),
                     append, line::Kind::kText);
  };
  flags->Group(kUndoKeysGroup);
  add("exact", "This key, and no longer one", &arguments->keys);
  add("prefix", "The keys with this prefix", &arguments->prefixes);
  flags->Add("all", &arguments->all, "All keys");
  flags->Add("keep-new", &arguments->keep_new,
             "Keep keys that were created since, instead of deleting them");
}

void AddUndoPointFlags(UndoArguments* arguments, line::Flags* flags) {
  flags->Group(kUndoPointGroup);
  AddPointFlag("to", &arguments->to,
               "The state at this revision or time: 1200, 10m or "
               "\"2026-03-01 14:00\"",
               flags);
}

std::string CompleteUndoKeys(const UndoExtras& extras,
                             UndoArguments* arguments) {
  const std::vector<std::string>& words = extras.words;
  if (!words.empty() &&
      (words.size() > 1 || words[0].empty() || !arguments->prefixes.empty())) {
    return Format(
        "an argument of undo is one key, and stands alone; select keys with "
        "--prefix {}, or each key with --exact",
        text::ShellWord(words[0]));
  }
  arguments->keys.insert(arguments->keys.end(), words.begin(), words.end());
  const bool selects = !arguments->keys.empty() ||
                       !arguments->prefixes.empty() || extras.selects_objects;
  if (!selects && !arguments->all)
    return Format("undo needs a key, --prefix or --all{}",
                  extras.other_selections);
  // Refuse --all together with a selection. A user of kubectl would expect
  // `--all --namespace` to mean one namespace, but here --all means every key.
  if (selects && arguments->all) {
    return Format(
        "--all selects every key, so it does not go with a key or --prefix{}; "
        "remove --all",
        extras.other_selections);
  }
  if (arguments->all) arguments->prefixes.emplace_back();
  return "";
}

}  // namespace

void AddUndoFlags(UndoArguments* arguments, bool repeatable,
                  line::Flags* flags) {
  AddUndoKeyFlags(arguments, repeatable, flags);
  AddUndoPointFlags(arguments, flags);
  flags->Group(kUndoOptionsGroup);
  flags->Add("dry-run", &arguments->dry_run,
             "List all changes, and write nothing");
  flags->Add("yes,y", &arguments->yes, "Do not ask for confirmation");
  flags->AddCustom("atomic", "",
                   "Refuse an undo that cannot be one transaction; "
                   "--atomic=false writes key by key",
                   line::Store(&arguments->atomic, line::ParseBool),
                   line::Kind::kSwitch);
  flags->Add("by", &arguments->by,
             "Sign the undo with this author's name; it selects nothing");
  flags->Group(kUndoValuesGroup);
  flags->Add("patch,p", &arguments->patch, "Show how the values change");
  AddValueFlags(&arguments->values, flags);
}

std::string CompleteUndo(const UndoExtras& extras, UndoArguments* arguments) {
  std::string problem = CompleteUndoKeys(extras, arguments);
  if (!problem.empty()) return problem;
  if (arguments->to.given() != extras.before_deletion) return "";
  return Format(
      "undo needs one point to go back to: --to with a revision or time{}",
      extras.other_points);
}

std::string JsonUndoProblem(const UndoArguments& arguments) {
  if (arguments.yes || arguments.dry_run) return "";
  return "with JSON output, undo needs --yes or --dry-run";
}

std::string SignatureText(const std::string& by) {
  if (by.empty()) return "";
  return Format(
      "--by signs this undo as {}, and selects nothing: everybody's changes "
      "are undone. To take back one author's changes, use revert --made-by "
      "{}.\n",
      NameText(by), text::ShellWord(by));
}

Status RefuseUnknownKeys(Db* db, const KeyBounds& keys, Revision target) {
  if (keys == KeyBounds()) return Status::Ok();
  const ChangeIterator since = db->Changes({.begin = keys.begin,
                                            .end = keys.end,
                                            .after = target,
                                            .limit = 1,
                                            .keys_only = true,
                                            .skip_gaps = true});
  if (since.Valid()) return Status::Ok();
  return NotFoundError(Format(
      "no key matches {}{}, now or at revision {}, so nothing was written.{}",
      api::IsOneKey(keys) ? "" : "--prefix ", text::ShellWord(keys.begin),
      target, SuggestKeys(db, keys)));
}

}  // namespace strata::history
