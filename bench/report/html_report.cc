#include "bench/report/html_report.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <map>
#include <vector>

#include "base/format.h"
#include "bench/measure/format.h"
#include "bench/report/summary.h"
#include "bench/report/svg_chart.h"

namespace strata::bench {
namespace {

constexpr char kPageStart[] = R"(<!DOCTYPE html>
<html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy"
 content="default-src 'none'; style-src 'unsafe-inline'">
<style>
:root{color-scheme:light dark;--page:#f5f6f8;--card:#fff;--ink:#1c2330;
 --dim:#5d6879;--line:#e1e5eb;--good:#17753f;--bad:#c02626}
@media(prefers-color-scheme:dark){:root{--page:#14171c;--card:#1d2128;
 --ink:#e6e9ee;--dim:#9aa5b5;--line:#333a46;--good:#5fd08d;--bad:#ff8080}}
body{margin:0 auto;padding:16px;max-width:1240px;background:var(--page);
 color:var(--ink);font:15px/1.45 system-ui,sans-serif;overflow-wrap:break-word}
h1{font-size:24px;margin:8px 0 4px}h2{font-size:19px;margin:0 0 8px}
section{background:var(--card);border:1px solid var(--line);border-radius:8px;
 padding:16px;margin:16px 0}
p,ul{margin:6px 0}ul{padding-left:20px}a{color:inherit}nav a{margin-right:12px}
small,.dim,dt,figcaption{color:var(--dim)}
.c0{--c:#2b7bd6}.c1{--c:#e08a00}.c2{--c:#1a9e77}.c3{--c:#d6457f}
.c4{--c:#8a63d2}.c5{--c:#8c6d46}.c6{--c:#22aec4}.c7{--c:#8a929e}
.key{white-space:nowrap}.legend .key{margin-right:14px}
.key:before{content:"";display:inline-block;width:10px;height:10px;
 border-radius:2px;background:var(--c);margin-right:5px}
.bars{display:grid;grid-template-columns:fit-content(40%) 1fr auto;
 gap:5px 10px;align-items:center;max-width:720px;margin:6px 0 14px}
.track{position:relative;height:18px}.track *{position:absolute}
.track b{height:100%;background:var(--c);border-radius:2px}
.track i{top:8px;height:2px;background:var(--ink)}
.charts{display:grid;gap:8px 16px;margin:8px 0;
 grid-template-columns:repeat(auto-fit,minmax(min(300px,100%),1fr))}
figure{margin:0;max-width:480px}figcaption{font-size:13px}
svg text{font-size:11px;fill:var(--dim)}.grid{stroke:var(--line);fill:none}
polyline{fill:none;stroke:var(--c);stroke-width:1.6;stroke-linejoin:round}
polyline:hover{stroke-width:3.5}
.scroll{overflow-x:auto}summary{cursor:pointer;margin-top:8px}
table{border-collapse:collapse;font-size:14px;white-space:nowrap;width:100%;
 font-variant-numeric:tabular-nums}
td,th{padding:4px 8px;text-align:right;border-bottom:1px solid var(--line)}
tr>:first-child{text-align:left;font-weight:400;position:sticky;left:0;
 background:var(--card);padding-left:0}
td small,th small{display:inline-block;min-width:4em;text-align:left;margin-left:4px;
 font-weight:400}
.best{font-weight:700}.pass{color:var(--good)}.fail{color:var(--bad)}
dl{display:grid;grid-template-columns:fit-content(30%) minmax(0,1fr);
 gap:4px 16px;margin:0}dd{margin:0}
@media(max-width:600px){body{padding:8px}section{padding:12px}
 table{font-size:12px}td,th{padding:3px 4px}th small,th .key:before{display:none}
 td small{display:block;min-width:0;margin:0;text-align:right}
 tr>:first-child{white-space:normal}}
</style>
)";

// `attributes` and `html` are markup.
std::string Element(const std::string& tag, const std::string& attributes,
                    const std::string& html) {
  return "<" + tag + (attributes.empty() ? "" : " ") + attributes + ">" + html +
         "</" + tag + ">";
}

std::string TextElement(const std::string& tag, const std::string& text) {
  return Element(tag, "", HtmlEscaped(text));
}

std::string ClassOf(const std::string& names) {
  return "class=\"" + names + "\"";
}

std::string TargetKey(const WorkloadSummary& workload, size_t index) {
  return Element("span", ClassOf(Format("key {}", ColorClass(index))),
                 HtmlEscaped(workload.targets[index].name));
}

// The first metric as bars, with a line from the lowest to the highest round.
std::string Ranking(const WorkloadSummary& workload) {
  const auto metrics = workload.Metrics();
  if (metrics.empty() || workload.targets.size() < 2) return "";
  const MetricSummary& first = *metrics[0];
  double longest = 0;
  for (const TargetSummary& target : workload.targets) {
    const MetricSummary* const metric = target.Find(first.name);
    if (metric != nullptr) longest = std::max(longest, metric->max());
  }
  if (longest <= 0) return "";
  const auto percent = [longest](double value) {
    return FormatNumber(100 * value / longest) + "%";
  };
  std::string bars;
  for (size_t i = 0; i < workload.targets.size(); ++i) {
    const MetricSummary* const metric = workload.targets[i].Find(first.name);
    if (metric == nullptr) continue;
    const std::string bar =
        Element("b", "style=\"width:" + percent(metric->median()) + "\"", "") +
        Element("i",
                "style=\"left:" + percent(metric->min()) +
                    ";width:" + percent(metric->max() - metric->min()) + "\"",
                "");
    bars += TextElement("span", workload.targets[i].name) +
            Element("div", ClassOf(Format("track {}", ColorClass(i))), bar) +
            TextElement("span", FormatNumber(metric->median()));
  }
  const char* const direction =
      first.better == Better::kHigher  ? "; higher is better"
      : first.better == Better::kLower ? "; lower is better"
                                       : "";
  return TextElement(
             "small",
             first.Title() + direction +
                 (first.values.size() > 1 ? "; lines span the rounds" : "")) +
         Element("div", ClassOf("bars"), bars);
}

// Of all rounds. An empty `series` selects Measurement::all.
std::vector<const Recorder*> RecordersOf(const TargetSummary& target,
                                         const std::string& series) {
  std::vector<const Recorder*> recorders;
  for (const Measurement* round : target.rounds) {
    if (series.empty()) recorders.push_back(&round->all);
    for (const Series& one : round->series) {
      if (one.name == series) recorders.push_back(&one.recorder);
    }
  }
  return recorders;
}

// x counts the nines of the percentile: 2 is 99 %.
void AddLatencyCurve(const Histogram& latency, ChartLine* line) {
  const double nines =
      std::min(5.0, std::log10(static_cast<double>(latency.total())));
  for (int i = 0; i <= nines * 20; ++i) {
    const double x = i / 20.0;
    line->points.emplace_back(x, latency.Quantile(1 - std::pow(10, -x)));
  }
}

std::string PercentileLabel(double nines) {
  const auto count = static_cast<size_t>(nines);
  if (count < 3) return count == 0 ? "0" : count == 1 ? "90" : "99";
  return "99." + std::string(count - 2, '9');
}

std::string RateLabel(double rate) {
  if (rate >= 1e6) return FormatNumber(rate / 1e6) + "M";
  return rate >= 1e4 ? FormatNumber(rate / 1e3) + "k" : FormatNumber(rate);
}

std::string TimeLabel(double seconds) {
  char text[32];
  std::snprintf(text, sizeof text, "%g s", seconds);
  return text;
}

std::string Figure(const std::string& title, const ChartAxis& x,
                   const ChartAxis& y, const std::vector<ChartLine>& lines) {
  const std::string svg = SvgChart(title, x, y, lines);
  if (svg.empty()) return "";
  return Element("figure", "", TextElement("figcaption", title) + svg);
}

std::string Charts(const WorkloadSummary& workload, const std::string& series) {
  std::vector<ChartLine> curves, rates, tails, stalls;
  std::string legend;
  for (size_t i = 0; i < workload.targets.size(); ++i) {
    auto rounds = RecordersOf(workload.targets[i], series);
    Recorder merged;
    for (const Recorder* round : rounds) merged.Merge(*round);
    if (merged.operations() == 0) continue;
    legend += TargetKey(workload, i) + " ";
    for (auto* lines : {&curves, &rates, &tails, &stalls}) {
      lines->push_back({.name = workload.targets[i].name, .color = i});
    }
    AddLatencyCurve(merged.latency(), &curves.back());
    for (size_t at = 0; at < merged.timeline().size(); ++at) {
      const uint64_t slowest = merged.timeline()[at].slowest_ns();
      if (slowest == 0) continue;
      auto& points = stalls.back().points;
      // The last interval is incomplete, so it joins the one before.
      if (at + 1 == merged.timeline().size() && points.size() > 1) {
        points.back().second = std::max<double>(points.back().second, slowest);
        break;
      }
      points.emplace_back(Seconds(merged.step()) * at, slowest);
    }
    std::ranges::sort(rounds, {}, &Recorder::operations);
    const Recorder& median = *rounds[rounds.size() / 2];
    const double step = Seconds(median.step());
    // The last interval is incomplete.
    for (size_t at = 0; at + 1 < median.timeline().size(); ++at) {
      const Recorder::Interval& interval = median.timeline()[at];
      rates.back().points.emplace_back(step * at, interval.operations() / step);
      if (interval.p99_ns() == 0) continue;
      tails.back().points.emplace_back(step * at, interval.p99_ns());
    }
  }
  if (curves.empty()) return "";
  const ChartAxis time{.label = TimeLabel};
  const ChartAxis latency{.logarithmic = true, .label = FormatLatency};
  return Element("p", ClassOf("legend"), legend) +
         Element(
             "div", ClassOf("charts"),
             Figure("Latency by percentile, all rounds",
                    {.label = PercentileLabel, .step = 1}, latency, curves) +
                 Figure("Operations per second, median round", time,
                        {.label = RateLabel}, rates) +
                 Figure("p99 over time, median round", time, latency, tails) +
                 Figure("Slowest operation over time, all rounds", time,
                        latency, stalls));
}

std::string CurveCharts(const WorkloadSummary& workload) {
  std::map<std::string, std::vector<ChartLine>> charts;
  for (size_t i = 0; i < workload.targets.size(); ++i) {
    const TargetSummary& target = workload.targets[i];
    for (const Curve& curve : target.rounds.back()->curves) {
      charts[Format("{}, {}, last round", curve.name, curve.unit)].push_back(
          {target.name, i, curve.points});
    }
  }
  std::string html;
  for (const auto& [title, lines] : charts) {
    html += Figure(title, {.label = TimeLabel}, {.label = RateLabel}, lines);
  }
  return html.empty() ? "" : Element("div", ClassOf("charts"), html);
}

std::string SeriesCharts(const WorkloadSummary& workload) {
  std::vector<std::string> names;
  std::string html;
  for (const TargetSummary& target : workload.targets) {
    for (const Series& series : target.rounds[0]->series) {
      if (std::ranges::count(names, series.name) > 0) continue;
      names.push_back(series.name);
      html +=
          Element("details", "",
                  TextElement("summary", Format("Charts for {}", series.name)) +
                      Charts(workload, series.name));
    }
  }
  return html;
}

std::string HtmlCell(const WorkloadSummary& workload,
                     const MetricSummary* cell) {
  if (cell == nullptr) return Element("td", "", "-" + TextElement("small", ""));
  const Standing standing = workload.StandingOf(*cell);
  std::string text = standing == Standing::kTied ? "tie: " : "";
  text += FormatNumber(cell->median());
  if (standing == Standing::kUncertain)
    text.append(" (").append(workload.UncertainRatio(*cell)).append(")");
  const bool leads = standing == Standing::kBest || standing == Standing::kTied;
  return Element("td", leads ? ClassOf("best") : "",
                 text + TextElement("small", cell->Spread()));
}

std::string HtmlTable(const WorkloadSummary& workload) {
  std::string head = TextElement("th", "");
  for (size_t i = 0; i < workload.targets.size(); ++i) {
    head +=
        Element("th", "", TargetKey(workload, i) + TextElement("small", ""));
  }
  std::string rows = Element("tr", "", head);
  for (const MetricSummary* metric : workload.Metrics()) {
    std::string row = TextElement("th", metric->Title());
    for (const TargetSummary& target : workload.targets) {
      row += HtmlCell(workload, target.Find(metric->name));
    }
    rows += Element("tr", "", row) + "\n";
  }
  std::string html =
      Element("div", ClassOf("scroll"), Element("table", "", rows));
  if (workload.targets.size() > 1 && workload.targets[0].rounds.size() > 1) {
    html += TextElement(
        "small",
        "Bold: better than the others in every round, or tied "
        "within the spread of the rounds and 10%. A ? is uncertain: further "
        "from the best, but their rounds overlap.");
  }
  return html;
}

std::string HtmlChecks(const WorkloadSummary& workload) {
  std::string html;
  const bool several = workload.targets.size() > 1;
  for (const TargetSummary& target : workload.targets) {
    for (const Check& check : target.checks) {
      const std::string verdict = check.passed ? "pass" : "fail";
      html += Element(
          "p", "",
          Format("{} {}{}", Element("b", ClassOf(verdict), verdict),
                 HtmlEscaped(Format("{}{}: {}. ",
                                    several ? target.name + ": " : "",
                                    check.name, check.observed)),
                 TextElement("small",
                             several && check.passed ? "" : check.reason)));
    }
  }
  return html;
}

std::string Method(const Report& report) {
  std::vector<Setting> settings = report.settings;
  settings.insert(settings.begin(), {"command", report.command});
  settings.push_back({"tables", "Medians of the rounds, ± half their range."});
  std::string list;
  for (const auto& [name, value] : settings) {
    list += TextElement("dt", name) + TextElement("dd", value) + "\n";
  }
  return Element("section", "id=\"method\"",
                 TextElement("h2", "Method") + Element("dl", "", list));
}

}  // namespace

std::string HtmlReport(const Report& report) {
  std::string links, sections, conclusions;
  int count = 0;
  for (const WorkloadSummary& workload : Summarize(report)) {
    const std::string id = "w" + std::to_string(++count);
    links +=
        Element("a", "href=\"#" + id + "\"", HtmlEscaped(workload.name)) + " ";
    const auto about =
        std::ranges::find(report.settings, workload.name, &Setting::name);
    sections += Element(
        "section", "id=\"" + id + "\"",
        TextElement("h2", workload.name) +
            (about == report.settings.end()
                 ? ""
                 : Element("p", ClassOf("dim"), HtmlEscaped(about->value))) +
            HtmlChecks(workload) + Ranking(workload) + Charts(workload, "") +
            CurveCharts(workload) + HtmlTable(workload) +
            SeriesCharts(workload));
  }
  for (const std::string& conclusion : report.conclusions) {
    conclusions +=
        TextElement(conclusion.starts_with(' ') ? "pre" : "p", conclusion);
  }
  if (!conclusions.empty()) {
    conclusions =
        Element("section", "", TextElement("h2", "Result") + conclusions);
  }
  return kPageStart + TextElement("title", report.title) + "\n<body>" +
         TextElement("h1", report.title) +
         Element("p", ClassOf("dim"),
                 HtmlEscaped(Format("{} · {}", report.date, report.machine))) +
         Element("nav", "", Format("{}<a href=\"#method\">Method</a>", links)) +
         conclusions + sections + Method(report) + "</body></html>\n";
}

}  // namespace strata::bench
