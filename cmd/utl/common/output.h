#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "base/cli/outcome.h"
#include "cmd/ctl/output/table.h"
#include "cmd/ctl/output/text.h"
#include "cmd/utl/common/context.h"

namespace strata::utl {

using ctl::HumanBytes;
using Json = nlohmann::ordered_json;

// Serializes `json` on one line, replacing invalid UTF-8.
std::string Dump(const Json& json);
// A cell as people see it.
std::string CellText(const Json& cell);

// A list, row by row. Simple: columns of at least the given width; JSON: one
// object per line; fields: one paragraph per row; table: drawn by Finish(), and
// so held in memory until then.
class Rows {
 public:
  struct Column {
    std::string name;  // "hash_revision"; people see "hash revision"
    size_t width = 0;
  };

  Rows(const Context& context, std::vector<Column> columns);

  // One cell for each column; null is left empty, and out of the JSON.
  void Add(std::vector<Json> cells);
  void Finish();

 private:
  void AddSimple(const std::vector<std::string>& cells);

  const Context& context_;
  const std::vector<Column> columns_;
  std::vector<std::vector<std::string>> kept_;  // for the table
};

// Prints a short list as Rows does, with columns as wide as their cells.
void PrintList(const Context& context, const std::vector<std::string>& names,
               std::vector<std::vector<Json>> rows);

// One object: `name: value` lines, JSON, fields, or a table of one row per
// field.
void PrintFields(const Context& context, const Json& object);

// One value of a result that etcdutl prints too.
struct SummaryField {
  std::string json_name;   // "totalKey"
  std::string field_name;  // "Keys"
  std::string header;      // "total keys"
  Json value;
  std::string text = CellText(value);  // in the simple format and in a table
};

// Prints one result as etcdutl does.
line::Outcome PrintSummary(const Context& context,
                           const std::vector<SummaryField>& fields,
                           ctl::TableStyle style);

// The error for OutputFormat::kUnsupported.
Status UnsupportedFormat();

// Keys and values: base64 in JSON, as in etcdctl's; else printable, cut off
// after `limit` characters.
Json Bytes(const Context& context, std::string_view bytes, size_t limit = 64);

// Prints `bytes` in hexadecimal and as text, numbered from `offset`. "*" stands
// for repeats of the previous line.
void HexDump(std::ostream* out, uint64_t offset, std::string_view bytes);

}  // namespace strata::utl
