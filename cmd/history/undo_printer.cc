#include "cmd/history/undo_printer.h"

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "base/format.h"

namespace strata::history {

Advice Advice::Of(const std::string& reason) {
  const size_t end = reason.find('\n');
  if (end == std::string::npos) return {reason};
  return {reason.substr(0, end), reason.substr(end + 1)};
}

std::string ChangeText(std::string_view word, std::string_view key,
                       UndoAction action, const std::string& detail) {
  std::string text = Format("  {}  {}", word, key);
  if (action == UndoAction::kLock) text += " (a lock or an election)";
  if (action == UndoAction::kUnknown) text += Format(" ({})", detail);
  if (action == UndoAction::kLeave || action == UndoAction::kControlled) {
    const Advice advice = Advice::Of(detail);
    text += Format(" ({})", advice.why);
    if (!advice.command.empty()) text += "\n          " + advice.command;
  }
  return text;
}

std::string NotWrittenLine(std::string_view key, std::string_view why) {
  return Format("Not written: {} ({})\n", key, why);
}

std::string RestoredText(uint64_t keys) {
  return Format("Restored {} {}.", keys, keys == 1 ? "key" : "keys");
}

Status PrintChanges(std::span<const UndoChange> changes,
                    std::span<const std::string> locks,
                    const ValueArguments* values, const Screen& screen) {
  std::ostream& out = *screen.out;
  const Palette palette = PaletteFor(screen, "auto");
  for (const UndoChange& change : changes) {
    out << ChangeText(UndoActionName(change.action), NameText(change.key),
                      change.action,
                      change.gap.empty() ? change.reason : change.gap)
        << "\n";
    if (values == nullptr || !WritesKey(change)) continue;
    RETURN_IF_ERROR(
        PrintPatch(change.before, change.after, *values, palette, &out));
  }
  for (const std::string& key : locks)
    out << ChangeText("skip  ", NameText(key), UndoAction::kLock, "") << "\n";
  out << std::ranges::count_if(changes, WritesKey) << " to write\n"
      << std::flush;
  return Status::Ok();
}

nlohmann::ordered_json ChangesJson(std::span<const UndoChange> changes,
                                   bool values) {
  auto list = nlohmann::ordered_json::array();
  for (const UndoChange& change : changes) {
    nlohmann::ordered_json one = {{"action", UndoActionName(change.action)},
                                  {"key", EncodeBase64(change.key)}};
    if (change.outcome != UndoOutcome::kNone)
      one["outcome"] = UndoOutcomeName(change.outcome);
    if (!change.gap.empty()) one["gap"] = change.gap;
    if (!change.reason.empty()) {
      const Advice advice = Advice::Of(change.reason);
      one["why"] = advice.why;
      one["command"] = advice.command;
    }
    if (values && change.before) one["before"] = EncodeBase64(*change.before);
    if (values && change.after) one["after"] = EncodeBase64(*change.after);
    list.push_back(std::move(one));
  }
  return list;
}

nlohmann::ordered_json KeysJson(std::span<const std::string> keys) {
  auto list = nlohmann::ordered_json::array();
  for (const std::string& key : keys) list.push_back(EncodeBase64(key));
  return list;
}

}  // namespace strata::history
