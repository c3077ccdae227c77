#include "extras/imports/history_lines.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/local_zone.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"
#include "engine/stamp.h"
#include "extras/imports/rule_list.h"

namespace strata::utl {
namespace {

constexpr int64_t kClockSkewMicros = 60'000'000;
constexpr size_t kRecentKeysMax = 4096;
constexpr char kOrderAdvice[] =
    "; sort the rows by the audit table's ID, the oldest first. If they are in "
    "that order, correct the wrong time, or select max(at) OVER (ORDER BY id) "
    "as the time";

// Parses a Unix time in seconds, milliseconds, microseconds or nanoseconds. For
// times from 2001 on, the number of digits shows the unit.
std::optional<int64_t> UnixMicros(std::string number) {
  const size_t digits = std::min(number.find('.'), number.size());
  number.erase(digits, 1);
  if (digits < 10 || digits > 19 || digits % 3 != 1 ||
      number.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  number.resize(16, '0');
  return ParseInteger<int64_t>(number);
}

// Returns both moments if the local clock has shown the time `shown` twice,
// because it was set back. `shown` is read as if it were in UTC.
std::optional<std::pair<int64_t, int64_t>> RepeatedMoments(int64_t shown) {
  constexpr int64_t kDayNanos = Duration(std::chrono::hours(24)).count();
  const auto offset = [](int64_t nanos) {
    return Duration(std::chrono::seconds(LocalFields(nanos).tm_gmtoff)).count();
  };
  const int64_t first = shown - offset(shown - kDayNanos);
  const int64_t second = shown - offset(shown + kDayNanos);
  if (first < second && first + offset(first) == shown &&
      second + offset(second) == shown)
    return std::pair(first, second);
  return std::nullopt;
}

std::string MicrosText(int64_t micros) {
  return text::UtcTimeText(engine::TimestampOf(micros * 1000));
}

const text::DataRow::Field* FindAnyField(
    const text::DataRow& row, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (const auto* const field = row.Find(name)) return field;
  }
  return nullptr;
}

}  // namespace

StatusOr<std::optional<HistoryLine>> HistoryReader::Next() {
  for (;;) {
    ASSIGN_OR_RETURN(const bool found, records_.Next());
    if (!found) RETURN_IF_ERROR(CheckEnd());
    if (!found) return std::optional<HistoryLine>();
    ASSIGN_OR_RETURN(bool has_content, ReadFrame());
    if (!has_content) continue;
    HistoryLine line;
    if (is_export_) RETURN_IF_ERROR(ReadGap(&line));
    if (line.is_change()) {
      ASSIGN_OR_RETURN(has_content, ReadChange(&line));
    }
    RETURN_IF_ERROR(ReadStamp(&line));
    line.may_be_purged = line.kind == HistoryLine::Kind::kPartial &&
                         revision_ <= purged_revision_;
    if (!is_export_) {
      RETURN_IF_ERROR(CheckUnusedFields());
      if (rows_ == 1) NoteIgnoredFields();
      NoteRowId(line.record.key);
    }
    if (has_content) return std::optional(std::move(line));
  }
}

Status HistoryReader::CheckEnd() const {
  if (is_export_ && !ended_)
    return InvalidArgumentError(
        "the export lacks its last line, so it is incomplete");
  if (is_export_ || first_micros_ <= micros_) return Status::Ok();
  return InvalidArgumentError(Format(
      "the rows are out of order: the last has the time {}, and the first {}{}",
      MicrosText(micros_), MicrosText(first_micros_), kOrderAdvice));
}

Status HistoryReader::ReadRules() {
  const auto* const list = records_.row().Find("rules");
  if (list == nullptr) return Status::Ok();
  ASSIGN_OR_RETURN(std::vector<KeepRule> rules, ParseRuleList(list->text));
  for (KeepRule& rule : rules)
    rule.prefix.insert(0, records_.layout().key_prefix);
  rules_ = std::move(rules);
  return Status::Ok();
}

Status HistoryReader::ReadPurgedRevision() {
  const auto* const field = records_.row().Find("purged_revision");
  if (field == nullptr) return Status::Ok();
  purged_revision_ = ParseInteger<int64_t>(field->text).value_or(-1);
  if (purged_revision_ >= 0) return Status::Ok();
  return InvalidArgumentError(Format(
      "the purged_revision {} is not a revision; correct it, or export again",
      QuotedShort(field->text)));
}

StatusOr<bool> HistoryReader::ReadFrame() {
  const text::DataRow& row = records_.row();
  if (ended_)
    return InvalidArgumentError(
        "this follows the end of the export; import one at a time");
  if (const auto* mark = ++rows_ == 1 ? row.Find(kHistoryMark) : nullptr) {
    if (mark->text != "1")
      return InvalidArgumentError(
          Format("the export has the format {}, and this release reads only 1",
                 QuotedShort(mark->text)));
    is_export_ = true;
    RETURN_IF_ERROR(ReadRules());
    RETURN_IF_ERROR(ReadPurgedRevision());
    return false;
  }
  const auto* const count = is_export_ ? row.Find("changes") : nullptr;
  if (count == nullptr) return true;
  ended_ = true;
  if (count->text == std::to_string(changes_)) return false;
  return InvalidArgumentError(
      Format("the export had {} changes, but the file has {}; if you have "
             "edited it, correct this line",
             QuotedShort(count->text), changes_));
}

// PostgreSQL's COPY writes a null as \N, and the clients of MariaDB and MySQL
// write it as NULL.
const text::DataRow::Field* HistoryReader::FindSet(
    const std::string& name) const {
  const auto* const field = records_.row().Find(name);
  if (IsUnset(field)) return nullptr;
  const bool is_null =
      !records_.file().is_json() &&
      (field->text == "\\N" || (field->text == "NULL" && !field->quoted));
  return is_null ? nullptr : field;
}

StatusOr<std::string> HistoryReader::BytesOf(const std::string& name) {
  const text::DataRow& row = records_.row();
  if (FindSet(name) == nullptr && IsUnset(row.Find(name + kBase64Suffix)))
    return std::string();
  return names_.Decode(records_.file(), row, name, /*any_json=*/false);
}

Status HistoryReader::ReadGap(HistoryLine* line) {
  if (records_.row().Find("partial") != nullptr)
    line->kind = HistoryLine::Kind::kPartial;
  ASSIGN_OR_RETURN(const std::string lost, BytesOf("lost_key"));
  if (!lost.empty()) {
    line->kind = HistoryLine::Kind::kLost;
    line->record.key = records_.layout().key_prefix + lost;
  }
  ASSIGN_OR_RETURN(const std::string begin, BytesOf("gap_begin"));
  if (begin.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const std::string end, BytesOf("gap_end"));
  const std::string& prefix = records_.layout().key_prefix;
  line->kind = HistoryLine::Kind::kGap;
  line->record.key = prefix + begin;
  if (!end.empty()) line->gap_end = prefix + end;
  return end.empty() || begin < end
             ? Status::Ok()
             : InvalidArgumentError("the gap ends before it begins");
}

StatusOr<bool> HistoryReader::ReadChange(HistoryLine* line) {
  ++changes_;
  ASSIGN_OR_RETURN(line->record.key, records_.Key());
  const RecordLayout& names = records_.layout();
  const bool has_value = names.whole || FindSet(names.value) != nullptr;
  ASSIGN_OR_RETURN(
      const Operation operation,
      operations_.Read(FindSet(layout_.deleted.value_or("deleted")),
                       has_value));
  if (operation == Operation::kDelete) {
    line->kind = HistoryLine::Kind::kDelete;
    return true;
  }
  line->is_update = operation == Operation::kUpdate;
  auto value = records_.Value();
  if (!value.ok() && !has_value && !layout_.deleted)
    return value.status().WithMessage(Format(
        "{}. A deletion needs --deleted-field", value.status().message()));
  if (!value.ok() && !has_value && operation == Operation::kInsert &&
      records_.row().Find(names.value) != nullptr)
    return value.status().WithMessage(
        Format("{}. A table that stores the row before each change needs "
               "another query instead (docs/records.md)",
               value.status().message()));
  RETURN_IF_ERROR(value.status());
  if (!*value) return false;
  line->record.value = **std::move(value);
  // Only in an export of Strata does "deadline" set the key's expiry. A user's
  // table may have a column of that name with another meaning.
  if (const auto* deadline = records_.row().Find("deadline");
      is_export_ && !IsUnset(deadline)) {
    ASSIGN_OR_RETURN(const int64_t micros, MicrosOf(*deadline));
    line->record.deadline = engine::Stamp{micros}.time();
  }
  return true;
}

// Returns the row's revision or transaction ID as text. It is empty if a
// table's row has none.
StatusOr<std::string> HistoryReader::ReadRevision() {
  if (!has_revisions()) return BytesOf("revision");
  const text::DataRow& row = records_.row();
  if (is_export_) return row.Scalar("revision", "--revision-field");
  RETURN_IF_ERROR(row.Require(layout_.revision, "--revision-field").status());
  if (FindSet(layout_.revision) == nullptr) return std::string();
  return row.Scalar(layout_.revision, "--revision-field");
}

Status HistoryReader::ReadStamp(HistoryLine* line) {
  const text::DataRow& row = records_.row();
  ASSIGN_OR_RETURN(line->author, BytesOf(layout_.author.value_or("author")));
  if (line->author.empty() && is_export_) {
    ASSIGN_OR_RETURN(line->author, BytesOf("user"));
  }
  RETURN_IF_ERROR(engine::CheckAuthor(line->author));
  ASSIGN_OR_RETURN(line->revision, ReadRevision());
  if (is_export_) {
    const int64_t revision = ParseInteger<int64_t>(line->revision).value_or(-1);
    if (revision < std::exchange(revision_, revision))
      return InvalidArgumentError(Format("the revision {} is out of order",
                                         QuotedShort(line->revision)));
    // A change that etcd has written has no time.
    if (row.Find("time") == nullptr) return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto* time, row.Require(layout_.time, "--time-field"));
  ASSIGN_OR_RETURN(line->micros, MicrosOf(*time));
  const int64_t previous = std::exchange(micros_, line->micros);
  if (!is_export_) return CheckTableTime(*time, line->micros);
  if (previous <= line->micros || row.Find("clock_went_back") != nullptr)
    return Status::Ok();
  return InvalidArgumentError(
      Format("the time {} is out of order: the previous change has {}; keep "
             "the lines of an export in their order",
             QuotedShort(time->text), MicrosText(previous)));
}

Status HistoryReader::CheckTableTime(const text::DataRow::Field& time,
                                     int64_t micros) {
  if (micros > text::SystemNanos() / 1000 + kClockSkewMicros)
    return InvalidArgumentError(
        Format("the time {} is in the future; check it and --time-zone",
               QuotedShort(time.text)));
  if (first_micros_ == 0) first_micros_ = micros;
  latest_micros_ = std::max(latest_micros_, micros);
  if (latest_micros_ - micros <= kTransactionMicrosMax) return Status::Ok();
  return InvalidArgumentError(Format(
      "the time {} is out of order by more than a day: an earlier row has {}{}",
      QuotedShort(time.text), MicrosText(latest_micros_), kOrderAdvice));
}

// The clock shows 2:30 twice when summer time ends. Such a time is the first
// 2:30, unless the rows have already passed that.
StatusOr<int64_t> HistoryReader::LocalNanos(const std::string& word,
                                            int64_t shown) {
  const StatusOr<PointInTime> local =
      ParsePointInTime(word, shown, Tense::kAny);
  if (local.ok()) return local->nanos;
  const auto moments = RepeatedMoments(shown);
  if (!moments) return local.status();
  ++repeated_times_;
  const bool has_passed =
      moments->first / 1000 < latest_micros_ - kClockSkewMicros;
  return has_passed ? moments->second : moments->first;
}

StatusOr<int64_t> HistoryReader::MicrosOf(const text::DataRow::Field& time) {
  const std::string word = Trimmed(time.text);
  std::optional<int64_t> micros = UnixMicros(word);
  std::optional<int64_t> nanos = micros ? std::nullopt : ParseTimestamp(word);
  if (!micros && !nanos) {
    nanos = ParseTimestamp(word + (!word.contains(':') ? "T00:00:00Z" : "Z"));
    if (nanos && layout_.time_zone.empty())
      return InvalidArgumentError(
          Format("the time {} has no zone; pass --time-zone utc, as for "
                 "SQLite's times, or --time-zone local",
                 QuotedShort(word)));
    if (nanos && layout_.time_zone == "local") {
      ASSIGN_OR_RETURN(nanos, LocalNanos(word, *nanos));
    }
  }
  if (nanos) micros = *nanos / 1000;
  // Tables often date their initial rows to the Unix epoch, but here 0 means an
  // unknown time.
  if (micros == 0) micros = 1;
  if (micros && engine::Stamp{*micros}.known()) return *micros;
  return InvalidArgumentError(
      Format("the field {} is {}, and not a time since 1970, such as "
             "2026-03-01T14:00:05Z or 1772370000",
             QuotedShort(time.name), QuotedShort(word)));
}

// Fails if the table lacks the field for the author or for deletions, but has a
// field that the import does not use. That field may be the missing one under
// another name.
Status HistoryReader::CheckUnusedFields() const {
  const text::DataRow& row = records_.row();
  const std::string author = layout_.author.value_or("author"),
                    deleted = layout_.deleted.value_or("deleted");
  const auto* const unused = records_.FindUnused(
      {layout_.time, author, deleted, layout_.revision, "revision", "value"});
  for (const auto& [name, flag] : {std::pair(&author, "--author-field"),
                                   std::pair(&deleted, "--deleted-field")}) {
    if (name->empty() || row.Find(*name) != nullptr) continue;
    const bool given =
        (name == &author ? layout_.author : layout_.deleted).has_value();
    if (given && (unused != nullptr || !records_.file().is_json()))
      return row.Require(*name, flag).status();
    if (unused == nullptr) continue;
    return InvalidArgumentError(
        Format("there is no field {}, and {} is not used; pass {} with the "
               "right name, or with '' if there is none",
               QuotedShort(*name), QuotedShort(unused->name), flag));
  }
  return Status::Ok();
}

// Warns about unused fields whose names suggest that the import is wrong
// without them, such as a transaction ID.
void HistoryReader::NoteIgnoredFields() {
  const text::DataRow& row = records_.row();
  if (const auto* const id =
          FindAnyField(row, {"xid", "txid", "tx", "tx_id", "txn", "txn_id",
                             "transaction_id", "rev"});
      id != nullptr && layout_.revision.empty() &&
      id != row.Find(records_.layout().key)) {
    field_warnings_ += Format(
        "Warning: the rows were grouped by their time and author. If {} is the "
        "ID of a transaction, import again with it as --revision-field, so "
        "that no transaction is split\n",
        QuotedShort(id->name));
  }
  if (const auto* const end = FindAnyField(
          row, {"row_end", "valid_to", "valid_until", "sys_period"});
      end != nullptr &&
      row.Find(layout_.deleted.value_or("deleted")) == nullptr) {
    field_warnings_ += Format(
        "Warning: the field {} was ignored. If it ends a version, deleted rows "
        "have come back; import again with the query for versioned tables "
        "(docs/records-reference.md)\n",
        QuotedShort(end->name));
  }
}

// Uses the rows' IDs to detect rows in the wrong order. Sorting by time swaps
// two changes of a key if the later transaction began first. Such rows are
// close to each other, so the recent keys are enough.
void HistoryReader::NoteRowId(const std::string& key) {
  const auto* const field = FindAnyField(
      records_.row(), {"audit_id", "history_id", "event_id", "id"});
  if (field == nullptr || misplaced_line_ > 0) return;
  const std::optional<int64_t> id = ParseInteger<int64_t>(field->text);
  if (!id) return;
  recent_ids_.resize(kRecentKeysMax);
  const size_t hash = std::hash<std::string>()(key);
  const auto [last_hash, last_id] =
      std::exchange(recent_ids_[hash % kRecentKeysMax], {hash, *id});
  if (last_hash == hash && *id < last_id)
    misplaced_line_ = records_.file().line();
}

std::string HistoryReader::Warnings() const {
  if (is_export_) return "";
  std::string lines =
      records_.Warnings() + operations_.Warnings() + field_warnings_;
  if (misplaced_line_ > 0) {
    lines += Format(
        "Warning: the row in line {} has a lower ID than an earlier row of its "
        "key, so values may be stale; import again with the rows sorted by "
        "their ID, and not by time\n",
        misplaced_line_);
  }
  if (repeated_times_ == 0) return lines;
  return Format(
      "{}Warning: the local clock has shown the time of {} twice. The order of "
      "the rows has decided, so such a time may be an hour off; to avoid that, "
      "export the times with their offsets\n",
      lines, text::Counted(repeated_times_, "row"));
}

}  // namespace strata::utl
