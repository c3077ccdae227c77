#include "bench/workloads/records.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/env.h"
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

  StatusOr<Records> Take() {
    if (by_key_.empty()) {
      return InvalidArgumentError("there is no record with a key of 1 to " +
                                  std::to_string(kMaxRecordKeyBytes) +
                                  " bytes and a value of up to " +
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
  for (fs::recursive_directory_iterator at(path, error), end; at != end;
       at.increment(error)) {
    if (at->is_symlink(error) || !at->is_regular_file(error)) continue;
    if (at->file_size(error) > kMaxRecordValueBytes) {
      records->Skip();
      continue;
    }
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadFile(Env::Posix(), at->path(), kMaxRecordValueBytes));
    RETURN_IF_ERROR(records->Add(at->path().lexically_relative(path), bytes));
  }
  return error ? InvalidArgumentError(error.message()) : Status::Ok();
}

// Returns the position of the key among `names`.
StatusOr<size_t> ChooseKeyField(const std::vector<std::string>& names,
                                const std::string& wanted) {
  for (const std::string& name : wanted.empty()
                                     ? std::vector<std::string>{"key", "id"}
                                     : std::vector{Lower(wanted)}) {
    const auto found = std::ranges::find(
        names, name, [](const std::string& each) { return Lower(each); });
    if (found != names.end()) return found - names.begin();
  }
  if (wanted.empty() && !names.empty()) return 0;
  return InvalidArgumentError("there is no field " + Quoted(wanted) +
                              "; set --data-key to one of " +
                              Printable(text::Joined(names, ", ")));
}

// The first line decides which field is the key.
Status AddJsonLine(std::string_view line, std::string* key_field, bool first,
                   RecordSet* records) {
  // Only the outermost fields are kept, so that depth costs no stack.
  const auto object = nlohmann::ordered_json::parse(
      line, [](int depth, auto, auto&) { return depth <= 1; },
      /*allow_exceptions=*/false);
  if (!object.is_object()) {
    return InvalidArgumentError(
        "not a JSON object; JSON Lines has one on each line, as `jq -c` writes "
        "them");
  }
  if (first) {
    std::vector<std::string> names;
    for (const auto& field : object.items()) names.push_back(field.key());
    ASSIGN_OR_RETURN(const size_t chosen, ChooseKeyField(names, *key_field));
    *key_field = names[chosen];
  }
  const auto key = object.find(*key_field);
  if (key == object.end() || !(key->is_string() || key->is_number())) {
    return InvalidArgumentError("the field " + Quoted(*key_field) +
                                " is not a string or a number; choose the key "
                                "with --data-key");
  }
  return records->Add(key->is_string() ? key->get<std::string>() : key->dump(),
                      line);
}

Status ReadJsonLines(std::string_view rest, std::string key_field,
                     RecordSet* records) {
  bool first = true;
  for (uint64_t number = 1; !rest.empty(); ++number) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    RETURN_IF_ERROR(
        AddJsonLine(line, &key_field, std::exchange(first, false), records)
            .WithContext("line " + std::to_string(number)));
  }
  return Status::Ok();
}

struct CsvRow {
  std::string_view text = {};  // without the line's end
  std::vector<std::string> fields = {};
};

// As RFC 4180: a field in quotes may have separators, line ends and "".
StatusOr<CsvRow> TakeCsvRow(char separator, std::string_view* rest) {
  CsvRow row = {.fields = {""}};
  bool quoted = false;
  bool at_start = true;
  size_t at = 0;
  for (; at < rest->size(); ++at) {
    const char c = (*rest)[at];
    if (!quoted && (c == '\n' || c == '\r')) break;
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
  rest->remove_prefix(rest->starts_with("\r\n") ? 2 : rest->empty() ? 0 : 1);
  return row;
}

Status ReadCsv(std::string_view rest, const std::string& key_field,
               RecordSet* records) {
  std::string_view header = rest.substr(rest.find_first_not_of("\r\n"));
  header = header.substr(0, header.find_first_of("\r\n"));
  const char separator =
      std::ranges::max(std::string_view(",;\t"), {},
                       [&](char c) { return std::ranges::count(header, c); });
  size_t key = SIZE_MAX;
  for (uint64_t line = 1; !rest.empty(); ++line) {
    const auto named = [line](const Status& status) {
      return status.WithContext("line " + std::to_string(line));
    };
    StatusOr<CsvRow> row = TakeCsvRow(separator, &rest);
    if (!row.ok()) return named(row.status());
    line += std::ranges::count(row->text, '\n');
    if (row->text.empty()) continue;
    if (key == SIZE_MAX) {
      ASSIGN_OR_RETURN(key, ChooseKeyField(row->fields, key_field));
    } else if (key < row->fields.size()) {
      RETURN_IF_ERROR(records->Add(std::move(row->fields[key]), row->text));
    } else {
      return named(InvalidArgumentError("the row ends before its key"));
    }
  }
  return Status::Ok();
}

Status ReadFileOfRecords(const std::string& path, const std::string& key_field,
                         RecordSet* records) {
  ASSIGN_OR_RETURN(std::string bytes,
                   ReadFile(Env::Posix(), path, kMaxRecordsBytes));
  bytes = text::DecodeText(bytes);
  const size_t first = bytes.find_first_not_of(" \t\r\n");
  if (first == std::string::npos) return Status::Ok();
  if (bytes.find('\0') != std::string::npos) {
    return InvalidArgumentError(
        "this is not text; unpack it, or give JSON Lines, CSV or a folder");
  }
  return bytes[first] == '{' || bytes[first] == '['
             ? ReadJsonLines(bytes, key_field, records)
             : ReadCsv(bytes, key_field, records);
}

}  // namespace

StatusOr<Records> ReadRecords(const std::string& path,
                              const std::string& key_field) {
  std::error_code ignored;  // reading the file reports it
  const bool is_folder = std::filesystem::is_directory(path, ignored);
  if (is_folder && !key_field.empty()) {
    return InvalidArgumentError(
        "the keys of a folder are its paths; remove --data-key");
  }
  RecordSet records;
  const Status read = is_folder ? ReadFolderOfRecords(path, &records)
                                : ReadFileOfRecords(path, key_field, &records);
  StatusOr<Records> all = read.ok() ? records.Take() : read;
  if (all.ok() || all.status().code() != Code::kInvalidArgument) return all;
  return all.status().WithContext(path);
}

std::string DescribeRecords(const Records& records) {
  const auto count = [](uint64_t number) {
    return FormatNumber(static_cast<double>(number));
  };
  const uint64_t size = records.all.size();
  std::string text = std::to_string(size) + " records, keys of " +
                     FormatBytes(records.key_bytes / size) + ", values of " +
                     FormatBytes(records.value_bytes / size);
  if (records.replaced > 0) {
    text += "; " + count(records.replaced) +
            " more were replaced by later ones with the same key (see "
            "--data-key)";
  }
  if (records.skipped > 0) {
    text += "; " + count(records.skipped) +
            " more were skipped as empty or too large";
  }
  return text;
}

}  // namespace strata::bench
