#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace strata::bench {

// Makes any bytes safe as text in an element or in a quoted attribute.
std::string HtmlEscaped(std::string_view text);
// The CSS class that gives the index-th target its color.
std::string ColorClass(size_t index);

struct ChartAxis {
  bool logarithmic = false;                       // otherwise it starts at 0
  std::function<std::string(double)> label = {};  // of a tick
  double step = 0;  // between linear ticks; 0: a round number
};

struct ChartLine {
  std::string name = {};
  size_t color = 0;
  std::vector<std::pair<double, double>> points = {};  // none is negative
};

// An <svg> element that scales with its container. The page's style sheet
// colors it. Empty if there are no points.
std::string SvgChart(const std::string& title, const ChartAxis& x,
                     const ChartAxis& y, const std::vector<ChartLine>& lines);

}  // namespace strata::bench
