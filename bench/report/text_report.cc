#include "bench/report/text_report.h"

#include <algorithm>
#include <cmath>
#include <sstream>

#include "base/cli/columns.h"
#include "base/format.h"
#include "base/text.h"
#include "bench/measure/format.h"
#include "bench/report/summary.h"

namespace strata::bench {
namespace {

using TextRow = std::vector<std::string>;

// The rows as safe text for a terminal. `alignment` is that of AlignColumns.
std::string TableText(std::vector<TextRow> rows, const std::string& alignment) {
  for (TextRow& row : rows) {
    for (std::string& cell : row) cell = ForTerminal(cell);
  }
  std::string table;
  for (std::string& line : text::AlignColumns(rows, alignment, DisplayWidth))
    table += line.erase(line.find_last_not_of(' ') + 1) + "\n";
  return table;
}

// `start`, and then `text` in lines of 80 columns that are indented as far.
std::string Paragraph(const std::string& start, const std::string& text) {
  constexpr size_t kWidth = 80;
  const size_t indent = DisplayWidth(start);
  std::string out = start;
  size_t column = indent;
  std::istringstream words(ForTerminal(text));
  for (std::string word; words >> word;) {
    const size_t width = DisplayWidth(word);
    if (column > indent && column + 1 + width > kWidth) {
      out += "\n" + std::string(indent, ' ');
      column = indent;
    } else if (column > indent) {
      out += ' ';
      ++column;
    }
    out += word;
    column += width;
  }
  return out + "\n";
}

std::string TextSettings(std::vector<Setting> settings) {
  size_t width = 0;
  for (Setting& setting : settings) {
    setting.name = ForTerminal(setting.name);
    width = std::max(width, std::min<size_t>(DisplayWidth(setting.name), 20));
  }
  std::string text;
  for (const auto& [name, value] : settings) {
    const size_t padding = width - std::min(width, DisplayWidth(name));
    text += Paragraph(name + std::string(padding + 2, ' '), value);
  }
  return text;
}

std::string StandingMark(const WorkloadSummary& workload,
                         const MetricSummary& cell) {
  switch (workload.StandingOf(cell)) {
    case Standing::kBest:
      return " *";
    case Standing::kTied:
      return " =";
    case Standing::kUncertain:
      return std::string(1, ' ').append(workload.UncertainRatio(cell));
    case Standing::kNone:
      break;
  }
  return "";
}

std::string TextTable(const WorkloadSummary& workload) {
  std::vector<TextRow> rows = {{workload.name}};
  std::string alignment = "l";
  for (const TargetSummary& target : workload.targets) {
    rows[0].insert(rows[0].end(), {target.name, ""});
    alignment += "ra";
  }
  for (const MetricSummary* metric : workload.Metrics()) {
    TextRow& row = rows.emplace_back(1, "  " + metric->Title());
    for (const TargetSummary& target : workload.targets) {
      const MetricSummary* const cell = target.Find(metric->name);
      row.push_back(cell == nullptr ? "-" : FormatNumber(cell->median()));
      row.push_back(cell == nullptr
                        ? ""
                        : cell->Spread() + StandingMark(workload, *cell));
    }
  }
  return TableText(rows, alignment);
}

// A bar for each value, from 0 to the highest. Only 0 itself is a dot.
std::string Bars(const std::vector<double>& values) {
  constexpr const char* kBars[] = {"·", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  const double highest = std::ranges::max(values);
  std::string text;
  for (const double value : values) {
    text += kBars[value == 0
                      ? 0
                      : static_cast<size_t>(std::ceil(8 * (value / highest)))];
  }
  return text;
}

// Throughput and p99 during the median round, if it lasted a second.
void AddTimeline(const TargetSummary& target, std::vector<TextRow>* rows) {
  constexpr size_t kMostBars = 40;
  std::vector<const Measurement*> rounds = target.rounds;
  std::ranges::stable_sort(
      rounds, {}, [](const Measurement* one) { return one->all.operations(); });
  const Recorder& all = rounds[rounds.size() / 2]->all;
  // The last interval is incomplete.
  const size_t complete = std::max<size_t>(all.timeline().size(), 1) - 1;
  const double step = Seconds(all.step());
  if (step * static_cast<double>(complete) < 0.9) return;
  const size_t width = (complete + kMostBars - 1) / kMostBars;
  std::vector<double> rates, tails;
  for (size_t first = 0; first < complete; first += width) {
    const size_t count = std::min(width, complete - first);
    uint64_t operations = 0, p99 = 0;
    for (size_t i = first; i < first + count; ++i) {
      operations += all.timeline()[i].operations();
      p99 = std::max(p99, all.timeline()[i].p99_ns());
    }
    rates.push_back(static_cast<double>(operations) /
                    (step * static_cast<double>(count)));
    tails.push_back(static_cast<double>(p99));
  }
  rows->push_back({"  " + target.name, "ops/s", Bars(rates),
                   Format("lowest {}", FormatNumber(std::ranges::min(rates)))});
  rows->push_back(
      {Format("  over {} s",
              FormatNumber(std::round(step * static_cast<double>(complete)))),
       "p99", Bars(tails),
       Format("highest {}", FormatLatency(std::ranges::max(tails)))});
}

std::string TextTimelines(const WorkloadSummary& workload) {
  std::vector<TextRow> rows;
  for (const TargetSummary& target : workload.targets)
    AddTimeline(target, &rows);
  return rows.empty() ? ""
                      : std::string(1, '\n').append(TableText(rows, "llll"));
}

std::string TextChecks(const WorkloadSummary& workload) {
  std::string text;
  const bool several = workload.targets.size() > 1;
  for (const TargetSummary& target : workload.targets) {
    for (const Check& check : target.checks) {
      text += Paragraph(check.passed ? "  pass  " : "  FAIL  ",
                        Format("{}{}: {}", several ? target.name + ": " : "",
                               check.name, check.observed));
      if (check.reason.empty() || (several && check.passed)) continue;
      text += Paragraph("        ", check.reason);
    }
  }
  return text.empty() ? "" : "\n" + text;
}

// 1.25 is "+25%".
std::string ChangeText(double ratio) {
  return (ratio > 1 ? "+" : "") +
         FormatNumber(std::round(1000 * (ratio - 1)) / 10) + "%";
}

}  // namespace

std::string ForTerminal(std::string_view text) {
  std::string safe = ToUtf8(text);
  for (size_t i = 0; i < safe.size(); ++i) {
    const auto byte = static_cast<unsigned char>(safe[i]);
    if (byte < 0x20 || byte == 0x7f) safe[i] = '?';
    if (byte == 0xc2 && static_cast<unsigned char>(safe[i + 1]) < 0xa0) {
      safe.replace(i, 2, "?");
    }
  }
  return safe;
}

std::string TextReport(const Report& report) {
  std::vector<Setting> settings = report.settings;
  settings.insert(settings.begin(), {"machine", report.machine});
  std::string text = TextSettings(settings);
  bool has_spread = false, compares = false;
  for (const WorkloadSummary& workload : Summarize(report)) {
    text += "\n" + TextTable(workload) + TextTimelines(workload) +
            TextChecks(workload);
    has_spread = has_spread || workload.targets[0].rounds.size() > 1;
    compares = compares || workload.targets.size() > 1;
  }
  if (has_spread) text += "\nMedians of the rounds, ± half their range.\n";
  if (has_spread && compares) {
    text +=
        "* is the best in every round; = is a tie within that range and 10%.\n"
        "? is uncertain: further from the best, but their rounds overlap.\n";
  }
  if (!report.conclusions.empty()) text += "\n";
  for (const std::string& conclusion : report.conclusions) {
    text += conclusion.starts_with(' ') ? ForTerminal(conclusion) + "\n"
                                        : Paragraph("", conclusion);
  }
  return text;
}

std::string TextComparison(const std::vector<Comparison>& rows) {
  constexpr const char* kVerdicts[] = {
      "needs 2 rounds", "within noise", "better", "worse", "changed", "none"};
  std::string obstacles;
  std::vector<TextRow> table = {{"workload", "target", "metric", "A", "B",
                                 "change", "95% interval", "p", "verdict"}};
  for (const Comparison& row : rows) {
    const auto& [before, after, uncertainty, p] = row.ratio;
    const std::string obstacle = Paragraph(
        "", Format("{}: no verdict, because {}.", row.workload, row.obstacle));
    if (!row.obstacle.empty() && !obstacles.contains(obstacle))
      obstacles += obstacle;
    // It would be significant if it were the only row.
    const bool unclear =
        row.verdict == Verdict::kNoise && uncertainty.has_value() &&
        std::max(after / before, before / after) > *uncertainty;
    table.push_back(
        {row.workload, row.target, row.metric, FormatNumber(before),
         FormatNumber(after),
         before == 0 || !row.obstacle.empty() ? "-"
                                              : ChangeText(after / before),
         uncertainty.has_value()
             ? Format("{} to {}", ChangeText(after / before / *uncertainty),
                      ChangeText(after / before * *uncertainty))
             : "-",
         !row.tested() ? "-"
         : p < 0.001   ? "<0.001"
                       : FormatNumber(p),
         unclear ? "unclear" : kVerdicts[static_cast<int>(row.verdict)]});
  }
  return TableText(table, "lllrrrrrl") + "\n" + obstacles +
         (obstacles.empty() ? "" : "\n") +
         Paragraph("",
                   "Geometric means of the rounds. p is from Welch's t-test on "
                   "their logarithms. "
                   "Unlike the interval, it is corrected for the number of "
                   "rows (Holm); a change "
                   "counts if p is below 0.05. More --rounds reveal smaller "
                   "changes.");
}

}  // namespace strata::bench
