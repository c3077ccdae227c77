#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "extras/imports/field_decoder.h"
#include "extras/imports/row_reader.h"
#include "strata/types.h"

// The records of db export and db import, as text:
//
//   {"key":"session/17","value":"ann","deadline":"2026-03-01T10:00:00.249513Z"}
//   {"key_base64":"AP8=","value_base64":"gAQ="}
//
// A key or a value is in base64 if it is not UTF-8, or has control characters
// other than tabs and line ends.
namespace strata::utl {

struct PlainRecord {
  std::string key = {};
  std::string value = {};
  std::optional<Timestamp> deadline = {};
};

// These append a member to a JSON object that is not closed yet, or begin one.
void AppendBytesMember(std::string_view name, std::string_view bytes,
                       std::string* line);
void AppendTimeMember(std::string_view name, Timestamp time, std::string* line);

// Without a line end.
std::string RecordLine(const PlainRecord& record);

// How the flags say that a file is to be read. Empty strings are not given.
struct RecordLayout {
  std::string key = {};
  std::string value = {};
  bool whole = false;  // the value is the row, as a JSON object
  std::string key_encoding = {};
  std::string value_encoding = {};
  std::string null = {};  // "empty", "skip" or "text"
  std::string key_prefix = {};
  std::string columns = {};
  uint64_t max_record_bytes = 0;
};

// Reads a file's rows, and their keys and values. The first row completes the
// layout, and a later one that would have chosen otherwise is an error. Used by
// one thread.
class RecordReader {
 public:
  // `in` must outlive the reader.
  RecordReader(std::istream* in, const RecordLayout& given);

  // Returns false after the last row.
  StatusOr<bool> Next();
  const text::DataRow& row() const { return row_; }
  const text::RowReader& file() const { return file_; }
  const RecordLayout& layout() const { return layout_; }

  // Of that row. Call Key before Value. Nullopt is a null that is skipped.
  StatusOr<std::string> Key();
  StatusOr<std::optional<std::string>> Value();
  // Both, and the deadline, for a file of current records.
  StatusOr<std::optional<PlainRecord>> Record();
  // A field of the row that is not its key, its value or one of `used`; or
  // null.
  const text::DataRow::Field* FindUnused(
      std::initializer_list<std::string_view> used) const;

  uint64_t skipped() const { return skipped_; }  // nulls
  std::string Warnings() const;                  // whole lines

 private:
  bool Has(const std::string& name) const;
  Status ChooseKey();
  StatusOr<std::optional<std::string>> WholeRow() const;
  bool IsNull(const text::DataRow::Field& field) const;

  const RecordLayout given_;
  RecordLayout layout_ = given_;
  text::RowReader file_;
  text::DataRow row_;
  FieldDecoder keys_{"key", given_.key_encoding};
  FieldDecoder values_{"value", given_.value_encoding};
  bool has_rows_ = false;
  uint64_t empty_key_line_ = 0;
  uint64_t quoted_tabs_line_ = 0;  // the first with quotes between tabs
  uint64_t skipped_ = 0;
};

// The first line of `db export --history` has this member.
inline constexpr char kHistoryMark[] = "strata_history";

// For std::bad_alloc, as under a memory cap.
Status RowTooLargeError();

}  // namespace strata::utl
