#include "cmd/history/undo_printer.h"

#include <cstddef>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/history/undo_arguments.h"

namespace strata::history {
namespace {

struct ActionWords {
  const char* column = "";
  const char* count = "";
};

constexpr std::array<ActionWords, undo::kActions> kActionWords = {{
    {"create", "to create"},
    {"change", "to change"},
    {"delete", "to delete"},
    {"keep  ", "new and kept"},
    {"skip  ", "skipped because the lease is gone"},
    {"skip  ", "skipped because the deadline has passed"},
    {"skip  ", "skipped because the past is unknown"},
    {"skip  ", "skipped as a lock or an election"},
    {"leave ", "left for you to decide"},
    {"skip  ", "left to controllers"},
}};

}  // namespace

Advice Advice::Of(const std::string& reason) {
  const size_t end = reason.find('\n');
  if (end == std::string::npos) return {reason};
  return {reason.substr(0, end), reason.substr(end + 1)};
}

std::string UndoPrinter::KeyText(std::string_view key) const {
  return style_.detailed ? Printable(key, SIZE_MAX) : NameText(key);
}

void UndoPrinter::BeginPlan(const UndoSubject& subject) {
  counts_ = {};
  unlisted_ = 0;
  if (!subject.time.empty()) {
    out_ << Format("The state at {} is revision {}\n", subject.time,
                   subject.to);
  }
  out_ << (subject.resumes ? "Resuming the undo" : "Undo");
  if (!subject.selection.empty()) out_ << " of " << subject.selection;
  out_ << Format(" from revision {} to revision {}", subject.from, subject.to);
  if (!subject.origin.empty()) out_ << Format(" ({})", subject.origin);
  out_ << ":\n";
}

bool UndoPrinter::Add(const UndoChange& change, std::string_view note) {
  const UndoAction action = change.action;
  const size_t index = std::to_underlying(action);
  if (++counts_[index] > style_.listed_keys) {
    ++unlisted_;
    return false;
  }
  const bool in_words = style_.detailed || action == UndoAction::kLock;
  out_ << "  "
       << (in_words ? kActionWords[index].column : UndoActionName(action))
       << "  " << KeyText(change.key);
  if (action == UndoAction::kLock) out_ << " (a lock or an election)";
  if (action == UndoAction::kUnknown) out_ << Format(" ({})", change.gap);
  if (undo::HasReason(action)) {
    const Advice advice = Advice::Of(change.reason);
    out_ << Format(" ({})", advice.why);
    if (!advice.command.empty()) out_ << "\n          " << advice.command;
  }
  out_ << note << "\n";
  return true;
}

void UndoPrinter::Summarize() {
  if (unlisted_ > 0)
    out_ << Format("  and {} more, which --dry-run lists\n", unlisted_);
  if (!style_.detailed) {
    const uint64_t writes = count(UndoAction::kCreate) +
                            count(UndoAction::kChange) +
                            count(UndoAction::kDelete);
    out_ << writes << " to write\n" << std::flush;
    return;
  }
  for (size_t i = 0; i < undo::kActions; ++i) {
    if (!undo::IsWrite(static_cast<UndoAction>(i)) && counts_[i] == 0) continue;
    out_ << (i == 0 ? "" : ", ") << counts_[i] << " " << kActionWords[i].count;
  }
  out_ << "\n" << std::flush;
}

Status UndoPrinter::List(std::span<const UndoChange> changes,
                         std::span<const std::string> locks,
                         const ValueArguments* values, const Palette& palette) {
  for (const UndoChange& change : changes) {
    if (!Add(change) || values == nullptr || !WritesKey(change)) continue;
    RETURN_IF_ERROR(
        PrintPatch(change.before, change.after, *values, palette, &out_));
  }
  for (const std::string& key : locks)
    Add({.action = UndoAction::kLock, .key = key});
  Summarize();
  return Status::Ok();
}

void UndoPrinter::EndPlan(const UndoSubject& subject) {
  out_ << SignatureText(subject.by);
  // A time may select revision 1 by mistake, as "10m" does in a store that is
  // five minutes old.
  if (subject.by_time && subject.to == Revision(1) &&
      count(UndoAction::kDelete) > 0) {
    out_ << "Warning: that time is before the first write, so this deletes all "
            "selected keys\n";
  }
  out_ << std::flush;
}

void UndoPrinter::NotAtomic(std::string_view why) {
  out_ << "This undo is not atomic";
  if (!why.empty()) out_ << ", because " << why;
  out_ << ".\n" << std::flush;
}

void UndoPrinter::NotWritten(std::string_view key, std::string_view why) {
  out_ << Format("Not written: {} ({})\n", KeyText(key), why) << std::flush;
}

void UndoPrinter::NothingWritten(std::optional<std::string_view> conflict) {
  out_ << "Nothing was written";
  if (conflict) {
    out_ << Format(", because {} has changed since the plan was made",
                   KeyText(*conflict));
  }
  out_ << ".\n";
}

void UndoPrinter::Saved(const std::string& path) {
  out_ << Format(
      "Nothing was written. To apply this plan: {} undo --resume {}{}\n",
      style_.program, text::ShellWord(path), style_.connection);
}

void UndoPrinter::Restored(uint64_t keys, std::optional<Revision> before,
                           std::string_view selection) {
  out_ << Format("Restored {} {}.", keys, keys == 1 ? "key" : "keys");
  if (before && style_.program.empty()) {
    out_ << Format(" To reverse this, undo with --to {}", *before);
  } else if (before) {
    out_ << Format(" To reverse this: {} undo {} --to {}{}", style_.program,
                   selection, *before, style_.connection);
  }
  out_ << "\n";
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
