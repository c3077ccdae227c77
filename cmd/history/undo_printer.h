#pragma once

#include <array>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <ostream>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/cli/outcome.h"
#include "base/status.h"
#include "cmd/history/show.h"
#include "library/db/undo/change.h"
#include "strata/undo.h"

// Prints the plans and results of undo and revert, for both programs.
namespace strata::history {

// Some keys are not as they were asked to be.
inline constexpr auto kExitIncomplete = static_cast<line::Exit>(7);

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

// What the text around an undo's entries says. Empty strings are left out.
struct UndoSubject {
  Revision from = {};
  Revision to = {};
  bool by_time = false;        // a time has selected `to`
  std::string time = {};       // as it was understood
  std::string selection = {};  // as arguments of the command
  std::string origin = {};     // describes the archive
  std::string by = {};
  bool resumes = false;
};

struct UndoStyle {
  // The plan explains each action in words, and counts each kind. Otherwise it
  // has the names of UndoActionName, and counts only the writes.
  bool detailed = false;
  uint64_t listed_keys = UINT64_MAX;  // of each action
  // The commands that it suggests begin and end with these. Without a program,
  // it suggests only an option.
  std::string program = {};
  std::string connection = {};
};

// Prints an undo as text, without holding its keys in memory. The methods are
// called in their order here. A revert has its own heading and result, and uses
// only List and NotWritten. Used by one thread.
class UndoPrinter {
 public:
  explicit UndoPrinter(std::ostream* out, UndoStyle style = {})
      : out_(*out), style_(std::move(style)) {}

  void BeginPlan(const UndoSubject& subject);
  // Counts the change, and prints its entry, which ends with `note`. Returns
  // false if UndoStyle::listed_keys leaves the entry out.
  bool Add(const UndoChange& change, std::string_view note = "");
  void Summarize();
  // Add and Summarize for a plan in memory. With `values`, also the patches.
  Status List(std::span<const UndoChange> changes,
              std::span<const std::string> locks, const ValueArguments* values,
              const Palette& palette);
  void EndPlan(const UndoSubject& subject);

  void NotAtomic(std::string_view why = "");
  void NotWritten(std::string_view key, std::string_view why);

  // `conflict` is a key that another client has written first.
  void NothingWritten(std::optional<std::string_view> conflict = std::nullopt);
  // Nothing was written, and the plan is in that file.
  void Saved(const std::string& path);
  // An undo of `selection` to `before`, if that is given, reverses this one.
  void Restored(uint64_t keys, std::optional<Revision> before,
                std::string_view selection = "");

 private:
  std::string KeyText(std::string_view key) const;
  uint64_t count(UndoAction action) const {
    return counts_[std::to_underlying(action)];
  }

  std::ostream& out_;
  const UndoStyle style_;
  std::array<uint64_t, undo::kActions> counts_ = {};
  uint64_t unlisted_ = 0;
};

nlohmann::ordered_json ChangesJson(std::span<const UndoChange> changes,
                                   bool values);
nlohmann::ordered_json KeysJson(std::span<const std::string> keys);

}  // namespace strata::history
