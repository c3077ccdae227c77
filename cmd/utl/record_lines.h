#ifndef STRATA_CMD_UTL_RECORD_LINES_H_
#define STRATA_CMD_UTL_RECORD_LINES_H_

#include <optional>
#include <string>

#include "base/status.h"
#include "cmd/text/row_reader.h"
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

// Without a line end.
std::string RecordLine(const PlainRecord& record);

// Which fields of a row make a record.
struct RecordLayout {
  std::string key = {};
  std::string value = {};
  bool whole = false;       // the value is the row, as a JSON object
  bool exhaustive = false;  // a row with any other field is an error
};

// Completes what the flags have `given`, by the first row. InvalidArgument if
// that would be a guess.
StatusOr<RecordLayout> ChooseLayout(RecordLayout given,
                                    const text::DataRow& first, bool is_json);

StatusOr<PlainRecord> RecordOfRow(const RecordLayout& layout,
                                  const text::DataRow& row, bool is_json);

}  // namespace strata::utl

#endif  // STRATA_CMD_UTL_RECORD_LINES_H_
