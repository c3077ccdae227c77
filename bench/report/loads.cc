#include "bench/report/loads.h"

#include <algorithm>
#include <map>
#include <sstream>
#include <vector>

#include "base/cli/numbers.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::bench {
namespace {

// The parts of a setting's value, between its semicolons.
using Clauses = std::vector<std::string>;

Clauses ClausesOf(const Report& report, const std::string& setting) {
  const auto found =
      std::ranges::find(report.settings, setting, &Setting::name);
  Clauses clauses;
  std::istringstream text(found == report.settings.end() ? "" : found->value);
  for (std::string one; std::getline(text >> std::ws, one, ';');)
    clauses.push_back(one);
  return clauses;
}

// The first reports of `run kubernetes` have the setting "model" only as flags
// of their command.
Clauses ModelFromCommand(const std::string& command) {
  std::map<std::string, std::string> flags = {{"--nodes", "1000"},
                                              {"--pods-per-node", "1"},
                                              {"--relist", "false"},
                                              {"--find-max", "false"}};
  std::istringstream words(command);
  for (std::string word; words >> word;) {
    const size_t equals = word.find('=');
    if (equals != std::string::npos) {
      flags[word.substr(0, equals)] = word.substr(equals + 1);
    } else if (word == "--relist" || word == "--find-max") {
      flags[word] = "true";
    } else if (flags.contains(word) || word == "--compact-every" ||
               word == "--concurrency") {
      words >> flags[word];
    }
  }
  if (flags["--find-max"] != "false") flags["--nodes"] = "search";
  Clauses model = {"nodes=" + flags["--nodes"],
                   "pods-per-node=" + flags["--pods-per-node"]};
  if (const auto interval = line::ParseDuration(flags["--compact-every"]);
      interval.ok()) {
    model.push_back("compact-every=" + DurationText(*interval));
  }
  if (flags["--relist"] != "false") model.emplace_back("relist");
  if (flags.contains("--concurrency"))
    model.push_back("concurrency=" + flags["--concurrency"]);
  return model;
}

Clauses LoadOf(const Report& report, const std::string& workload) {
  Clauses load = ClausesOf(report, workload);
  // A sweep's workloads are named "ycsb-a by page-size".
  if (load.empty())
    load = ClausesOf(report, workload.substr(0, workload.rfind(" by ")));
  // Older reports of --data lack these two rows; the others are the same.
  std::ranges::replace(load, std::string("no write is synced"),
                       std::string("only put-sync and put-sync-8 sync"));
  const bool timed =
      std::ranges::any_of(report.measurements,
                          [&](const Measurement& one) {
                            return one.workload == workload &&
                                   one.all.operations() > 0;
                          }) &&
      std::ranges::none_of(load, [](const std::string& clause) {
        return clause.ends_with(" operations") || clause == "each key once";
      });
  // See WorkloadFlags::DescribeRounds: their number, the time, the pace, ...
  if (const Clauses rounds = ClausesOf(report, "rounds"); rounds.size() > 2) {
    if (timed) load.push_back(rounds[1]);
    load.push_back(rounds[2]);
  }
  for (const char* const name : {"load", "model", "values", "memory"}) {
    Clauses more = ClausesOf(report, name);
    if (more.empty() && name == std::string("model") &&
        report.title == "kubernetes") {
      more = ModelFromCommand(report.command);
    }
    load.insert(load.end(), more.begin(), more.end());
  }
  return load;
}

// `"x" and "y"`: the clauses of `own` that `other` lacks.
std::string OnlyIn(const Clauses& own, const Clauses& other) {
  Clauses quoted;
  for (const std::string& clause : own) {
    if (std::ranges::count(other, clause) == 0)
      quoted.push_back('"' + clause + '"');
  }
  return Join(quoted, " and ");
}

}  // namespace

std::string LoadDifference(const Report& a, const Report& b,
                           const std::string& workload) {
  Clauses first = LoadOf(a, workload), second = LoadOf(b, workload);
  // A run on clusters has no such setting.
  const Clauses syncs_a = ClausesOf(a, "durability"),
                syncs_b = ClausesOf(b, "durability");
  if (!syncs_a.empty() && !syncs_b.empty()) {
    first.push_back(syncs_a[0]);
    second.push_back(syncs_b[0]);
  }
  const std::string in_a = OnlyIn(first, second), in_b = OnlyIn(second, first);
  if (in_a.empty()) return in_b.empty() ? "" : Format("only B has {}", in_b);
  if (in_b.empty()) return Format("only A has {}", in_a);
  return Format("A has {}, and B has {}", in_a, in_b);
}

}  // namespace strata::bench
