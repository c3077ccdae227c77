#include "cmd/utl/common/output.h"

#include <algorithm>
#include <cctype>
#include <cinttypes>
#include <cstdio>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/cli/columns.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/strings.h"

namespace strata::utl {
namespace {

std::string WithSpaces(std::string name) {
  std::replace(name.begin(), name.end(), '_', ' ');
  return name;
}

std::string Heading(const std::string& name) {
  return text::Upper(WithSpaces(name));
}

void PrintTrimmed(const Context& context, std::string_view line) {
  *context.out << line.substr(0, line.find_last_not_of(' ') + 1) << "\n";
}

std::vector<std::string> CellTexts(const std::vector<Json>& cells) {
  std::vector<std::string> texts;
  texts.reserve(cells.size());
  for (const Json& cell : cells) texts.push_back(CellText(cell));
  return texts;
}

}  // namespace

std::string Dump(const Json& json) { return DumpJson(json); }

std::string CellText(const Json& cell) {
  if (cell.is_null()) return "";
  if (cell.is_string()) return cell.get<std::string>();
  return Dump(cell);
}

Rows::Rows(const Context& context, std::vector<Column> columns)
    : context_(context), columns_(std::move(columns)) {
  if (context_.format != OutputFormat::kSimple) return;
  std::vector<std::string> names;
  names.reserve(columns_.size());
  for (const Column& column : columns_) names.push_back(Heading(column.name));
  AddSimple(names);
}

void Rows::Add(std::vector<Json> cells) {
  if (context_.format == OutputFormat::kJson ||
      context_.format == OutputFormat::kFields) {
    Json row = Json::object();
    for (size_t i = 0; i < cells.size(); ++i) {
      if (!cells[i].is_null()) row[columns_[i].name] = std::move(cells[i]);
    }
    PrintFields(context_, row);
    if (context_.format == OutputFormat::kFields) *context_.out << "\n";
  } else if (context_.format == OutputFormat::kTable) {
    kept_.push_back(CellTexts(cells));
  } else {
    AddSimple(CellTexts(cells));
  }
}

void Rows::AddSimple(const std::vector<std::string>& cells) {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    line += text::PadRight(cells[i], columns_[i].width) + "  ";
  }
  PrintTrimmed(context_, line);
}

void Rows::Finish() {
  if (context_.format != OutputFormat::kTable) return;
  std::vector<std::string> header;
  header.reserve(columns_.size());
  for (const Column& column : columns_) header.push_back(column.name);
  *context_.out << DrawTable(header, kept_, ctl::TableStyle::kUnwrapped);
}

void PrintList(const Context& context, const std::vector<std::string>& names,
               std::vector<std::vector<Json>> rows) {
  if (context.format == OutputFormat::kSimple) {
    std::vector<std::vector<std::string>> cells(1);
    for (const std::string& name : names) cells[0].push_back(Heading(name));
    for (const std::vector<Json>& row : rows) cells.push_back(CellTexts(row));
    for (const std::string& line :
         text::AlignColumns(cells, std::string(names.size(), 'l'))) {
      PrintTrimmed(context, line);
    }
    return;
  }
  std::vector<Rows::Column> columns;
  columns.reserve(names.size());
  for (const std::string& name : names) columns.push_back({name});
  Rows table(context, std::move(columns));
  for (std::vector<Json>& row : rows) table.Add(std::move(row));
  table.Finish();
}

Status UnsupportedFormat() {
  return InvalidArgumentError(
      "unsupported output format: use simple, json, table or fields");
}

line::Outcome PrintSummary(const Context& context,
                           const std::vector<SummaryField>& fields,
                           ctl::TableStyle style) {
  if (context.format == OutputFormat::kUnsupported) {
    return {UnsupportedFormat(), line::Exit::kBadFeature};
  }
  Json json = Json::object();
  std::string lines;
  std::vector<std::string> header, row;
  for (const SummaryField& field : fields) {
    json[field.json_name] = field.value;
    lines += Format("{} : {}\n", Dump(field.field_name), CellText(field.value));
    header.push_back(field.header);
    row.push_back(field.text);
  }
  if (context.format == OutputFormat::kJson) {
    *context.out << Dump(json) << "\n";
  } else if (context.format == OutputFormat::kFields) {
    *context.out << lines;
  } else if (context.format == OutputFormat::kTable) {
    *context.out << DrawTable(header, {row}, style);
  } else {
    *context.out << Join(row, ", ") << "\n";
  }
  return {};
}

void PrintFields(const Context& context, const Json& object) {
  if (context.format == OutputFormat::kJson) {
    *context.out << Dump(object) << "\n";
    return;
  }
  if (context.format == OutputFormat::kFields) {
    for (const auto& [name, value] : object.items()) {
      *context.out << Dump(name) << " : " << Dump(value) << "\n";
    }
    return;
  }
  std::vector<std::vector<std::string>> rows;
  for (const auto& [name, value] : object.items()) {
    rows.push_back({WithSpaces(name), CellText(value)});
  }
  if (context.format == OutputFormat::kTable) {
    *context.out << DrawTable({"field", "value"}, rows,
                              ctl::TableStyle::kUnwrapped);
    return;
  }
  for (auto& row : rows) row[0] += ":";
  for (const std::string& line : text::AlignColumns(rows, "la"))
    PrintTrimmed(context, line);
}

Json Bytes(const Context& context, std::string_view bytes, size_t limit) {
  if (context.format == OutputFormat::kJson) return EncodeBase64(bytes);
  return Printable(bytes, limit);
}

void HexDump(std::ostream* out, uint64_t offset, std::string_view bytes) {
  constexpr size_t kPerLine = 16;
  std::string_view before;
  bool skipped = false;
  for (size_t at = 0; at < bytes.size(); at += kPerLine) {
    const std::string_view part = bytes.substr(at, kPerLine);
    if (part == before) {
      if (!skipped) *out << "    *\n";
      skipped = true;
      continue;
    }
    before = part;
    skipped = false;
    char number[24];
    std::snprintf(number, sizeof number, "    %08" PRIx64 " ", offset + at);
    std::string hex;
    std::string text;
    for (const char c : part) {
      hex += ' ' + ToHex({&c, 1});
      text += std::isprint(static_cast<unsigned char>(c)) != 0 ? c : '.';
    }
    *out << number << text::PadRight(hex, 3 * kPerLine) << "  " << text << "\n";
  }
}

}  // namespace strata::utl
