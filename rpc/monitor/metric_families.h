#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/histogram.h"

namespace strata::rpc {

enum class MetricType { kCounter, kGauge, kHistogram };

struct MetricLabel {
  std::string name;
  std::string value;
};

// Metrics as Prometheus' text format has them, one family after another:
//
//   # HELP etcd_server_has_leader Whether there is a leader.
//   # TYPE etcd_server_has_leader gauge
//   etcd_server_has_leader 1
//
// Used by one thread.
class Families {
 public:
  using Labels = std::vector<MetricLabel>;

  template <typename Number>
  void Counter(const char* name, const char* help, Number value) {
    Family(name, help, MetricType::kCounter);
    Sample(static_cast<double>(value));
  }
  template <typename Number>
  void Gauge(const char* name, const char* help, Number value) {
    Family(name, help, MetricType::kGauge);
    Sample(static_cast<double>(value));
  }
  // Adds a gauge that is always 1; the information is in its label.
  void Fact(const char* name, const char* help, const char* label,
            std::string value) {
    Family(name, help, MetricType::kGauge);
    Sample(1, {{label, std::move(value)}});
  }
  void Histogram(const char* name, const char* help,
                 const HistogramValue& value) {
    Family(name, help, MetricType::kHistogram);
    AddHistogram(value, {});
  }

  // Begins a family; the caller adds its labelled samples next.
  void Family(std::string_view name, std::string_view help, MetricType type);
  void Sample(double value, const Labels& labels = {}) {
    Line("", labels, value);
  }
  void AddHistogram(const HistogramValue& value, Labels labels);

  const std::string& Text() const { return text_; }

 private:
  // Appends a sample of the current family, with `suffix` added to the name.
  void Line(std::string_view suffix, const Labels& labels, double value);

  std::string name_;  // of the current family
  std::string text_;
};

}  // namespace strata::rpc
