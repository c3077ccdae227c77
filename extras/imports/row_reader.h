#pragma once

#include <cstdint>
#include <istream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "extras/imports/line_reader.h"

namespace strata::text {

// A line of JSON Lines, or a row of CSV.
struct DataRow {
  struct Field {
    enum class Kind { kString, kNumber, kNull, kOther };

    std::string name = {};
    std::string text = {};  // a string's content, or else the JSON as it is
    Kind kind = Kind::kString;
    bool quoted = false;  // in CSV
  };

  // Prefers a name in the same letter case. Null if there is none.
  const Field* Find(std::string_view name) const;
  // The same for the field that `flag` chooses; the error lists the others.
  StatusOr<const Field*> Require(std::string_view name,
                                 std::string_view flag) const;
  // The text of that field, which must be a string or a number.
  StatusOr<std::string> Scalar(std::string_view name,
                               std::string_view flag) const;

  std::string text = {};           // without the line's end
  std::vector<Field> fields = {};  // never empty
};

// Reads one of these, a row at a time, and skips blank rows:
//
//   JSON Lines  an object on each line; NaN and Infinity count as numbers
//   JSON        an array of such objects, with any line breaks
//   CSV         RFC 4180 with a header, separated by , ; | or tabs
//
// Used by one thread.
class RowReader {
 public:
  struct Options {
    uint64_t max_row_bytes = 0;
    // Refuses CSV that may be misread: a short row, text after a closing quote,
    // a repeated header or column, or bytes that are not UTF-8. Spaces around a
    // field are data, unless the header has them too.
    bool strict = false;
    // If set, the text is CSV without a header, and has these columns.
    std::vector<std::string> columns = {};
    // A backslash keeps the next character in its field, and stays there too.
    // Between tabs, quotes are then data, as PostgreSQL and MySQL write them.
    bool escaped = false;
  };

  // `in` must outlive the reader.
  RowReader(std::istream* in, Options options)
      : options_(std::move(options)), lines_(in, options_.max_row_bytes) {}

  // Returns false after the last row. Do not call it again after an error.
  StatusOr<bool> Next(DataRow* row);

  // Where the last row, or the one with the error, begins; from 1.
  uint64_t line() const { return line_; }
  bool is_json() const { return separator_ == '\0'; }   // after the first Next
  bool has_tabs() const { return separator_ == '\t'; }  // likewise
  // Those that give the `columns` in the first line. The first of them is used.
  const std::string& fitting_separators() const { return fitting_; }
  const std::vector<std::string>& header() const { return header_; }
  uint64_t read_bytes() const { return lines_.read_bytes(); }

 private:
  Status DetectFormat();
  StatusOr<bool> NextInArray(DataRow* row);
  // False at the end of the text.
  StatusOr<bool> SkipSpace();
  // `line` is the row's first.
  StatusOr<std::vector<std::string>> ReadCells(std::string_view line,
                                               std::string* text);
  StatusOr<std::vector<std::string>> ReadEscapedCells(std::string_view line,
                                                      std::string* text);
  Status SetHeader(std::vector<std::string> cells);
  Status NameCells(std::vector<std::string> cells, DataRow* row) const;

  const Options options_;
  LineReader lines_;
  uint64_t line_ = 0;
  char separator_ = '\0';
  std::string fitting_;
  std::vector<bool> quoted_;  // for each cell of the last row
  bool is_array_ = false;
  char last_token_ = ']';  // of the array; '}' is an object
  std::string_view rest_;  // of its current line
  std::vector<std::string> header_ = options_.columns;
  std::string header_text_;
  bool trims_ = !options_.strict;
};

}  // namespace strata::text
