#include "rpc/monitor/metric_families.h"

#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "base/format.h"

namespace strata::rpc {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

const char* NameOf(MetricType type) {
  switch (type) {
    case MetricType::kCounter:
      return "counter";
    case MetricType::kGauge:
      return "gauge";
    case MetricType::kHistogram:
      return "histogram";
  }
  return "untyped";
}

// Returns the shortest text that parses back to exactly `value`.
std::string NumberText(double value) {
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  if (std::isnan(value)) return "NaN";
  std::array<char, 32> text;
  const auto end =
      std::to_chars(text.data(), text.data() + text.size(), value).ptr;
  return {text.data(), end};
}

// Escapes the characters listed in `escaped` with a backslash.
std::string Escape(std::string_view text, std::string_view escaped) {
  std::string result;
  for (const char c : text) {
    if (escaped.contains(c)) result += '\\';
    result += c == '\n' ? 'n' : c;
  }
  return result;
}

}  // namespace

void Families::Family(std::string_view name, std::string_view help,
                      MetricType type) {
  name_ = name;
  text_ += Format("# HELP {} {}\n# TYPE {} {}\n", name_, Escape(help, "\\\n"),
                  name_, NameOf(type));
}

void Families::Line(std::string_view suffix, const Labels& labels,
                    double value) {
  text_.append(name_).append(suffix);
  char before = '{';
  for (const MetricLabel& label : labels) {
    text_ += before + label.name + "=\"" + Escape(label.value, "\\\n\"") + "\"";
    before = ',';
  }
  if (!labels.empty()) text_ += '}';
  text_ += Format(" {}\n", NumberText(value));
}

void Families::AddHistogram(const HistogramValue& value, Labels labels) {
  uint64_t count = 0;
  labels.push_back({.name = "le", .value = ""});
  for (size_t place = 0; place < value.counts.size(); ++place) {
    count += value.counts[place];
    labels.back().value = NumberText(
        place < value.bounds.size() ? value.bounds[place] : kInfinity);
    Line("_bucket", labels, static_cast<double>(count));
  }
  labels.pop_back();
  Line("_sum", labels, value.sum);
  Line("_count", labels, static_cast<double>(count));
}

}  // namespace strata::rpc
