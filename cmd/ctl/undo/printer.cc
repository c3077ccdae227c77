#include "cmd/ctl/undo/printer.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "base/json/writer.h"
#include "cmd/ctl/output/text.h"
#include "cmd/history/undo_printer.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kListedKeys = 100;  // of each action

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

std::optional<std::string_view> NewValue(const Change& change) {
  if (!strata::undo::IsPut(change.action)) return std::nullopt;
  return change.value;
}

// Why a version cannot come back, which only a plan in a file records.
std::string NoteOf(const Change& change) {
  std::string note;
  if (change.action == Action::kLeaseGone)
    note = Format(" (lease {} is gone)", LeaseText(change.lease));
  if (change.action == Action::kExpired) note = " (it has expired)";
  if (IsLeftDifferent(change)) note += "; the current value stays";
  return note;
}

// Feeds a plan's file to history::UndoPrinter.
class TextPrinter : public Printer {
 public:
  TextPrinter(std::ostream* out, history::UndoStyle style)
      : out_(out), text_(out, std::move(style)) {}

  Status Show(const Plan& plan, const Counts& /*counts*/,
              const Patches& patches) override {
    const PlanHeader& header = plan.header();
    const history::UndoSubject subject = {.from = Revision(header.revision),
                                          .to = Revision(header.target),
                                          .by_time = !header.time.empty(),
                                          .time = header.time,
                                          .selection = header.arguments,
                                          .origin = header.origin,
                                          .by = header.by,
                                          .resumes = plan.started()};
    text_.BeginPlan(subject);
    for (ChangeReader reader = plan.Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(const Change change, reader.Next());
      if (IsSecondWrite(change)) continue;
      if (!text_.Add(strata::undo::Listed(change), NoteOf(change))) continue;
      if (patches.current == nullptr || !IsWrite(change.action)) continue;
      ASSIGN_OR_RETURN(const auto current, patches.current(change));
      RETURN_IF_ERROR(history::PrintPatch(
          current, NewValue(change), patches.values, patches.palette, out_));
    }
    text_.Summarize();
    text_.EndPlan(subject);
    return Status::Ok();
  }

  void NotAtomic(const std::string& why) override { text_.NotAtomic(why); }

  void NotWritten(const Change& change, Fate fate) override {
    if (fate == Fate::kPending && IsWrite(change.action)) return;
    text_.NotWritten(change.key, WordsOf(change, fate).text);
  }

  void Finish(const Plan& plan, bool kept, const Status& status) override {
    const PlanHeader& header = plan.header();
    const Checkpoint& done = plan.checkpoint();
    if (plan.started() && done.written == 0) {
      // Until the plan is finished, a write may lack only its response.
      if (plan.finished()) text_.NothingWritten();
    } else if (plan.started() && header.only_deleted) {
      // An undo of the same selection would also take back all later edits.
      text_.Restored(done.written, std::nullopt);
    } else if (plan.started()) {
      text_.Restored(done.written, Revision(done.undo_revision),
                     header.arguments);
    } else if (kept && (status.ok() || header.ranges.empty())) {
      text_.Saved(plan.path());
    }
  }

 private:
  std::ostream* const out_;
  history::UndoPrinter text_;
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
    json.Name("text").Add(Printable(change.key, SIZE_MAX));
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
  history::UndoStyle style = {.detailed = true,
                              .program = std::move(program),
                              .connection = std::move(connection)};
  if (!all_keys) style.listed_keys = kListedKeys;
  return std::make_unique<TextPrinter>(out, std::move(style));
}

std::unique_ptr<Printer> Printer::Json(std::ostream* out) {
  return std::make_unique<JsonPrinter>(out);
}

}  // namespace strata::ctl::undo
