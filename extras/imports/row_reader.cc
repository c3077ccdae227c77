#include "extras/imports/row_reader.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "base/cli/encoding.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/utf8.h"

namespace strata::text {
namespace {

using FieldKind = DataRow::Field::Kind;

constexpr std::string_view kJsonSpace = " \t\r\n";

std::string_view Unpadded(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

Status NotUtf8Error() {
  return InvalidArgumentError(
      "not UTF-8; convert the file with iconv, or export binary columns in "
      "hex");
}

// The place of the quote that closes the one at `at`, or one past the line.
size_t ClosingQuote(std::string_view line, size_t at) {
  for (++at; at < line.size() && line[at] != '"'; ++at) {
    if (line[at] == '\\') ++at;
  }
  return at;
}

// What a backslash and `name` stand for. 0 for a rare or an invalid escape.
char CommonEscape(char name) {
  if (name == '"' || name == '\\') return name;
  return name == 'n' ? '\n' : '\0';
}

// As ClosingQuote, but nothing unless the string is valid and has only those
// escapes. The parser takes ten times as long to tell.
std::optional<size_t> EndOfCommonString(std::string_view line, size_t at) {
  for (++at; at + 1 < line.size(); ++at) {
    const auto c = static_cast<unsigned char>(line[at]);
    if (c > '"' && c < 0x80 && c != '\\') continue;
    if (c == '"') return at;
    if (c >= 0x80) {
      const size_t size = Utf8CharacterSize(line.substr(at));
      if (size == 0) break;
      at += size - 1;
    }
    if (c < ' ' || (c == '\\' && CommonEscape(line[++at]) == '\0')) break;
  }
  return std::nullopt;
}

// The part of `line` up to where `depth`, the number of open braces, is zero.
size_t SizeOfObject(std::string_view line, int64_t* depth) {
  for (size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '{') ++*depth;
    if (line[at] == '}' && --*depth == 0) return at + 1;
    if (line[at] == '"') at = ClosingQuote(line, at);
  }
  return line.size();
}

// Returns the names and values of an object in turn, as they are spelled: a
// parser would round the numbers. Empty if `line` is not a valid object.
std::vector<std::string_view> SplitJsonObject(std::string_view line) {
  // For the parser: with zeros for Python's NaN and Infinity, and without the
  // content of common strings.
  std::string standard;
  std::vector<std::string_view> parts;
  size_t begin = 1;
  int64_t depth = 0;
  for (size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (c == '"') {
      const std::optional<size_t> common = EndOfCommonString(line, at);
      const size_t end = common ? *common : ClosingQuote(line, at);
      standard += common ? "\"\"" : line.substr(at, end + 1 - at);
      at = end;
      continue;
    }
    standard += c;
    if (depth == 1 && (c == ':' || c == ',' || c == '}')) {
      parts.push_back(Unpadded(line.substr(begin, at - begin)));
      begin = at + 1;
    }
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (c != 'N' && c != 'I' && c != '-') continue;
    for (const std::string_view word : {"NaN", "Infinity", "-Infinity"}) {
      if (!line.substr(at).starts_with(word)) continue;
      standard.replace(standard.size() - 1, 1, " 0 ");
      at += word.size() - 1;
      break;
    }
  }
  if (!line.starts_with('{') || !IsJson(standard)) return {};
  return parts;
}

// REQUIRES: `json` is a valid string
std::string UnquoteJson(std::string_view json) {
  std::string_view rest = json.substr(1, json.size() - 2);
  std::string text;
  text.reserve(rest.size());
  for (;;) {
    const size_t escape = rest.find('\\');
    text.append(rest.substr(0, escape));
    if (escape == std::string_view::npos) return text;
    text += CommonEscape(rest[escape + 1]);
    if (text.back() == '\0') return JsonFromText(json).get<std::string>();
    rest.remove_prefix(escape + 2);
  }
}

FieldKind KindOfJson(std::string_view json) {
  if (json.starts_with('"')) return FieldKind::kString;
  if (json == "null") return FieldKind::kNull;
  return json.find_first_of("{[tf") == 0 ? FieldKind::kOther
                                         : FieldKind::kNumber;
}

Status ParseJsonRow(std::string_view line, DataRow* row) {
  const std::vector<std::string_view> parts = SplitJsonObject(line);
  if (parts.size() < 2) {
    if (!IsUtf8(line)) return NotUtf8Error();
    return InvalidArgumentError(
        Format("not a JSON object with fields: {}; put one on each line, or "
               "all into one array",
               QuotedShort(line)));
  }
  row->text = line;
  for (size_t at = 0; at + 1 < parts.size(); at += 2) {
    const std::string_view value = parts[at + 1];
    const FieldKind kind = KindOfJson(value);
    row->fields.push_back(
        {UnquoteJson(parts[at]),
         kind == FieldKind::kString ? UnquoteJson(value) : std::string(value),
         kind});
  }
  return Status::Ok();
}

// Also below a comment or a Markdown fence, so that the error names that line.
bool LooksLikeJson(std::string_view head) {
  if (head.find_first_of("#/`") == 0) {
    constexpr std::string_view kBeginnings[] = {"\n{\"", "\n[{", "\n[\n",
                                                "\n[\r"};
    return std::ranges::any_of(kBeginnings, [head](std::string_view beginning) {
      return head.contains(beginning);
    });
  }
  return head.find_first_not_of(" \t\r\n") == head.find_first_of("{[");
}

// The most frequent one outside quotes, in the first line that has any. That is
// the header, Excel's "sep=;", or the first line below a title. If the number
// of `columns` is known, one that gives that many wins.
char CsvSeparator(std::string_view head, size_t columns, std::string* fitting) {
  constexpr std::string_view kSeparators = ",;\t|";
  constexpr int kMostLines = 10;
  std::string found;
  bool quoted = false;
  int lines = 0;
  for (const char c : head) {
    if (c == '"') quoted = !quoted;
    if (quoted) continue;
    if (kSeparators.contains(c)) found += c;
    if ((c == '\n' || c == '\r') && !found.empty()) break;
    if (c == '\n' && ++lines == kMostLines) break;
  }
  // Of several that fit, the first in the line: keys seldom contain one.
  for (const char c : kSeparators) {
    if (columns > 1 &&
        std::cmp_equal(std::ranges::count(found, c) + 1, columns))
      *fitting += c;
  }
  std::ranges::sort(*fitting, {}, [&](char c) { return found.find(c); });
  if (!fitting->empty()) return fitting->front();
  return std::ranges::max(kSeparators, {},
                          [&](char c) { return std::ranges::count(found, c); });
}

// Appends the content up to the closing quote, and removes both from `rest`.
// Returns false if the field continues on the next line.
bool TakeQuoted(bool escaped, std::string_view* rest, std::string* cell) {
  for (;;) {
    size_t quote = escaped ? rest->find_first_of("\"\\") : rest->find('"');
    while (quote != std::string_view::npos && (*rest)[quote] == '\\')
      quote = rest->find_first_of("\"\\", quote + 2);
    cell->append(rest->substr(0, quote));
    if (quote == std::string_view::npos) return false;
    rest->remove_prefix(quote + 1);
    if (!rest->starts_with('"')) return true;
    cell->push_back('"');
    rest->remove_prefix(1);
  }
}

bool IsBlankCell(std::string_view cell) { return Unpadded(cell).empty(); }

}  // namespace

// Of two fields with one name the last counts, as in most JSON parsers.
const DataRow::Field* DataRow::Find(std::string_view name) const {
  const auto lower = [](char c) {
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
  };
  const Field* found = nullptr;
  for (const Field& field : fields) {
    if (field.name == name ||
        (found == nullptr &&
         std::ranges::equal(field.name, name, {}, lower, lower))) {
      found = &field;
    }
  }
  return found;
}

StatusOr<const DataRow::Field*> DataRow::Require(std::string_view name,
                                                 std::string_view flag) const {
  if (const Field* const field = Find(name)) return field;
  std::vector<std::string> names;
  names.reserve(fields.size());
  for (const Field& field : fields) names.push_back(field.name);
  return InvalidArgumentError(
      Format("there is no field {}; set {} to one of {}", QuotedShort(name),
             flag, QuotedShort(Join(names, ", "), 500)));
}

StatusOr<std::string> DataRow::Scalar(std::string_view name,
                                      std::string_view flag) const {
  const Field* const field = Find(name);
  if (field != nullptr && (field->kind == FieldKind::kString ||
                           field->kind == FieldKind::kNumber)) {
    return field->text;
  }
  return InvalidArgumentError(Format(
      "the field {}{}; choose another with {}", QuotedShort(name),
      field == nullptr ? " is missing" : " is not a string or a number", flag));
}

Status RowReader::DetectFormat() {
  line_ = 1;
  ASSIGN_OR_RETURN(const std::string_view head, lines_.Head());
  if (header_.empty() && LooksLikeJson(head)) {
    const size_t first = head.find_first_not_of(kJsonSpace);
    is_array_ = first < head.size() && head[first] == '[';
    return Status::Ok();
  }
  header_text_ = Join(header_, ",");
  separator_ = options_.escaped && head.find('\t') < head.find('\n')
                   ? '\t'
                   : CsvSeparator(head, header_.size(), &fitting_);
  if (!head.starts_with(std::string("sep=") + separator_)) return Status::Ok();
  return lines_.Next().status();
}

StatusOr<bool> RowReader::Next(DataRow* row) {
  if (line_ == 0) RETURN_IF_ERROR(DetectFormat());
  if (is_array_) return NextInArray(row);
  for (row->fields.clear(); row->fields.empty();) {
    line_ = lines_.lines() + 1;
    ASSIGN_OR_RETURN(std::string_view line, lines_.Next());
    if (line.empty()) {
      line_ = lines_.lines();
      return false;
    }
    if (is_json()) {
      // Files that were joined may each begin with one.
      if (line.starts_with(kUtf8ByteOrderMark)) {
        line.remove_prefix(kUtf8ByteOrderMark.size());
      }
      line = Unpadded(WithoutLineEnd(line));
      if (!line.empty()) RETURN_IF_ERROR(ParseJsonRow(line, row));
      continue;
    }
    ASSIGN_OR_RETURN(std::vector<std::string> cells,
                     ReadCells(line, &row->text));
    if (options_.strict && !IsUtf8(row->text)) return NotUtf8Error();
    if (std::ranges::all_of(cells, IsBlankCell)) continue;
    if (header_.empty()) header_text_ = row->text;
    RETURN_IF_ERROR(header_.empty() ? SetHeader(std::move(cells))
                                    : NameCells(std::move(cells), row));
  }
  return true;
}

StatusOr<bool> RowReader::SkipSpace() {
  while (rest_.find_first_not_of(kJsonSpace) == std::string_view::npos) {
    ASSIGN_OR_RETURN(rest_, lines_.Next());
    if (rest_.empty()) return false;
  }
  rest_.remove_prefix(rest_.find_first_not_of(kJsonSpace));
  return true;
}

// Several arrays may follow each other, as in files that were joined.
StatusOr<bool> RowReader::NextInArray(DataRow* row) {
  for (;; rest_.remove_prefix(1)) {
    ASSIGN_OR_RETURN(const bool more, SkipSpace());
    line_ = lines_.lines();
    if (!more && last_token_ == ']') return false;
    if (!more) return InvalidArgumentError("the array is not closed");
    const std::string_view allowed = last_token_ == ']'   ? "["
                                     : last_token_ == '}' ? ",]"
                                                          : "{]";
    if (allowed.find(rest_[0]) == std::string_view::npos)
      return InvalidArgumentError(
          Format("not an array of JSON objects: {}", QuotedShort(rest_)));
    if (rest_[0] == '{') break;
    last_token_ = rest_[0];
  }
  std::string object;
  for (int64_t depth = 0; object.empty() || depth > 0;) {
    ASSIGN_OR_RETURN(const bool more, SkipSpace());
    if (!more || object.size() > options_.max_row_bytes)
      return InvalidArgumentError("an object is too long, or not closed");
    const size_t size = SizeOfObject(rest_, &depth);
    object.append(WithoutLineEnd(rest_.substr(0, size)))
        .append(depth > 0 ? " " : "");
    rest_.remove_prefix(size);
  }
  last_token_ = '}';
  row->fields.clear();
  RETURN_IF_ERROR(ParseJsonRow(object, row));
  return true;
}

// Spaces may precede a field's quote.
StatusOr<std::vector<std::string>> RowReader::ReadCells(std::string_view line,
                                                        std::string* text) {
  quoted_.clear();
  if (options_.escaped && has_tabs()) return ReadEscapedCells(line, text);
  std::vector<std::string> cells;
  *text = line;
  for (bool more = true; more;) {
    std::string& cell = cells.emplace_back();
    const size_t first = line.find_first_not_of(' ');
    const bool quoted = first != std::string_view::npos && line[first] == '"';
    quoted_.push_back(quoted);
    if (quoted) line.remove_prefix(first + 1);
    while (quoted && !TakeQuoted(options_.escaped, &line, &cell)) {
      ASSIGN_OR_RETURN(line, lines_.Next());
      if (line.empty() || text->size() > options_.max_row_bytes) {
        return InvalidArgumentError("a quote is not closed");
      }
      text->append(line);
    }
    const size_t end = line.find(separator_);
    const std::string_view plain = WithoutLineEnd(line.substr(0, end));
    if (quoted && options_.strict && !IsBlankCell(plain)) {
      return InvalidArgumentError(Format(
          "{} follows a closing quote; write a quote inside a field as \"\"",
          QuotedShort(plain)));
    }
    cell.append(trims_ || quoted ? Unpadded(plain) : plain);
    more = end != std::string_view::npos;
    if (more) line.remove_prefix(end + 1);
  }
  text->resize(WithoutLineEnd(*text).size());
  return cells;
}

StatusOr<std::vector<std::string>> RowReader::ReadEscapedCells(
    std::string_view line, std::string* text) {
  std::vector<std::string> cells(1);
  *text = line;
  if (WithoutLineEnd(line) == "\\.") return cells;  // the end of a COPY
  for (size_t at = 0; at < WithoutLineEnd(*text).size(); ++at) {
    const char c = (*text)[at];
    if (c == '\t') {
      cells.emplace_back();
      continue;
    }
    cells.back() += c;
    if (c != '\\' || ++at == text->size()) continue;
    cells.back() += (*text)[at];
    if (at + 1 < text->size()) continue;
    ASSIGN_OR_RETURN(line, lines_.Next());
    if (text->append(line).size() > options_.max_row_bytes)
      return InvalidArgumentError("a row is too long");
  }
  text->resize(WithoutLineEnd(*text).size());
  return cells;
}

Status RowReader::SetHeader(std::vector<std::string> cells) {
  while (IsBlankCell(cells.back())) cells.pop_back();
  std::set<std::string_view> seen;
  for (const std::string& cell : cells) {
    const std::string_view name = Unpadded(cell);
    if (options_.strict && !seen.insert(name).second) {
      return InvalidArgumentError(Format(
          "the header has the column {} twice; rename one", QuotedShort(name)));
    }
    if (name != cell) trims_ = true;
    header_.emplace_back(name);
  }
  return Status::Ok();
}

Status RowReader::NameCells(std::vector<std::string> cells,
                            DataRow* row) const {
  while (cells.size() > header_.size() && IsBlankCell(cells.back())) {
    cells.pop_back();
  }
  // If a title were taken for the header, the keys would be the wrong column.
  const bool is_long = cells.size() > header_.size();
  if (is_long || (options_.strict && cells.size() < header_.size())) {
    return InvalidArgumentError(Format(
        "{}, but the header {} names {}{}",
        cells.size() == 1 ? "there is 1 field"
                          : Format("there are {} fields", cells.size()),
        QuotedShort(header_text_), header_.size(),
        is_long ? "; remove any title or comment from the top of the file, "
                  "and quote "
                  "fields that contain the separator"
                : "; complete or remove this row"));
  }
  if (options_.strict && cells == header_) {
    return InvalidArgumentError("this row repeats the header; remove it");
  }
  cells.resize(header_.size());
  for (size_t i = 0; i < cells.size(); ++i) {
    row->fields.push_back({.name = header_[i],
                           .text = std::move(cells[i]),
                           .quoted = i < quoted_.size() && quoted_[i]});
  }
  return Status::Ok();
}

}  // namespace strata::text
