// Fuzzes the files of `stratautl db import`: CSV, JSON, JSON Lines and history
// lines. The first two bytes select the flags. A record is never much larger
// than its file, and survives an export and a second import. An error is one
// short line of text.

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "base/utf8.h"
#include "extras/imports/history_lines.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::utl {
namespace {

constexpr uint64_t kRecordBytesMax = 1 << 20;

// The bits of the input's first byte, each of which selects an option of the
// import.
constexpr char kHistory = 1;
constexpr char kLenient = 2;  // only rows, as stratabench and stratactl read
constexpr char kWhole = 4;
constexpr char kColumns = 8;
constexpr char kNamedFields = 16;
constexpr char kPrefix = 32;
constexpr char kLocalTimes = 64;

void CheckImportError(const Status& status) {
  if (status.ok()) return;
  const std::string& message = status.message();
  CHECK(status.code() == Code::kInvalidArgument) << status;
  CHECK(!message.empty() && IsUtf8(message)) << status;
  CHECK(std::ranges::none_of(message, [](unsigned char c) { return c < ' '; }))
      << status;
}

void CheckRecord(const PlainRecord& record, size_t file_bytes) {
  // JSON takes six bytes for a control character.
  CHECK_LE(record.key.size() + record.value.size(), 8 * file_bytes + 256);
  std::istringstream line(RecordLine({record.key, record.value}));
  RecordReader reader(&line, {.max_record_bytes = kRecordBytesMax});
  CHECK(reader.Next().value());
  const PlainRecord again = reader.Record().value().value();
  CHECK(again.key == record.key && again.value == record.value) << line.str();
}

Status ReadRows(const std::string& file) {
  std::istringstream in(file);
  text::RowReader reader(&in, {.max_row_bytes = 512});
  for (text::DataRow row;;) {
    ASSIGN_OR_RETURN(const bool found, reader.Next(&row));
    if (!found) return Status::Ok();
    CHECK(!row.fields.empty() && reader.line() >= 1);
    CHECK_LE(reader.read_bytes(), file.size());
  }
}

Status ReadRecords(const std::string& file, const RecordLayout& layout) {
  std::istringstream in(file);
  RecordReader reader(&in, layout);
  for (;;) {
    ASSIGN_OR_RETURN(const bool found, reader.Next());
    if (!found) break;
    ASSIGN_OR_RETURN(const auto record, reader.Record());
    if (record) CheckRecord(*record, file.size());
  }
  CHECK(IsPlainText(reader.Warnings()));
  return Status::Ok();
}

Status ReadHistory(const std::string& file, const RecordLayout& records,
                   const HistoryLayout& layout) {
  std::istringstream in(file);
  HistoryReader reader(&in, records, layout);
  for (int64_t micros = 0;;) {
    ASSIGN_OR_RETURN(const auto line, reader.Next());
    if (!line) {
      CHECK(IsPlainText(reader.Warnings()));
      return Status::Ok();
    }
    if (line->is_change()) CheckRecord(line->record, file.size());
    micros = std::max(micros, line->micros);
    CHECK(micros - line->micros <= kTransactionMicrosMax || reader.is_export());
  }
}

Status Import(fuzz::Input input) {
  constexpr const char* kEncodings[] = {"", "text", "base64", "hex", "escaped"};
  constexpr const char* kNulls[] = {"", "empty", "skip", "text"};
  const uint8_t flags = input.Byte();
  const uint8_t forms = input.Byte();
  const std::string file(input.TakeRest());
  const bool named = (flags & kNamedFields) != 0;
  const bool whole = (flags & kWhole) != 0 && !named;
  const RecordLayout records = {
      .key = named ? "k" : "",
      .value = named ? "v" : "",
      .whole = whole,
      .key_encoding = kEncodings[forms % 5],
      .value_encoding = kEncodings[forms / 5 % 5],
      .null = kNulls[forms / 25 % 4],
      .key_prefix = (flags & kPrefix) != 0 ? "p/" : "",
      .columns = (flags & kColumns) != 0 ? "key,value" : "",
      .max_record_bytes = kRecordBytesMax};
  if ((flags & kLenient) != 0) return ReadRows(file);
  if ((flags & kHistory) == 0) return ReadRecords(file, records);
  HistoryLayout history = {.time_zone =
                               (flags & kLocalTimes) != 0 ? "local" : ""};
  if (named) history = {"t", "who", "op", "tx", "utc"};
  return ReadHistory(file, records, history);
}

}  // namespace
}  // namespace strata::utl

namespace strata::fuzz {

std::vector<std::string> Samples() {
  using std::string_literals::operator""s;
  const auto sample = [](int flags, char forms, const std::string& file) {
    std::string input = std::string{static_cast<char>(flags), forms} + file;
    CHECK_OK(utl::Import(
        {reinterpret_cast<const uint8_t*>(input.data()), input.size()}));
    return input;
  };
  constexpr char kEscaped = 24, kHexValues = 15, kSkipNulls = 50;
  return {
      sample(0, 0, "key,value\r\na,\"b \"\"c\"\"\nd\"\r\ne,f\r\n"),
      sample(0, 0, "\xff\xfei\0d\0;\0x\0\n\0a\0;\0=\xd8\0\xde\n\0"s),
      sample(utl::kColumns, kEscaped, "a\\tb\tc\\x00\\\\\nd\te\\n\n"),
      sample(utl::kNamedFields, kHexValues, "k|v\na|\\x00ff\nb|X'61'\n"),
      sample(0, kSkipNulls, "key\tvalue\na\tNULL\nb\t\\N\nc\td\n"),
      sample(0, 0,
             R"({"key":"a","value":"\u00e9","deadline":"2030-03-01T10:00:00Z"})"
             "\n"
             R"({"key_base64":"AP8=","value_base64":"gAQ="})"),
      sample(utl::kWhole, 0,
             R"([{"id":{"$oid":"65f1"},"a":[1.5e3,NaN,{"b":null}]},)"
             "\n"
             R"({"id":7,"c":-Infinity,"d":true}])"),
      sample(utl::kLenient, 0, "a ; b\n 1 ; \"2\" x\n3\n"),
      sample(utl::kHistory | utl::kLocalTimes, 0,
             "key,value,time,author,deleted\na,b,2020-03-01 10:00,ann,0\n"
             "a,,1600000000.5,bob,true\n"),
      sample(utl::kHistory | utl::kNamedFields, 0,
             "k,v,t,who,op,tx\na,b,2020-03-01,ann,insert,7\n"),
      sample(
          utl::kHistory, 0,
          R"({"strata_history":1,"rules":[{"prefix":"a","age_nanos":"9","max_bytes":"0"}]}
{"revision":2,"gap_begin":"a","gap_end":"b"}
{"revision":2,"lost_key":"c"}
{"revision":3,"partial":true}
{"revision":3,"time":"2020-03-01T10:00:00Z","user":"u","key":"a","value":"b","deadline":"2021-03-01T10:00:00Z"}
{"revision":4,"time":"2020-02-01T10:00:00Z","clock_went_back":true,"key":"a","deleted":true}
{"changes":2})")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::utl::CheckImportError(strata::utl::Import({data, size}));
  return 0;
}
