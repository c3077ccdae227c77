#include "bench/workloads/ycsb.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <numeric>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "bench/workloads/workload_file.h"

namespace strata::bench {
namespace {

// Properties that are a setting of a workload file under another name.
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

const std::map<std::string, double WorkloadSpec::*> kYcsbFractions = {
    {"hotspotdatafraction", &WorkloadSpec::hotspot_keys},
    {"hotspotopnfraction", &WorkloadSpec::hotspot_operations},
    {"exponential.frac", &WorkloadSpec::exponential_keys},
    {"exponential.percentile", &WorkloadSpec::exponential_operations}};

const std::map<std::string, uint64_t WorkloadSpec::*> kYcsbCounts = {
    {"target", &WorkloadSpec::rate},
    {"minscanlength", &WorkloadSpec::min_scan_length},
    {"minfieldlength", &WorkloadSpec::min_field_bytes}};

// Properties of which stratabench obeys only this value.
const std::map<std::string, std::string> kYcsbFixed = {
    {"readallfields", "true"},
    {"writeallfields", "true"},
    {"dataintegrity", "true"},
    {"dotransactions", "true"},
    {"insertstart", "0"}};

std::vector<std::string> YcsbNames() {
  std::vector<std::string> names = {"workload",
                                    "fieldcount",
                                    "fieldlength",
                                    "fieldlengthdistribution",
                                    "scanlengthdistribution",
                                    "insertorder",
                                    "zeropadding",
                                    "maxexecutiontime"};
  for (const auto& one : kYcsbFields) names.push_back(one.first);
  for (const auto& one : kYcsbFractions) names.push_back(one.first);
  for (const auto& one : kYcsbCounts) names.push_back(one.first);
  for (const auto& one : kYcsbFixed) names.push_back(one.first);
  return names;
}

StatusOr<LengthDistribution> ParseLengths(const std::string& value) {
  if (value == "uniform") return LengthDistribution::kUniform;
  if (value == "zipfian") return LengthDistribution::kZipfian;
  return InvalidArgumentError(
      "stratabench lacks this distribution; use uniform or zipfian");
}

class YcsbReader {
 public:
  explicit YcsbReader(WorkloadSpec* spec) : spec_(*spec) {}

  Status Apply(const std::string& name, const std::string& value) {
    if (kYcsbFields.contains(name))
      return SetWorkloadField(kYcsbFields.at(name), value, &spec_);
    if (kYcsbFractions.contains(name)) return SetFraction(name, value);
    if (kYcsbCounts.contains(name) || sizes_.contains(name))
      return SetCount(name, value);
    if (name == "scanlengthdistribution") {
      ASSIGN_OR_RETURN(spec_.scan_lengths, ParseLengths(value));
    } else if (name == "fieldlengthdistribution") {
      varying_ = value != "constant";
      if (!varying_) return Status::Ok();
      ASSIGN_OR_RETURN(spec_.field_lengths, ParseLengths(value));
    } else if (name == "insertorder") {
      if (value != "hashed" && value != "ordered")
        return InvalidArgumentError("expected hashed or ordered");
      spec_.insert_order =
          value == "hashed" ? InsertOrder::kHashed : InsertOrder::kOrdered;
    } else if (name == "workload") {
      if (value.ends_with("TimeSeriesWorkload") ||
          value.ends_with("RestWorkload")) {
        return InvalidArgumentError(
            "stratabench runs only YCSB's CoreWorkload");
      }
      if (!value.ends_with("CoreWorkload")) Ignore(name, value);
    } else if (!kYcsbFixed.contains(name) ||
               kYcsbFixed.at(name) != Lower(value)) {
      Ignore(name, value);
    }
    return Status::Ok();
  }

  Status Finish() {
    spec_.time_limit = std::chrono::seconds(sizes_["maxexecutiontime"]);
    spec_.value_bytes = sizes_["fieldcount"] * sizes_["fieldlength"];
    if (varying_) spec_.varying_fields = sizes_["fieldcount"];
    if (varying_ && spec_.min_field_bytes > sizes_["fieldlength"]) {
      return InvalidArgumentError(
          "minfieldlength exceeds fieldlength; lower it");
    }
    if (spec_.value_bytes < kMinValueBytes) {
      spec_.value_bytes = kMinValueBytes;
      spec_.varying_fields = 0;
      Warn("values have 8 bytes, the least that stratabench can verify");
    }
    // A key is "user", and the record's number or its hash.
    if (spec_.insert_order == InsertOrder::kOrdered) {
      spec_.key_bytes =
          std::max<uint64_t>(4 + std::to_string(spec_.keys).size(), 10);
    }
    spec_.key_bytes = std::max(spec_.key_bytes, 4 + sizes_["zeropadding"]);
    spec_.min_scan_length = std::max<uint64_t>(spec_.min_scan_length, 1);
    NormalizeProportions();
    if (!ignored_.empty()) {
      Warn(Format("these properties have no meaning here, and are ignored: {}",
                  Join(ignored_, ", ")));
    }
    return Status::Ok();
  }

 private:
  Status SetCount(const std::string& name, const std::string& value) {
    ASSIGN_OR_RETURN(const uint64_t count, ParseCount(value));
    if (count > 1'000'000'000) return InvalidArgumentError("is too large");
    (sizes_.contains(name) ? sizes_[name] : spec_.*kYcsbCounts.at(name)) =
        count;
    return Status::Ok();
  }

  Status SetFraction(const std::string& name, const std::string& value) {
    const bool percent = name == "exponential.percentile";
    ASSIGN_OR_RETURN(
        const double part,
        ParseFraction(percent ? value + "%" : value, /*any_scale=*/false));
    if (name.starts_with("exponential") &&
        (part < 1e-9 || (percent && part == 1))) {
      return InvalidArgumentError(
          "must be above 0, and a percentile below 100");
    }
    spec_.*kYcsbFractions.at(name) = part;
    return Status::Ok();
  }

  // YCSB takes them as weights, also those that the file leaves at the default.
  void NormalizeProportions() {
    const double sum =
        std::accumulate(spec_.shares.begin(), spec_.shares.end(), 0.0);
    if (sum == 0) return;
    for (double& share : spec_.shares) share /= sum;
    if (sum > 0.989 && sum < 1.011) return;
    Warn(Format(
        "the proportions add up to {} and are scaled to 1; readproportion is "
        "0.95 and updateproportion 0.05 unless the file sets them",
        FormatNumber(sum)));
  }

  // Only the values of YCSB's own properties are quoted, because those of a
  // database's binding may be passwords.
  void Ignore(const std::string& name, const std::string& value) {
    const bool known = IsYcsbProperty(name);
    const std::string nearest = known ? "" : text::Nearest(name, YcsbNames());
    ignored_.push_back(
        ToUtf8(known ? name + "=" + value : name) +
        (nearest.empty() ? "" : Format(" (did you mean {}?)", nearest)));
  }

  void Warn(const std::string& text) {
    spec_.warnings.push_back(Format("Warning: {}: {}.", spec_.name, text));
  }

  WorkloadSpec& spec_;
  // With YCSB's defaults.
  std::map<std::string, uint64_t> sizes_ = {{"fieldcount", 10},
                                            {"fieldlength", 100},
                                            {"zeropadding", 1},
                                            {"maxexecutiontime", 0}};
  bool varying_ = false;
  std::vector<std::string> ignored_;
};

}  // namespace

bool IsYcsbProperty(const std::string& name) {
  return std::ranges::count(YcsbNames(), name) > 0;
}

Status ApplyYcsbProperties(const text::YamlFile& file,
                           const std::vector<FileEntry>& entries,
                           WorkloadSpec* spec) {
  std::map<std::string, const FileEntry*> last;
  for (const FileEntry& entry : entries) last[entry.field] = &entry;
  YcsbReader reader(spec);
  for (const auto& [name, entry] : last) {
    const Status applied = reader.Apply(name, entry->value);
    if (!applied.ok()) return file.Error(entry->line, applied.message());
  }
  return reader.Finish();
}

}  // namespace strata::bench
