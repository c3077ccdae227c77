#include "bench/workloads/workload_file.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/text.h"
#include "cmd/text/byte_size.h"
#include "cmd/text/encoding.h"
#include "cmd/text/strings.h"
#include "cmd/text/yaml.h"

namespace strata::bench {
namespace {

template <typename Type>
using FieldsOf = std::map<std::string, Type WorkloadSpec::*>;

const FieldsOf<uint64_t> kCountFields = {
    {"keys", &WorkloadSpec::keys},
    {"operations", &WorkloadSpec::operations},
    {"batch", &WorkloadSpec::batch},
    {"scan-length", &WorkloadSpec::scan_length},
    {"concurrency", &WorkloadSpec::concurrency}};
const FieldsOf<uint64_t> kSizeFields = {
    {"key-size", &WorkloadSpec::key_bytes},
    {"value-size", &WorkloadSpec::value_bytes}};
const FieldsOf<bool> kSwitchFields = {{"preload", &WorkloadSpec::preload},
                                      {"sync", &WorkloadSpec::sync}};

// YCSB's properties, and the fields that they set.
const std::map<std::string, std::string> kYcsbFields = {
    {"recordcount", "keys"},
    {"operationcount", "operations"},
    {"threadcount", "concurrency"},
    {"readproportion", "read"},
    {"updateproportion", "update"},
    {"insertproportion", "insert"},
    {"scanproportion", "scan"},
    {"readmodifywriteproportion", "read-modify-write"},
    {"requestdistribution", "distribution"},
    {"maxscanlength", "scan-length"}};

// One setting of a file.
struct FileEntry {
  std::string field;
  std::string value;
  int line = 0;
};

// A number that is not negative, and the text after it.
std::optional<std::pair<double, std::string>> SplitNumber(
    std::string_view text) {
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc() || !std::isfinite(number) || number < 0) {
    return std::nullopt;
  }
  return std::pair(number, Trimmed(std::string_view(parsed.ptr, end)));
}

// "0.5" or "50%". With `any_scale`, a bare number may be above 1.
StatusOr<double> ParseFraction(const std::string& text, bool any_scale) {
  if (const auto split = SplitNumber(text)) {
    const auto& [number, unit] = *split;
    if (unit == "%" && number <= 100) return number / 100;
    if (unit.empty() && number <= (any_scale ? 100 : 1)) return number;
  }
  return InvalidArgumentError("expected a fraction such as 0.5 or 50%");
}

std::vector<std::string> FieldNames() {
  std::vector<std::string> names = {"name", "base", "distribution",
                                    "compressibility"};
  names.insert(names.end(), kOperationNames.begin(), kOperationNames.end());
  for (const auto& field : kCountFields) names.push_back(field.first);
  for (const auto& field : kSizeFields) names.push_back(field.first);
  for (const auto& field : kSwitchFields) names.push_back(field.first);
  return names;
}

Status UnknownField(const std::string& field) {
  for (const char* const flag :
       {"duration", "warm-up", "rate", "rounds", "engine", "seed", "dir"}) {
    if (field != flag) continue;
    return InvalidArgumentError("is not part of a workload; use the flag --" +
                                field);
  }
  const std::string hint = text::DidYouMean(field, FieldNames());
  return InvalidArgumentError(
      "unknown setting" +
      (hint.empty() ? "; choose from " + text::Joined(FieldNames(), ", ")
                    : hint));
}

bool IsOperation(const std::string& field) {
  return std::ranges::count(kOperationNames, field) > 0;
}

// Whether the first setting has the form NAME=VALUE.
bool IsPropertyFile(const std::string& text) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    line = Trimmed(line);
    if (line.empty() || line[0] == '#') continue;
    return line.find('=') < line.find(':');
  }
  return false;
}

StatusOr<std::vector<FileEntry>> PropertyEntries(const text::YamlFile& file) {
  std::vector<FileEntry> entries;
  std::istringstream lines(file.text);
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    line = Trimmed(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    const size_t equals = line.find('=');
    if (equals == std::string::npos) {
      return file.Error(number, "expected NAME=VALUE");
    }
    entries.push_back({Trimmed(line.substr(0, equals)),
                       Trimmed(line.substr(equals + 1)), number});
  }
  return entries;
}

StatusOr<std::vector<FileEntry>> YamlEntries(const text::YamlFile& file) {
  if (!file.warning.empty()) {
    return InvalidArgumentError(
        "the file has several YAML documents; use one file for each workload");
  }
  std::vector<FileEntry> entries;
  for (const text::YamlNode& node : file.root.children) {
    const auto value = node.AsFlagValue();
    if (!value.ok()) return file.Error(node.line, value.status().message());
    entries.push_back({node.key, Trimmed(*value), node.line});
  }
  return entries;
}

// Applies the entries of one file to a workload.
class WorkloadBuilder {
 public:
  explicit WorkloadBuilder(const std::string& name) { spec_.name = name; }

  Status Apply(std::string field, const std::string& value) {
    if (!seen_.insert(field).second) {
      return InvalidArgumentError("is set twice; remove one of the lines");
    }
    if (field == "base") return SetBase(Lower(value));
    if (field == "fieldcount" || field == "fieldlength") {
      ASSIGN_OR_RETURN(const uint64_t count, ParseCount(value));
      (field == "fieldcount" ? fields_ : field_bytes_) =
          std::min<uint64_t>(count, 1 << 30);
      ycsb_ = true;
      return Status::Ok();
    }
    // These have no effect on a store whose records are single values.
    if (field == "workload" || field == "readallfields" ||
        field == "writeallfields" ||
        (field == "scanlengthdistribution" && value == "uniform")) {
      return Status::Ok();
    }
    if (kYcsbFields.contains(field)) {
      field = kYcsbFields.at(field);
      ycsb_ = true;
    }
    // A file's mix replaces that of its base.
    if (IsOperation(field) && !std::exchange(has_mix_, true)) {
      spec_.shares = {};
      spec_.one_pass = false;
    }
    return SetWorkloadField(field, value, &spec_);
  }

  WorkloadSpec Finish() {
    if (ycsb_ && !seen_.contains("value-size")) {
      spec_.value_bytes = fields_ * field_bytes_;
    }
    // Percentages without their sign.
    if (std::accumulate(spec_.shares.begin(), spec_.shares.end(), 0.0) > 10) {
      for (double& share : spec_.shares) share /= 100;
    }
    return spec_;
  }

 private:
  Status SetBase(const std::string& base) {
    for (WorkloadSpec& spec : BuiltInWorkloads()) {
      if (spec.name != base) continue;
      spec.name = spec_.name;
      spec_ = std::move(spec);
      return Status::Ok();
    }
    return InvalidArgumentError(
        "unknown workload; 'stratabench run --help' lists them");
  }

  WorkloadSpec spec_;
  std::set<std::string> seen_;
  bool has_mix_ = false;
  bool ycsb_ = false;
  uint64_t fields_ = 10;  // YCSB's defaults
  uint64_t field_bytes_ = 100;
};

}  // namespace

StatusOr<uint64_t> ParseCount(std::string_view text) {
  std::string digits = Lower(Trimmed(text));
  for (size_t at = digits.size(); at > 4; at -= 4) {
    if (std::string_view(",_ ").find(digits[at - 4]) == std::string::npos)
      break;
    digits.erase(at - 4, 1);
  }
  const std::map<std::string, double> units = {
      {"", 1}, {"k", 1e3}, {"m", 1e6}, {"g", 1e9}};
  const auto split = SplitNumber(digits);
  // "1.000" may mean one or a thousand.
  const bool ambiguous = digits.find('.') != std::string::npos &&
                         digits.find_first_of("ekmg") == std::string::npos &&
                         !digits.ends_with(".0");
  if (split.has_value() && units.contains(split->second) && !ambiguous) {
    const double count = split->first * units.at(split->second);
    if (count < 1e15 && std::abs(count - std::round(count)) < 1e-6) {
      return static_cast<uint64_t>(std::round(count));
    }
  }
  return InvalidArgumentError(
      "expected a whole number such as 250000, 250k or 1M");
}

Status SetWorkloadField(const std::string& field, const std::string& value,
                        WorkloadSpec* spec) {
  if (value.empty()) return InvalidArgumentError("the value is missing");
  if (kCountFields.contains(field)) {
    ASSIGN_OR_RETURN(spec->*kCountFields.at(field), ParseCount(value));
  } else if (kSizeFields.contains(field)) {
    ASSIGN_OR_RETURN(spec->*kSizeFields.at(field), text::ParseByteSize(value));
  } else if (kSwitchFields.contains(field)) {
    const std::optional<bool> on = text::YamlBoolean(value);
    if (!on.has_value()) return InvalidArgumentError("expected true or false");
    spec->*kSwitchFields.at(field) = *on;
  } else if (IsOperation(field)) {
    const auto index =
        std::ranges::find(kOperationNames, field) - kOperationNames.begin();
    ASSIGN_OR_RETURN(spec->share(static_cast<Operation>(index)),
                     ParseFraction(value, /*any_scale=*/true));
  } else if (field == "compressibility") {
    ASSIGN_OR_RETURN(spec->compressibility,
                     ParseFraction(value, /*any_scale=*/false));
  } else if (field == "distribution") {
    const auto found = std::ranges::find(kDistributionNames, Lower(value));
    if (found == kDistributionNames.end()) {
      return InvalidArgumentError(
          "expected one of " +
          JoinCommas(std::vector<std::string>(kDistributionNames.begin(),
                                              kDistributionNames.end())));
    }
    spec->distribution =
        static_cast<Distribution>(found - kDistributionNames.begin());
  } else if (field == "name") {
    spec->name = ToUtf8(value);
  } else {
    return UnknownField(field);
  }
  return Status::Ok();
}

StatusOr<WorkloadSpec> ParseWorkloadFile(std::string_view bytes,
                                         const std::string& name) {
  text::YamlFile file;
  file.text = text::DecodeText(bytes);
  if (file.text.find('\n') == std::string::npos) {
    std::ranges::replace(file.text, '\r', '\n');
  }
  const bool properties = IsPropertyFile(file.text);
  if (!properties) {
    ASSIGN_OR_RETURN(file, text::ParseYaml(bytes));
  }
  ASSIGN_OR_RETURN(std::vector<FileEntry> entries,
                   properties ? PropertyEntries(file) : YamlEntries(file));
  for (FileEntry& entry : entries) {
    entry.field = Lower(entry.field);
    std::ranges::replace(entry.field, '_', '-');
    std::ranges::replace(entry.field, ' ', '-');
  }
  std::stable_partition(
      entries.begin(), entries.end(),
      [](const FileEntry& entry) { return entry.field == "base"; });
  WorkloadBuilder builder(name);
  for (const FileEntry& entry : entries) {
    const Status applied = builder.Apply(entry.field, entry.value);
    if (!applied.ok()) return file.Error(entry.line, applied.message());
  }
  return builder.Finish();
}

}  // namespace strata::bench
