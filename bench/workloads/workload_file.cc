#include "bench/workloads/workload_file.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/byte_size.h"
#include "base/cli/encoding.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/workloads/properties.h"
#include "bench/workloads/ycsb.h"
#include "cmd/common/yaml.h"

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
    return InvalidArgumentError(
        Format("is not part of a workload; use the flag --{}", field));
  }
  const std::string hint = text::DidYouMean(field, FieldNames());
  return InvalidArgumentError(
      Format("unknown setting{}",
             hint.empty() ? Format("; choose from {}", Join(FieldNames(), ", "))
                          : hint));
}

bool IsOperation(const std::string& field) {
  return std::ranges::count(kOperationNames, field) > 0;
}

// "NAME: VALUE" is both a property and YAML, and means the same in both.
bool IsPropertyFile(const std::string& text,
                    const std::vector<FileEntry>& entries) {
  const bool ycsb =
      std::ranges::any_of(entries, IsYcsbProperty, &FileEntry::field);
  const auto is_not_yaml = [ycsb](const FileEntry& entry) {
    return entry.separator == "=" ||
           (ycsb && entry.separator != ": " && !entry.value.empty());
  };
  return std::ranges::any_of(entries, is_not_yaml) ||
         (ycsb && (text.starts_with('!') || text.find("\n!") != text.npos));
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

Status SetBase(const std::string& base, WorkloadSpec* spec) {
  for (WorkloadSpec& known : BuiltInWorkloads()) {
    if (known.name != base) continue;
    known.name = spec->name;
    *spec = std::move(known);
    return Status::Ok();
  }
  return InvalidArgumentError(
      "unknown workload; 'stratabench run --help' lists them");
}

// Applies stratabench's own settings.
Status ApplyFields(const text::YamlFile& file,
                   const std::vector<FileEntry>& entries, WorkloadSpec* spec) {
  std::set<std::string> seen;
  for (const FileEntry& entry : entries) {
    const Status applied =
        !seen.insert(entry.field).second
            ? InvalidArgumentError("is set twice; remove one of the lines")
        : entry.field == "base"
            ? SetBase(Lower(entry.value), spec)
            : SetWorkloadField(entry.field, entry.value, spec);
    if (!applied.ok()) return file.Error(entry.line, applied.message());
  }
  return Status::Ok();
}

// A file may have both YCSB's properties and stratabench's settings. The latter
// win.
StatusOr<WorkloadSpec> BuildWorkload(const text::YamlFile& file,
                                     const std::vector<FileEntry>& entries,
                                     const std::string& name) {
  const bool ycsb =
      std::ranges::any_of(entries, IsYcsbProperty, &FileEntry::field);
  std::vector<FileEntry> base, mix, properties, others;
  for (const FileEntry& entry : entries) {
    const bool own = !ycsb || std::ranges::count(FieldNames(), entry.field) > 0;
    (entry.field == "base"      ? base
     : IsOperation(entry.field) ? mix
     : own                      ? others
                                : properties)
        .push_back(entry);
  }
  WorkloadSpec spec = ycsb ? YcsbDefaults() : WorkloadSpec();
  spec.name = name;
  RETURN_IF_ERROR(ApplyFields(file, base, &spec));
  // A file's mix replaces that of its base.
  const auto is_proportion = [](const FileEntry& entry) {
    return entry.field.ends_with("proportion");
  };
  if (!mix.empty() ||
      (!base.empty() && std::ranges::any_of(properties, is_proportion))) {
    spec.shares = {};
    spec.one_pass = false;
  }
  RETURN_IF_ERROR(ApplyFields(file, mix, &spec));
  // Percentages without their sign.
  if (std::accumulate(spec.shares.begin(), spec.shares.end(), 0.0) > 10) {
    for (double& share : spec.shares) share /= 100;
  }
  if (ycsb) RETURN_IF_ERROR(ApplyYcsbProperties(file, properties, &spec));
  RETURN_IF_ERROR(ApplyFields(file, others, &spec));
  return spec;
}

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
  const bool ambiguous = digits.contains('.') &&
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

StatusOr<double> ParseFraction(const std::string& text, bool any_scale) {
  if (const auto split = SplitNumber(text)) {
    const auto& [number, unit] = *split;
    if (unit == "%" && number <= 100) return number / 100;
    if (unit.empty() && number <= (any_scale ? 100 : 1)) return number;
  }
  return InvalidArgumentError("expected a fraction such as 0.5 or 50%");
}

Status SetWorkloadField(const std::string& field, const std::string& value,
                        WorkloadSpec* spec) {
  if (value.empty()) return InvalidArgumentError("the value is missing");
  if (kCountFields.contains(field)) {
    ASSIGN_OR_RETURN(spec->*kCountFields.at(field), ParseCount(value));
  } else if (kSizeFields.contains(field)) {
    ASSIGN_OR_RETURN(spec->*kSizeFields.at(field), ParseByteSize(value));
    if (field == "value-size") spec->varying_fields = 0;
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
          Format("expected one of {}",
                 Join(std::vector<std::string>(kDistributionNames.begin(),
                                               kDistributionNames.end()),
                      ",")));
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
  if (!file.text.contains('\n')) {
    std::ranges::replace(file.text, '\r', '\n');
  }
  std::vector<FileEntry> entries = ParseProperties(file.text);
  if (!IsPropertyFile(file.text, entries)) {
    ASSIGN_OR_RETURN(file, text::ParseYaml(bytes));
    ASSIGN_OR_RETURN(entries, YamlEntries(file));
  }
  for (FileEntry& entry : entries) {
    std::string field = Lower(entry.field);
    std::ranges::replace(field, '_', '-');
    std::ranges::replace(field, ' ', '-');
    // A warning names any other as it is written.
    if (IsYcsbProperty(field) || std::ranges::count(FieldNames(), field) > 0)
      entry.field = field;
  }
  return BuildWorkload(file, entries, name);
}

}  // namespace strata::bench
