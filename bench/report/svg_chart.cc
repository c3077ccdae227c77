#include "bench/report/svg_chart.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include "base/format.h"
#include "base/text.h"

namespace strata::bench {
namespace {

// The plot area inside a view box of 380 by 220.
constexpr double kPlotLeft = 62;
constexpr double kPlotRight = 356;
constexpr double kPlotTop = 10;
constexpr double kPlotBottom = 196;

std::string Coordinate(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", value);
  return text;
}

// Maps values to the range from 0 to 1, from the first tick to the last.
class Scale {
 public:
  Scale(const ChartAxis& axis, const std::vector<double>& values)
      : logarithmic_(axis.logarithmic) {
    const double highest = Transformed(std::ranges::max(values));
    if (logarithmic_) {
      low_ = std::floor(Transformed(std::ranges::min(values)));
    } else if (axis.step > 0) {
      step_ = axis.step;
    } else if (highest > 0) {
      const double unit = std::pow(10, std::floor(std::log10(highest / 5)));
      for (const double factor : {10, 5, 2, 1}) {
        if (unit * factor * 5 >= highest) step_ = unit * factor;
      }
    }
    const double steps = (highest - low_) / step_;
    steps_ = std::max(1, static_cast<int>(std::ceil(steps)));
  }

  double Fraction(double value) const {
    return (Transformed(value) - low_) / (steps_ * step_);
  }

  std::vector<double> Ticks() const {
    std::vector<double> ticks;
    for (int i = 0; i <= steps_; ++i) {
      const double tick = low_ + i * step_;
      ticks.push_back(logarithmic_ ? std::round(std::pow(10, tick)) : tick);
    }
    return ticks;
  }

 private:
  double Transformed(double value) const {
    return logarithmic_ ? std::log10(std::max(value, 1.0)) : value;
  }

  const bool logarithmic_;
  double low_ = 0;
  double step_ = 1;
  int steps_ = 1;
};

std::string SvgLabel(const std::string& x, const std::string& y,
                     const char* anchor, const std::string& text) {
  return Format("<text x=\"{}\" y=\"{}\" text-anchor=\"{}\">{}</text>", x, y,
                anchor, HtmlEscaped(text));
}

}  // namespace

std::string HtmlEscaped(std::string_view text) {
  std::string escaped;
  for (const char byte : ToUtf8(text)) {
    if (std::string_view("&<>\"'").find(byte) == std::string_view::npos) {
      escaped += byte;
    } else {
      escaped += "&#" + std::to_string(byte) + ";";
    }
  }
  return escaped;
}

std::string ColorClass(size_t index) { return "c" + std::to_string(index % 8); }

std::string SvgChart(const std::string& title, const ChartAxis& x,
                     const ChartAxis& y, const std::vector<ChartLine>& lines) {
  std::vector<double> xs, ys;
  for (const ChartLine& line : lines) {
    for (const auto& point : line.points) {
      xs.push_back(point.first);
      ys.push_back(point.second);
    }
  }
  if (xs.empty()) return "";
  const Scale across(x, xs);
  const Scale up(y, ys);
  const auto x_of = [&](double value) {
    return Coordinate(std::lerp(kPlotLeft, kPlotRight, across.Fraction(value)));
  };
  const auto y_of = [&](double value, double offset = 0) {
    return Coordinate(std::lerp(kPlotBottom, kPlotTop, up.Fraction(value)) +
                      offset);
  };
  std::string svg =
      Format("<svg viewBox=\"0 0 380 220\" role=\"img\" aria-label=\"{}\">",
             HtmlEscaped(title));
  std::string grid;
  for (const double tick : up.Ticks()) {
    grid += Format("M{} {}H{}", Coordinate(kPlotLeft), y_of(tick),
                   Coordinate(kPlotRight));
    svg += SvgLabel(Coordinate(kPlotLeft - 6), y_of(tick, 4), "end",
                    y.label(tick));
  }
  for (const double tick : across.Ticks()) {
    grid += Format("M{} {}V{}", x_of(tick), Coordinate(kPlotTop),
                   Coordinate(kPlotBottom));
    svg += SvgLabel(x_of(tick), Coordinate(kPlotBottom + 18), "middle",
                    x.label(tick));
  }
  svg += Format("<path class=\"grid\" d=\"{}\"/>", grid);
  for (const ChartLine& line : lines) {
    svg += Format("<polyline class=\"{}\" points=\"", ColorClass(line.color));
    for (const auto& point : line.points) {
      svg += Format("{},{} ", x_of(point.first), y_of(point.second));
    }
    svg += "\"><title>" + HtmlEscaped(line.name) + "</title></polyline>";
  }
  return svg + "</svg>";
}

}  // namespace strata::bench
