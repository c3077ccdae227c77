#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "cmd/history/point.h"
#include "cmd/history/value_printer.h"

// The command line that `stratactl undo` and `stratautl db undo` share.
namespace strata::history {

// The headings in the help, under which a program may add flags of its own.
inline constexpr char kUndoKeysGroup[] = "Which keys";
inline constexpr char kUndoPointGroup[] = "Back to when";
inline constexpr char kUndoOptionsGroup[] = "Options";
inline constexpr char kUndoValuesGroup[] = "Values";

struct UndoArguments {
  std::vector<std::string> keys = {};
  std::vector<std::string> prefixes = {};  // --all adds the empty one
  bool all = false;
  bool keep_new = false;
  Point to = {};
  bool dry_run = false;
  bool yes = false;
  std::optional<bool> atomic = std::nullopt;  // as in UndoOptions
  std::string by = {};
  bool patch = false;
  ValueArguments values = {};
};

// What a program's own flags and arguments have selected, in addition to the
// shared ones in UndoArguments.
struct UndoExtras {
  std::vector<std::string> words = {};  // the arguments that stand for a key
  bool selects_objects = false;         // of Kubernetes
  bool before_deletion = false;
  // Text that usage errors append to name the program's own flags for selecting
  // keys, and for the point to go back to. Each is empty or begins with ", or
  // ".
  std::string other_selections = {};
  std::string other_points = {};
};

// `arguments` outlives the flags. `repeatable`: the program takes several keys
// and prefixes.
void AddUndoFlags(UndoArguments* arguments, bool repeatable,
                  line::Flags* flags);
// Checks the parsed flags, and fills in which keys to undo. Returns the usage
// error, or an empty string.
std::string CompleteUndo(const UndoExtras& extras, UndoArguments* arguments);
// With JSON output, an undo cannot ask for confirmation. Returns a usage error
// unless --yes or --dry-run is given, and otherwise an empty string.
std::string JsonUndoProblem(const UndoArguments& arguments);

// Returns a line for the printed plan, which explains that --by only names the
// author of the undo, and does not select an author's changes. Returns "" if
// `by` is empty.
std::string SignatureText(const std::string& by);
// For `keys` that exist neither now nor at `target`. Fails, and suggests
// similar keys, unless one of them has existed since, as before a repeated
// undo.
Status RefuseUnknownKeys(Db* db, const KeyBounds& keys, Revision target);

}  // namespace strata::history
