#include "bench/workloads/records.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/env.h"
#include "base/posix/pipes.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "cmd/text/encoding.h"
#include "cmd/text/strings.h"

namespace strata::bench {
namespace {

class RecordSet {
 public:
  Status Add(std::string key, std::string_view value) {
    if (key.empty() || key.size() > kMaxRecordKeyBytes || value.empty() ||
        value.size() > kMaxRecordValueBytes) {
      Skip();
      return Status::Ok();
    }
    if ((read_bytes_ += key.size() + value.size()) > kMaxRecordsBytes) {
      return InvalidArgumentError("there are more than " +
                                  FormatBytes(kMaxRecordsBytes) +
                                  " of records; use a part of them");
    }
    if (!by_key_.insert_or_assign(std::move(key), value).second) {
      ++records_.replaced;
    }
    return Status::Ok();
  }
  void Skip() { ++records_.skipped; }
  void SetKeyField(std::string name) { records_.key_field = std::move(name); }

  StatusOr<Records> Take() {
    if (by_key_.empty()) {
      return InvalidArgumentError("there is no record with a key of 1 to " +
                                  std::to_string(kMaxRecordKeyBytes) +
                                  " bytes and a value of 1 byte to " +
                                  FormatBytes(kMaxRecordValueBytes));
    }
    for (auto& [key, value] : by_key_) {
      records_.key_bytes += key.size();
      records_.value_bytes += value.size();
      records_.all.push_back({key, std::move(value)});
    }
    return std::move(records_);
  }

 private:
  std::map<std::string, std::string> by_key_;
  uint64_t read_bytes_ = 0;
  Records records_;
};

Status ReadFolderOfRecords(const std::string& path, RecordSet* records) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::path entry = path;
  for (fs::recursive_directory_iterator at(path, error), end; at != end;
       at.increment(error)) {
    entry = at->path();
    if (at->is_symlink(error) || !at->is_regular_file(error)) continue;
    if (at->file_size(error) > kMaxRecordValueBytes) {
      records->Skip();
      continue;
    }
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadFile(Env::Posix(), entry, kMaxRecordValueBytes));
    RETURN_IF_ERROR(records->Add(entry.lexically_relative(path), bytes));
  }
  return error ? ErrnoError("cannot list " + entry.string(), error.value())
               : Status::Ok();
}

// Positions among the names of a file's fields.
struct FieldPositions {
  size_t key = 0;
  std::optional<size_t> value = {};
};

// REQUIRES: `names` is not empty
StatusOr<FieldPositions> FindFields(const std::vector<std::string>& names,
                                    const RecordFields& fields) {
  const auto find = [&names](const std::string& name) -> std::optional<size_t> {
    auto found = std::ranges::find(names, name);
    if (found == names.end()) {
      found = std::ranges::find(names, Lower(name), Lower);
    }
    if (found == names.end()) return std::nullopt;
    return found - names.begin();
  };
  for (const auto& [flag, name] :
       {std::pair{"--data-key", fields.key}, {"--data-value", fields.value}}) {
    if (name.empty() || find(name).has_value()) continue;
    return InvalidArgumentError("there is no field " + Quoted(name) + "; set " +
                                flag + " to one of " +
                                QuotedShort(text::Joined(names, ", "), 500));
  }
  return FieldPositions{
      .key = fields.key.empty() ? find("key").value_or(find("id").value_or(0))
                                : find(fields.key).value_or(0),
      .value = fields.value.empty() ? std::nullopt : find(fields.value)};
}

// Removes LF, CR LF or CR from the start of `rest`, unless that is empty.
void SkipLineEnd(std::string_view* rest) {
  rest->remove_prefix(rest->starts_with("\r\n") ? 2 : rest->empty() ? 0 : 1);
}

std::string_view TakeDataLine(std::string_view* rest) {
  const auto is_end = [](char c) { return c == '\n' || c == '\r'; };
  const std::string_view line =
      rest->substr(0, std::ranges::find_if(*rest, is_end) - rest->begin());
  rest->remove_prefix(line.size());
  SkipLineEnd(rest);
  return line;
}

Status AtDataLine(uint64_t number, const Status& status) {
  return status.ok() ? status
                     : status.WithContext("line " + std::to_string(number));
}

StatusOr<nlohmann::ordered_json> ParseJsonLine(std::string_view line) {
  // Only the outermost fields are kept, so that depth costs no stack.
  auto object = nlohmann::ordered_json::parse(
      line, [](int depth, auto, auto&) { return depth <= 1; },
      /*allow_exceptions=*/false);
  if (object.is_object() && !object.empty()) return object;
  if (ToUtf8(line) != line) {
    return InvalidArgumentError("not UTF-8; convert the file with iconv");
  }
  return InvalidArgumentError(
      "not a JSON object with fields: " + QuotedShort(line) +
      "; JSON Lines has one on each line, as `jq -c .` writes them, or "
      "`jq -c '.[]'` from an array");
}

StatusOr<std::string> JsonField(const nlohmann::ordered_json& object,
                                const std::string& name, const char* flag) {
  const auto field = object.find(name);
  if (field == object.end() || !(field->is_string() || field->is_number())) {
    return InvalidArgumentError("the field " + QuotedShort(name) +
                                (field == object.end()
                                     ? " is missing"
                                     : " is not a string or a number") +
                                "; choose another with " + flag);
  }
  return field->is_string() ? field->get<std::string>() : field->dump();
}

// The first line sets `fields` to the names that the file uses.
Status AddJsonLine(std::string_view line, bool first, RecordFields* fields,
                   RecordSet* records) {
  ASSIGN_OR_RETURN(const auto object, ParseJsonLine(line));
  if (first) {
    std::vector<std::string> names;
    for (const auto& field : object.items()) names.push_back(field.key());
    ASSIGN_OR_RETURN(const FieldPositions at, FindFields(names, *fields));
    *fields = {names[at.key], at.value ? names[*at.value] : ""};
    records->SetKeyField(fields->key);
  }
  ASSIGN_OR_RETURN(std::string key,
                   JsonField(object, fields->key, "--data-key"));
  if (fields->value.empty()) return records->Add(std::move(key), line);
  ASSIGN_OR_RETURN(const std::string value,
                   JsonField(object, fields->value, "--data-value"));
  return records->Add(std::move(key), value);
}

Status ReadJsonLines(std::string_view rest, RecordFields fields,
                     RecordSet* records) {
  bool first = true;
  for (uint64_t number = 1; !rest.empty(); ++number) {
    std::string_view line = TakeDataLine(&rest);
    line = line.substr(0, line.find_last_not_of(" \t") + 1);
    if (line.empty()) continue;
    RETURN_IF_ERROR(AtDataLine(
        number,
        AddJsonLine(line, std::exchange(first, false), &fields, records)));
  }
  return Status::Ok();
}

struct CsvRow {
  std::string_view text = {};  // without the line's end
  // Trimmed, and without the empty ones at the end; so a blank row has none.
  std::vector<std::string> fields = {};

  std::string Field(size_t position) const {
    return position < fields.size() ? fields[position] : "";
  }
};

// As RFC 4180: a field in quotes may have separators, line ends and "". Spaces
// may precede its quote.
StatusOr<CsvRow> TakeCsvRow(char separator, std::string_view* rest) {
  CsvRow row = {.fields = {""}};
  bool quoted = false;
  bool at_start = true;
  size_t at = 0;
  for (; at < rest->size(); ++at) {
    const char c = (*rest)[at];
    if (!quoted && (c == '\n' || c == '\r')) break;
    if (at_start && c == ' ') continue;
    const bool begins = std::exchange(at_start, !quoted && c == separator);
    if (at_start) {
      row.fields.emplace_back();
    } else if (c != '"' || (!quoted && !begins)) {
      row.fields.back() += c;
    } else if (quoted && rest->substr(at + 1).starts_with('"')) {
      row.fields.back() += (*rest)[++at];
    } else {
      quoted = !quoted;
    }
  }
  if (quoted) return InvalidArgumentError("a quote is not closed");
  row.text = rest->substr(0, at);
  rest->remove_prefix(at);
  SkipLineEnd(rest);
  for (std::string& field : row.fields) field = Trimmed(field);
  while (!row.fields.empty() && row.fields.back().empty()) {
    row.fields.pop_back();
  }
  return row;
}

// The most frequent one outside quotes, in the first line that has any. That is
// the header, Excel's "sep=;", or the first line below a title.
char CsvSeparator(std::string_view rest) {
  constexpr std::string_view kSeparators = ",;\t|";
  constexpr int kMostLines = 10;
  for (int lines = 0; lines < kMostLines; ++lines) {
    std::string found;
    bool quoted = false;
    for (const char c : TakeDataLine(&rest)) {
      if (c == '"') quoted = !quoted;
      if (!quoted && kSeparators.find(c) != std::string_view::npos) found += c;
    }
    if (found.empty()) continue;
    return std::ranges::max(
        kSeparators, {}, [&](char c) { return std::ranges::count(found, c); });
  }
  return ',';
}

Status AddCsvRow(const CsvRow& row, const CsvRow& header,
                 const FieldPositions& at, RecordSet* records) {
  // If a title were taken for the header, the keys would be the wrong column.
  if (row.fields.size() > header.fields.size()) {
    return InvalidArgumentError(
        "there are " + std::to_string(row.fields.size()) +
        " fields, but the header " + QuotedShort(header.text) + " names " +
        std::to_string(header.fields.size()) +
        "; remove any title or comment from the top of the file, and quote "
        "fields that contain the separator");
  }
  return at.value ? records->Add(row.Field(at.key), row.Field(*at.value))
                  : records->Add(row.Field(at.key), row.text);
}

Status ReadCsv(std::string_view rest, const RecordFields& fields,
               RecordSet* records) {
  const char separator = CsvSeparator(rest);
  uint64_t line = 1;
  if (rest.starts_with(std::string("sep=") + separator)) {
    TakeDataLine(&rest);
    ++line;
  }
  CsvRow header;
  FieldPositions at;
  for (; !rest.empty(); ++line) {
    const StatusOr<CsvRow> row = TakeCsvRow(separator, &rest);
    RETURN_IF_ERROR(AtDataLine(line, row.status()));
    if (header.fields.empty() && !row->fields.empty()) {
      header = *row;
      ASSIGN_OR_RETURN(at, FindFields(header.fields, fields));
      records->SetKeyField(header.fields[at.key]);
    } else if (!row->fields.empty()) {
      RETURN_IF_ERROR(AtDataLine(line, AddCsvRow(*row, header, at, records)));
    }
    line += std::ranges::count(row->text, '\n');
  }
  return Status::Ok();
}

Status ReadFileOfRecords(const std::string& path, const RecordFields& fields,
                         RecordSet* records) {
  ASSIGN_OR_RETURN(std::string bytes,
                   ReadFileOrPipe(Env::Posix(), path, kMaxRecordsBytes));
  bytes = text::DecodeText(bytes);
  const size_t first = bytes.find_first_not_of(" \t\r\n");
  if (first == std::string::npos) return InvalidArgumentError("it is empty");
  if (const size_t nul = bytes.find('\0'); nul != std::string::npos) {
    return AtDataLine(
        1 + std::ranges::count(std::string_view(bytes).substr(0, nul), '\n'),
        InvalidArgumentError("there is a NUL byte, so this is not text; unpack "
                             "it, or export it as JSON Lines or CSV"));
  }
  return bytes[first] == '{' || bytes[first] == '['
             ? ReadJsonLines(bytes, fields, records)
             : ReadCsv(bytes, fields, records);
}

std::string CountOfRecords(uint64_t count) {
  return FormatNumber(static_cast<double>(count)) +
         (count == 1 ? " record" : " records");
}

}  // namespace

StatusOr<Records> ReadRecords(const std::string& path,
                              const RecordFields& fields) {
  if (path.empty()) return InvalidArgumentError("--data is empty");
  std::error_code ignored;  // reading the file reports it
  const bool is_folder = std::filesystem::is_directory(path, ignored);
  if (is_folder && !(fields.key.empty() && fields.value.empty())) {
    return InvalidArgumentError(
        "a folder has no fields: its paths are the keys and its files the "
        "values; remove --data-key and --data-value");
  }
  RecordSet records;
  const Status read = is_folder ? ReadFolderOfRecords(path, &records)
                                : ReadFileOfRecords(path, fields, &records);
  StatusOr<Records> all = read.ok() ? records.Take() : read;
  if (all.ok() || all.status().code() != Code::kInvalidArgument) return all;
  return all.status().WithContext(path);
}

std::string DescribeRecords(const Records& records) {
  const uint64_t size = records.all.size();
  std::string text = CountOfRecords(size) + ", keys of " +
                     FormatBytes(records.key_bytes / size) + ", values of " +
                     FormatBytes(records.value_bytes / size);
  if (!records.key_field.empty()) {
    text += "; the key is the field " + QuotedShort(records.key_field);
  }
  if (records.replaced > 0) {
    text += "; replaced by a later one with the same key (see --data-key): " +
            CountOfRecords(records.replaced);
  }
  if (records.skipped > 0) {
    text += "; skipped for an empty or too large key or value: " +
            CountOfRecords(records.skipped);
  }
  return text;
}

}  // namespace strata::bench
