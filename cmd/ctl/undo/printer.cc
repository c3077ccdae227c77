#include "cmd/ctl/undo/printer.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "base/json/writer.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/output/text.h"
#include "cmd/history/undo_arguments.h"
#include "cmd/history/undo_printer.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kListedKeys = 100;  // of each action

struct ActionWords {
  const char* column = "";
  const char* count = "";
};

constexpr std::array<ActionWords, kActions> kActionWords = {{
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

size_t IndexOf(Action action) { return static_cast<size_t>(action); }

struct FateWords {
  const char* json = "";
  const char* text = "";
};

FateWords WordsOf(const Change& change, Fate fate) {
  if (change.action == Action::kLock)
    return {"lock", "it is a lock or an election"};
  if (fate == Fate::kWritten)
    return {"deleted_again", "it came back, but has been deleted again"};
  switch (fate) {
    case Fate::kPending:
      return {"not_tried"};
    case Fate::kUnknown:
      return {"conflict",
              "it may have been restored and deleted again, and the history "
              "is compacted"};
    case Fate::kHeldBack:
      return {"conflict", "another key was not written, and may refer to it"};
    case Fate::kTooLarge:
      return {"too_large",
              "it is too large; raise --max-request-bytes on the server and "
              "here"};
    case Fate::kExpired:
      return {"expired", "its old version has expired, so it stays as it is"};
    case Fate::kLeaseGone:
      return {"lease_gone", "its lease is gone"};
    default:
      return {"conflict", "it has changed since the plan was made"};
  }
}

std::string KeyText(const Change& change) {
  return Printable(change.key, SIZE_MAX);
}

std::optional<std::string_view> NewValue(const Change& change) {
  if (!strata::undo::IsPut(change.action)) return std::nullopt;
  return change.value;
}

class TextPrinter : public Printer {
 public:
  TextPrinter(std::ostream* out, std::string program, std::string connection,
              bool all_keys)
      : out_(*out),
        program_(std::move(program)),
        connection_(std::move(connection)),
        all_keys_(all_keys) {}

  Status Show(const Plan& plan, const Counts& counts,
              const Patches& patches) override {
    const PlanHeader& header = plan.header();
    if (!header.time.empty()) {
      out_ << "The state at " << header.time << " is revision " << header.target
           << "\n";
    }
    out_ << (plan.started() ? "Resuming the undo of " : "Undo of ")
         << header.arguments << " from revision " << header.revision
         << " to revision " << header.target
         << (header.origin.empty() ? "" : Format(" ({})", header.origin))
         << ":\n";
    RETURN_IF_ERROR(ListKeys(plan, patches));
    std::string summary;
    for (size_t i = 0; i < kActions; ++i) {
      if (!IsWrite(static_cast<Action>(i)) && counts.by_action[i] == 0)
        continue;
      summary += Format("{}{} {}", i == 0 ? "" : ", ", counts.by_action[i],
                        kActionWords[i].count);
    }
    out_ << summary << "\n" << history::SignatureText(header.by);
    if (!header.time.empty() && header.target == 1 &&
        counts.by_action[static_cast<size_t>(Action::kDelete)] > 0) {
      out_ << history::kEmptyPastWarning;
    }
    out_ << std::flush;
    return Status::Ok();
  }

  void NotAtomic(const std::string& why) override {
    out_ << "This undo is not atomic, because " << why << ".\n" << std::flush;
  }

  void NotWritten(const Change& change, Fate fate) override {
    if (fate == Fate::kPending && IsWrite(change.action)) return;
    out_ << history::NotWrittenLine(KeyText(change), WordsOf(change, fate).text)
         << std::flush;
  }

  void Finish(const Plan& plan, bool kept, const Status& status) override {
    const Checkpoint& done = plan.checkpoint();
    if (plan.started() && done.written == 0) {
      // Until the plan is finished, a write may lack only its response.
      if (plan.finished()) out_ << "Nothing was written.\n";
    } else if (plan.started()) {
      out_ << history::RestoredText(done.written);
      // Without that option, the undo would also take back all later edits.
      if (plan.header().only_deleted) {
        out_ << "\n";
        return;
      }
      out_ << " To reverse this: " << program_ << " undo "
           << plan.header().arguments << " --to " << done.undo_revision
           << connection_ << "\n";
    } else if (kept && (status.ok() || plan.header().ranges.empty())) {
      out_ << "Nothing was written. To apply this plan: " << program_
           << " undo --resume " << ShellWord(plan.path()) << connection_
           << "\n";
    }
  }

 private:
  Status ListKeys(const Plan& plan, const Patches& patches) {
    std::array<uint64_t, kActions> seen = {};
    uint64_t unlisted = 0;
    for (ChangeReader reader = plan.Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(const Change change, reader.Next());
      if (IsSecondWrite(change)) continue;
      const size_t action = IndexOf(change.action);
      if (++seen[action] > kListedKeys && !all_keys_) {
        ++unlisted;
        continue;
      }
      out_ << history::ChangeText(kActionWords[action].column, KeyText(change),
                                  change.action, change.value);
      if (change.action == Action::kLeaseGone) {
        out_ << " (lease " << LeaseText(change.lease) << " is gone)";
      }
      if (change.action == Action::kExpired) out_ << " (it has expired)";
      if (IsLeftDifferent(change)) out_ << "; the current value stays";
      out_ << "\n";
      if (patches.current == nullptr || !IsWrite(change.action)) continue;
      ASSIGN_OR_RETURN(const auto current, patches.current(change));
      RETURN_IF_ERROR(history::PrintPatch(
          current, NewValue(change), patches.values, patches.palette, &out_));
    }
    if (unlisted > 0) {
      out_ << "  and " << unlisted << " more, which --dry-run lists\n";
    }
    return Status::Ok();
  }

  std::ostream& out_;
  const std::string program_;
  const std::string connection_;
  const bool all_keys_;
};

class JsonPrinter : public Printer {
 public:
  explicit JsonPrinter(std::ostream* out) : out_(*out) {}

  Status Show(const Plan& plan, const Counts& counts,
              const Patches& patches) override {
    const PlanHeader& header = plan.header();
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Begin('{');
    json.Name("revision").Add(header.revision);
    json.Name("to_revision").Add(header.target);
    if (!header.time.empty()) json.Name("to_time").Add(header.time);
    json.Name("archive").Add(header.origin);
    json.Name("warnings").Begin('[');
    for (const std::string& warning : header.warnings) json.Add(warning);
    json.End(']');
    json.Name("counts").Begin('{');
    for (size_t i = 0; i < kActions; ++i) {
      // Scripts that use no TTLs or rules get the counts that they always got.
      if (i >= IndexOf(Action::kExpired) && counts.by_action[i] == 0) continue;
      json.Name(UndoActionName(static_cast<Action>(i)))
          .Add(counts.by_action[i]);
    }
    json.End('}');
    json.Name("changes").Begin('[');
    out_ << json.Take();
    for (ChangeReader reader = plan.Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(Change change, reader.Next());
      if (IsSecondWrite(change)) continue;
      const bool values = patches.current != nullptr && IsWrite(change.action);
      if (values) {
        ASSIGN_OR_RETURN(change.current, patches.current(change));
      }
      AddKey("action", UndoActionName(change.action), change, values);
    }
    out_ << "],\"not_written\":[" << std::flush;
    first_ = true;
    return Status::Ok();
  }

  void NotAtomic(const std::string& /*why*/) override { atomic_ = false; }

  void NotWritten(const Change& change, Fate fate) override {
    AddKey("reason", WordsOf(change, fate).json, change);
    out_ << std::flush;
  }

  void Finish(const Plan& plan, bool kept, const Status& status) override {
    const Checkpoint& done = plan.checkpoint();
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Name("atomic").Add(atomic_);
    json.Name("written").Add(done.written);
    json.Name("conflicts").Add(done.conflicts);
    json.Name("undo_revision").Add(done.undo_revision);
    json.Name("plan").Add(kept ? plan.path() : "");
    json.Name("error").Add(status.message());
    out_ << "]," << json.Take() << "}\n";
  }

 private:
  void AddKey(std::string_view name, const char* word, const Change& change,
              bool values = false) {
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Begin('{');
    json.Name(name).Add(word);
    json.Name("key").Add(EncodeBase64(change.key));
    json.Name("text").Add(KeyText(change));
    if (change.action == Action::kUnknown) json.Name("gap").Add(change.value);
    if (strata::undo::HasReason(change.action)) {
      const auto advice = history::Advice::Of(change.value);
      json.Name("why").Add(advice.why);
      json.Name("command").Add(advice.command);
    }
    if (change.current) json.Name("before").Add(EncodeBase64(*change.current));
    if (values && NewValue(change))
      json.Name("after").Add(EncodeBase64(change.value));
    json.End('}');
    out_ << (std::exchange(first_, false) ? "" : ",") << json.Take();
  }

  std::ostream& out_;
  bool atomic_ = true;
  bool first_ = true;  // of the open array
};

}  // namespace

StatusOr<Counts> CountChanges(const Plan& plan) {
  Counts counts;
  for (ChangeReader reader = plan.Remaining(); !reader.done();) {
    ASSIGN_OR_RETURN(const Change change, reader.Next());
    if (!IsSecondWrite(change)) ++counts.by_action[IndexOf(change.action)];
    counts.writes += IsWrite(change.action) ? 1 : 0;
    counts.left_different += IsLeftDifferent(change) ? 1 : 0;
  }
  return counts;
}

std::unique_ptr<Printer> Printer::Text(std::ostream* out, std::string program,
                                       std::string connection, bool all_keys) {
  return std::make_unique<TextPrinter>(out, std::move(program),
                                       std::move(connection), all_keys);
}

std::unique_ptr<Printer> Printer::Json(std::ostream* out) {
  return std::make_unique<JsonPrinter>(out);
}

}  // namespace strata::ctl::undo
