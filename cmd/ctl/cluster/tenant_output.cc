#include "cmd/ctl/cluster/tenant_output.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/cli/columns.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

struct LimitPart {
  uint64_t max;
  std::string text;
};

std::string JoinLimitParts(const std::vector<LimitPart>& parts,
                           bool report_only) {
  std::vector<std::string> words;
  for (const LimitPart& part : parts) {
    if (part.max > 0) words.push_back(part.text);
  }
  if (words.empty()) return "unlimited";
  return Join(words, ", ") + (report_only ? " (report only)" : "");
}

}  // namespace

StatusOr<std::string> CallTenants(Context& context, std::string_view method,
                                  std::string request,
                                  const client::CallSettings& settings) {
  StatusOr<std::string> response =
      context.CallBytes(method, std::move(request), settings);
  if (response.status().code() != Code::kUnimplemented) return response;
  return UnimplementedError(
      "the server has no limits or usage: it is etcd, a proxy, or a Strata "
      "before 1.1.0");
}

StatusOr<bool> IsJsonFormat(const Context& context) {
  const OutputFormat format = context.output->options().format;
  if (format == OutputFormat::kFields || format == OutputFormat::kProtobuf) {
    return InvalidArgumentError(
        "--write-out must be simple, table, json or plain");
  }
  return format == OutputFormat::kJson || format == OutputFormat::kPlain;
}

std::string TenantName(std::string_view name) {
  return Printable(name, SIZE_MAX);
}

void PrintColumns(const Context& context, const Row& headers,
                  const std::vector<Row>& rows) {
  if (rows.empty()) return;
  if (context.output->options().format == OutputFormat::kTable) {
    *context.out << DrawTable(headers, rows, TableStyle::kUnwrapped);
    return;
  }
  std::vector<Row> lines = rows;
  lines.insert(lines.begin(), headers);
  for (const std::string& line :
       text::AlignColumns(lines, std::string(headers.size(), 'l'))) {
    *context.out << line << "\n";
  }
}

std::string LimitText(const node::PrefixLimit& limit) {
  return JoinLimitParts({{limit.bytes, HumanBytes(limit.bytes)},
                         {limit.keys, text::Counted(limit.keys, "key")}},
                        limit.report_only);
}

std::string LimitText(const node::CallerLimits& limit) {
  return JoinLimitParts(
      {{limit.requests_per_second,
        text::Counted(limit.requests_per_second, "request") + "/s"},
       {limit.written_bytes_per_second,
        Format("{}/s written", HumanBytes(limit.written_bytes_per_second))},
       {limit.read_bytes_per_second,
        Format("{}/s read", HumanBytes(limit.read_bytes_per_second))},
       {limit.watchers, text::Counted(limit.watchers, "watcher")},
       {limit.leases, text::Counted(limit.leases, "lease")}},
      limit.report_only);
}

void AddLimitJson(const node::PrefixLimit& limit, JsonWriter* json) {
  json->Begin('{');
  json->Name("bytes").Add(limit.bytes);
  json->Name("keys").Add(limit.keys);
  json->Name("report_only").Add(limit.report_only);
  json->End('}');
}

void AddLimitJson(const node::CallerLimits& limit, JsonWriter* json) {
  json->Begin('{');
  json->Name("requests_per_second").Add(limit.requests_per_second);
  json->Name("written_bytes_per_second").Add(limit.written_bytes_per_second);
  json->Name("read_bytes_per_second").Add(limit.read_bytes_per_second);
  json->Name("watchers").Add(limit.watchers);
  json->Name("leases").Add(limit.leases);
  json->Name("report_only").Add(limit.report_only);
  json->End('}');
}

}  // namespace strata::ctl
