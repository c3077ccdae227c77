#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "base/cli/outcome.h"
#include "base/status.h"
#include "cmd/history/show.h"
#include "strata/undo.h"

// Prints the plans and results of undo and revert, for both programs.
namespace strata::history {

// Some keys are not as they were asked to be.
inline constexpr auto kExitIncomplete = static_cast<line::Exit>(7);

// For an undo that deletes keys to reach revision 1. A time may select that by
// mistake, as "10m" does in a store that is five minutes old.
inline constexpr char kEmptyPastWarning[] =
    "Warning: that time is before the first write, so this deletes all "
    "selected keys\n";

inline constexpr char kRawHelp[] =
    "Copy Kubernetes' objects as bytes, with their status and without checks";
inline constexpr char kManifestHelp[] =
    "Write nothing, and print the edits of Kubernetes' objects for `kubectl "
    "replace -f -`";
inline constexpr char kManifestFormatProblem[] =
    "--manifest prints YAML, so it takes no -w";
inline Status ObjectsLeftError() {
  return Status(Code::kAborted,
                "some objects were left as they are; the plan says why");
}

// The lines of UndoChange::reason. The second is optional.
struct Advice {
  static Advice Of(const std::string& reason);

  std::string why = {};
  std::string command = {};
};

inline bool WritesKey(const UndoChange& change) {
  return change.action <= UndoAction::kDelete;
}

// These two take a key as it is to be shown.

// A plan's entry, without its last newline. `word` names the action, and
// `detail` is the UndoChange::gap or UndoChange::reason of an action that has
// one.
std::string ChangeText(std::string_view word, std::string_view key,
                       UndoAction action, const std::string& detail);
std::string NotWrittenLine(std::string_view key, std::string_view why);

// "Restored 2 keys."
std::string RestoredText(uint64_t keys);

// A line for each, and their count. With `values`, also the patches.
Status PrintChanges(std::span<const UndoChange> changes,
                    std::span<const std::string> locks,
                    const ValueArguments* values, const Screen& screen);
nlohmann::ordered_json ChangesJson(std::span<const UndoChange> changes,
                                   bool values);
nlohmann::ordered_json KeysJson(std::span<const std::string> keys);

}  // namespace strata::history
