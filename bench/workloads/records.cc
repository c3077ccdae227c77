#include "bench/workloads/records.h"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/env.h"
#include "base/format.h"
#include "base/posix/pipes.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "extras/imports/row_reader.h"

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
      return InvalidArgumentError(
          Format("there are more than {} of records; use a part of them",
                 FormatBytes(kMaxRecordsBytes)));
    }
    records_.all.push_back({std::move(key), std::string(value)});
    return Status::Ok();
  }
  void Skip() { ++records_.skipped; }
  void SetKeyField(std::string name) { records_.key_field = std::move(name); }

  StatusOr<Records> Take() {
    std::vector<DataRecord>& all = records_.all;
    if (all.empty()) {
      return InvalidArgumentError(
          Format("there is no record with a key of 1 to {} bytes and a value "
                 "of 1 byte to {}",
                 kMaxRecordKeyBytes, FormatBytes(kMaxRecordValueBytes)));
    }
    // A map would leave holes all over the heap. An engine in a forked process
    // would fill them, and be charged for copying their pages.
    std::ranges::reverse(all);  // the last record of a key stays
    std::ranges::stable_sort(all, {}, &DataRecord::key);
    const auto end = std::unique(
        all.begin(), all.end(),
        [](const auto& a, const auto& b) { return a.key == b.key; });
    records_.replaced = all.end() - end;
    all.erase(end, all.end());
    for (const auto& [key, value] : all) {
      records_.key_bytes += key.size();
      records_.value_bytes += value.size();
    }
    return std::move(records_);
  }

 private:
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
  return error ? ErrnoError(Format("cannot list {}", entry.string()),
                            error.value())
               : Status::Ok();
}

// Sets `fields` to the names that the first row uses.
Status ChooseFields(const text::DataRow& first, RecordFields* fields) {
  if (!fields->key.empty()) {
    RETURN_IF_ERROR(first.Require(fields->key, "--data-key").status());
  }
  const auto* key = first.Find(fields->key.empty() ? "key" : fields->key);
  if (key == nullptr) key = first.Find("id");
  fields->key = key != nullptr ? key->name : first.fields.front().name;
  if (fields->value.empty()) return Status::Ok();
  return first.Require(fields->value, "--data-value").status();
}

Status AddDataRows(text::RowReader* reader, RecordFields fields,
                   RecordSet* records) {
  text::DataRow row;
  for (bool first = true;; first = false) {
    ASSIGN_OR_RETURN(const bool found, reader->Next(&row));
    if (!found) return Status::Ok();
    if (first) {
      RETURN_IF_ERROR(ChooseFields(row, &fields));
      records->SetKeyField(fields.key);
    }
    ASSIGN_OR_RETURN(std::string key, row.Scalar(fields.key, "--data-key"));
    if (!fields.value.empty()) {
      ASSIGN_OR_RETURN(row.text, row.Scalar(fields.value, "--data-value"));
    }
    RETURN_IF_ERROR(records->Add(std::move(key), row.text));
  }
}

Status ReadFileOfRecords(const std::string& path, const RecordFields& fields,
                         RecordSet* records) {
  ASSIGN_OR_RETURN(std::string bytes,
                   ReadFileOrPipe(Env::Posix(), path, kMaxRecordsBytes));
  if (bytes.find_first_not_of(" \t\r\n") == std::string::npos) {
    return InvalidArgumentError("it is empty");
  }
  std::istringstream in(std::move(bytes));
  text::RowReader reader(&in, {.max_row_bytes = kMaxRecordsBytes});
  Status added = AddDataRows(&reader, fields, records);
  if (added.ok()) return added;
  return added.WithContext(Format("line {}", reader.line()));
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
  std::string text =
      Format("{}, keys of {}, values of {}", CountOfRecords(size),
             FormatBytes(records.key_bytes / size),
             FormatBytes(records.value_bytes / size));
  if (!records.key_field.empty()) {
    text += Format("; the key is the field {}", QuotedShort(records.key_field));
  }
  if (records.replaced > 0) {
    text += Format(
        "; replaced by a later one with the same key (see --data-key): {}",
        CountOfRecords(records.replaced));
  }
  if (records.skipped > 0) {
    text += Format("; skipped for an empty or too large key or value: {}",
                   CountOfRecords(records.skipped));
  }
  return text;
}

}  // namespace strata::bench
