#include "cmd/history/printer.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/cli/columns.h"
#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "base/utf8.h"

namespace strata::history {
namespace {

// A longer name does not widen the column for the other lines.
constexpr size_t kMaxUserColumns = 32;
// This many lines are measured before the first of them is printed.
constexpr size_t kAlignedRows = 1000;

struct Verb {
  const char* word = "";
  Color color = Color::kBold;
  bool existed = true;
};

Verb VerbOf(bool existed, bool exists) {
  if (!exists) return {"deleted", Color::kRed};
  return existed ? Verb{"changed", Color::kYellow}
                 : Verb{"added", Color::kGreen, /*existed=*/false};
}
Verb VerbOf(const WatchedChange& change) {
  return VerbOf(change.kv->version != 1, !change.is_delete);
}
// In JSON an expiry stays a delete, which scripts know.
Verb ShownVerbOf(const WatchedChange& change) {
  return change.expired() ? Verb{"expired", Color::kRed} : VerbOf(change);
}
Verb VerbOf(const KeyDiff& key) {
  return VerbOf(key.before.has_value(), key.after.has_value());
}

std::string LeaseName(LeaseId lease) {
  return lease == LeaseId() ? "none"
                            : HexId(static_cast<uint64_t>(lease.value()));
}

std::string ManagerLabel(const std::string& manager) {
  if (manager.empty()) return "";
  return std::string("  (manager: ").append(NameText(manager)).append(")");
}

class TextPrinter : public Printer {
 public:
  TextPrinter(std::ostream* out, Palette palette, bool values,
              ValueArguments arguments)
      : out_(*out),
        palette_(palette),
        values_(values),
        arguments_(std::move(arguments)) {}

  Status AddChange(const WatchedChange& change,
                   const std::string& manager) override {
    if (!values_) {
      AddRow(change, manager);
      return Status::Ok();
    }
    const Revision revision = change.kv->mod_revision;
    if (revision != last_) {
      PrintTitle(Format("revision {}", revision));
      if (!change.user.empty()) {
        out_ << "User: " << NameText(change.user) << "\n";
      }
      if (!change.by.empty()) out_ << "By:   " << NameText(change.by) << "\n";
      if (change.time) {
        out_ << "Date: " << text::LocalTimeText(*change.time) << "\n";
      }
      last_ = revision;
    }
    return PrintKey(ShownVerbOf(change), change.kv->key, RecordsOf(change),
                    {.after = change.deadline}, manager);
  }

  Status AddDiff(const KeyDiff& key, const DeadlineDiff& deadlines,
                 Revision from, Revision to) override {
    if (!values_) {
      out_ << Summary(VerbOf(key), key.key()) << "\n";
      return Status::Ok();
    }
    if (last_ != to) {
      PrintTitle(Format("from revision {} to revision {}", from, to));
      last_ = to;
    }
    return PrintKey(VerbOf(key), key.key(), key, deadlines, /*manager=*/"");
  }

  void AddDeadline(const RecordWithDeadline& key, Timestamp now,
                   bool named) override {
    if (named) out_ << NameText(key.record->key) << ": ";
    if (!key.deadline) {
      out_ << "no deadline";
    } else if (*key.deadline <= now) {
      out_ << "overdue since " << text::LocalTimeText(*key.deadline);
    } else {
      const auto left =
          std::chrono::ceil<std::chrono::seconds>(*key.deadline - now);
      out_ << "expires in " << DurationText(left) << ", at "
           << text::LocalTimeText(*key.deadline);
    }
    if (key.record->lease != LeaseId()) {
      out_ << "; attached to lease " << LeaseName(key.record->lease);
    }
    out_ << "\n";
  }

  void Flush() override {
    const auto pad = [](std::string_view cell, size_t columns) {
      return text::PadRight(cell, columns, DisplayWidth);
    };
    for (const Row& row : std::exchange(rows_, {})) {
      out_ << palette_.Paint(Color::kYellow,
                             pad(row.revision, revision_columns_))
           << "  " << pad(row.time, time_columns_) << "  "
           << palette_.Paint(Color::kCyan, pad(row.user, user_columns_)) << "  "
           << pad(row.by, by_columns_) << row.rest << "\n";
    }
  }

 private:
  struct Row {
    std::string revision;
    std::string time;
    std::string user;
    std::string by = {};  // with its label and the gap after it
    std::string rest;
  };

  std::string Summary(Verb verb, std::string_view key) const {
    return Format("{}  {}",
                  palette_.Paint(verb.color, text::PadRight(verb.word, 7)),
                  NameText(key));
  }

  void AddRow(const WatchedChange& change, const std::string& manager) {
    Row row = {.revision = std::to_string(change.kv->mod_revision.value()),
               .time = change.time ? text::LocalTimeText(*change.time) : "-",
               .user = change.user.empty() ? "-" : NameText(change.user),
               .rest = Summary(ShownVerbOf(change), change.kv->key) +
                       ManagerLabel(manager)};
    if (change.deadline && !change.is_delete) {
      row.rest.append("  (until ")
          .append(text::LocalTimeText(*change.deadline))
          .append(")");
    }
    revision_columns_ = std::max(revision_columns_, row.revision.size());
    time_columns_ = std::max(time_columns_, row.time.size());
    user_columns_ =
        std::clamp(DisplayWidth(row.user), user_columns_, kMaxUserColumns);
    if (!change.by.empty())
      row.by.append("by ").append(NameText(change.by)).append("  ");
    by_columns_ =
        std::clamp(DisplayWidth(row.by), by_columns_, kMaxUserColumns);
    rows_.push_back(std::move(row));
    if (rows_.size() == kAlignedRows) Flush();
  }

  void PrintTitle(const std::string& title) {
    out_ << (last_ == Revision() ? "" : "\n")
         << palette_.Paint(Color::kYellow, title) << "\n";
  }

  Status PrintKey(Verb verb, std::string_view key, const KeyDiff& records,
                  const DeadlineDiff& deadlines, const std::string& manager) {
    out_ << "\n"
         << palette_.Paint(Color::kBold, verb.word + (" " + NameText(key)))
         << ManagerLabel(manager) << "\n";
    const auto& [before, after] = records;
    if (!before && verb.existed) out_ << "The previous value is unknown\n";
    if (!before && !after) return Status::Ok();
    const LeaseId old_lease = before ? (*before)->lease : LeaseId();
    if (after && (*after)->lease != old_lease) {
      out_ << "Lease: " << (before ? LeaseName(old_lease) + " -> " : "")
           << LeaseName((*after)->lease) << "\n";
    }
    if (deadlines.before != deadlines.after) {
      out_ << "Deadline: "
           << (deadlines.before
                   ? text::LocalTimeText(*deadlines.before) + " -> "
                   : "")
           << (deadlines.after ? text::LocalTimeText(*deadlines.after) : "none")
           << "\n";
    }
    const auto value = [](const std::optional<Record>& record) {
      return record ? std::optional((*record)->value) : std::nullopt;
    };
    return PrintPatch(value(before), value(after), arguments_, palette_, &out_);
  }

  std::ostream& out_;
  const Palette palette_;
  const bool values_;
  const ValueArguments arguments_;
  std::vector<Row> rows_;
  Revision last_;  // of the last title
  size_t revision_columns_ = 0;
  size_t time_columns_ = 0;
  size_t user_columns_ = 8;
  size_t by_columns_ = 0;
};

class JsonPrinter : public Printer {
 public:
  JsonPrinter(std::ostream* out, bool plain, bool values)
      : out_(*out), plain_(plain), values_(values) {}

  Status AddChange(const WatchedChange& change,
                   const std::string& manager) override {
    Value entry = {{"revision", change.kv->mod_revision.value()},
                   {"time", TimeValue(change.time)},
                   {"user", change.user},
                   {"change", VerbOf(change).word},
                   {"key", BytesValue(change.kv->key)}};
    if (!change.by.empty()) entry["by"] = change.by;
    if (change.deadline) entry["deadline"] = TimeValue(change.deadline);
    if (change.expired()) entry["expired"] = true;
    if (!manager.empty()) entry["manager"] = manager;
    Print(std::move(entry), RecordsOf(change));
    return Status::Ok();
  }

  Status AddDiff(const KeyDiff& key, const DeadlineDiff& deadlines,
                 Revision from, Revision to) override {
    Value entry = {{"from", from.value()},
                   {"to", to.value()},
                   {"change", VerbOf(key).word},
                   {"key", BytesValue(key.key())}};
    if (deadlines.before) entry["old_deadline"] = TimeValue(deadlines.before);
    if (deadlines.after) entry["deadline"] = TimeValue(deadlines.after);
    Print(std::move(entry), key);
    return Status::Ok();
  }

  void AddDeadline(const RecordWithDeadline& key, Timestamp now,
                   bool /*named*/) override {
    Value seconds;
    if (key.deadline) {
      const auto left = std::max(*key.deadline, now) - now;
      seconds = std::chrono::ceil<std::chrono::seconds>(left).count();
    }
    Print({{"key", BytesValue(key.record->key)},
           {"deadline", TimeValue(key.deadline)},
           {"ttl_seconds", seconds},
           {"lease", LeaseValue(key.record->lease)}});
  }

 private:
  using Value = nlohmann::ordered_json;

  static Value TimeValue(const std::optional<Timestamp>& time) {
    return time ? Value(text::UtcTimeText(*time)) : Value();
  }
  static Value LeaseValue(LeaseId lease) {
    return lease == LeaseId() ? Value() : Value(LeaseName(lease));
  }
  Value BytesValue(std::string_view bytes) const {
    if (!plain_) return EncodeBase64(bytes);
    if (IsUtf8(bytes)) return std::string(bytes);
    return {{"base64", EncodeBase64(bytes)}};
  }
  Value RecordValue(const std::optional<Record>& record) const {
    if (!record) return nullptr;
    const KeyValue& kv = **record;
    return {{"value", BytesValue(kv.value)},
            {"create_revision", kv.create_revision.value()},
            {"mod_revision", kv.mod_revision.value()},
            {"version", kv.version},
            {"lease", LeaseValue(kv.lease)}};
  }

  void Print(Value entry, const KeyDiff& records) {
    if (values_) {
      entry["before"] = RecordValue(records.before);
      entry["after"] = RecordValue(records.after);
    }
    Print(entry);
  }
  void Print(const Value& entry) {
    out_ << DumpJson(entry, {.ascii = true}) << "\n";
  }

  std::ostream& out_;
  const bool plain_;
  const bool values_;
};

}  // namespace

KeyDiff RecordsOf(const WatchedChange& change) {
  if (change.is_delete) return {change.prev, std::nullopt};
  return {change.prev, change.kv};
}

std::unique_ptr<Printer> Printer::Text(std::ostream* out, Palette palette,
                                       bool values,
                                       const ValueArguments& arguments) {
  return std::make_unique<TextPrinter>(out, palette, values, arguments);
}

std::unique_ptr<Printer> Printer::Json(std::ostream* out, bool plain,
                                       bool values) {
  return std::make_unique<JsonPrinter>(out, plain, values);
}

}  // namespace strata::history
