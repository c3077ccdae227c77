#include "bench/commands/option_workloads.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <span>

#include "base/format.h"
#include "base/strings.h"
#include "bench/measure/format.h"
#include "bench/report/summary.h"
#include "bench/report/verdicts.h"

namespace strata::bench {
namespace {

// --- the workloads ---

// Returns the value of DbOptions::index_value_bytes to try. It is large enough
// for the index to hold copies of 99% of the values, but at most kMost, beyond
// which copies gain little.
size_t LimitOfCopies(const Records& records) {
  constexpr size_t kLeast = 256, kMost = 16 << 10;
  if (records.all.empty()) return kLeast;
  std::vector<size_t> sizes;
  sizes.reserve(records.all.size());
  for (const DataRecord& record : records.all) {
    sizes.push_back(record.value.size());
  }
  const auto large = sizes.begin() + std::ssize(sizes) * 99 / 100;
  std::ranges::nth_element(sizes, large);
  return std::clamp(std::bit_ceil(*large), kLeast, kMost);
}

// Returns the choice that sets one field of BtreeOptions to `value`. `name` is
// the field's name as --set spells it.
OptionChoice OfBtree(const std::string& name, const std::string& value,
                     const std::string& flag, const std::string& in_code) {
  std::string field = name;
  std::ranges::replace(field, '-', '_');
  return {.label = value,
          .tuning = {{name, value}},
          .flags = flag + "=" + value,
          .code = Format("btree.{} = {}", field, in_code),
          .option = {field, value}};
}

std::vector<OptionWorkload> WorkloadsOfTheFile() {
  const auto pages = [](const char* size, const char* bytes) {
    return OfBtree("page-size", size, "--backend-page-size", bytes);
  };
  return {
      {"freelist-type",
       {"edit", "written", "disk-edited"},
       {{"map"},
        OfBtree("freelist-type", "array", "--backend-bbolt-freelist-type",
                "strata::FreelistType::kArray")}},
      {"freelist-sync",
       {"open-put", "open-put-written", "edit", "disk-edited"},
       {{"false"},
        OfBtree("freelist-sync", "true", "--backend-freelist-sync", "true")},
       "the program opens the store for only a few writes at a time"},
      {"mmap-populate",
       {"get-disk", "range-disk", "open-disk"},
       {{"off"},
        OfBtree("mmap-populate", "on", "--backend-mmap-populate",
                "strata::MmapPopulate::kOn")},
       "the store fits into memory, and the first reads after a reboot matter "
       "more than the time to open"},
      {"mlock",
       {"get-evicted", "open-disk"},
       {{"false"}, OfBtree("mlock", "true", "--memory-mlock", "true")},
       "the store fits into memory, and other programs compete for that"},
      {"page-size",
       {"edit", "written", "disk", "get-first", "scan-first", "get-disk"},
       {{"4KiB"}, pages("16KiB", "16384"), pages("64KiB", "65536")}}};
}

// --- the advice ---

// How a choice differs from the default, where that is more than noise.
struct Effects {
  bool helps() const {
    return gains_first_row || (!gains.empty() && costs.empty());
  }

  std::vector<std::string> gains = {};  // "'get-disk' to 0.05×"
  std::vector<std::string> costs = {};
  // Differences that the table of results marks, but for which the rounds are
  // too few to rule out chance.
  std::vector<std::string> unsure = {};
  bool gains_first_row = false;
};

// Returns whether `ours` is lower in every round, and by more than a tenth.
// Some results hardly vary, so even a negligible difference can be
// statistically certain. The tables also call a difference of less than a tenth
// a tie.
bool IsAlwaysLower(const MetricSummary& ours, const MetricSummary& theirs) {
  return ours.better == Better::kLower && ours.max() < theirs.min() &&
         ours.median() * 1.1 < theirs.median();
}

Effects EffectsOf(const OptionWorkload& workload, const TargetSummary& choice,
                  const TargetSummary& usual) {
  Effects effects;
  const size_t comparisons = workload.choices.size() - 1;
  for (const std::string& row : workload.rows) {
    const MetricSummary* const ours = choice.Find(row);
    const MetricSummary* const theirs = usual.Find(row);
    if (ours == nullptr || theirs == nullptr || theirs->median() == 0) continue;
    const bool gains = IsAlwaysLower(*ours, *theirs);
    if (!gains && !IsAlwaysLower(*theirs, *ours)) continue;
    const std::string text = Format(
        "'{}' to {}×", row, FormatNumber(ours->median() / theirs->median()));
    if (!(gains ? Beats(*ours, *theirs, comparisons)
                : Beats(*theirs, *ours, comparisons))) {
      effects.unsure.push_back(text);
    } else if (gains) {
      effects.gains.push_back(text);
      if (row == workload.rows.front()) effects.gains_first_row = true;
    } else {
      effects.costs.push_back(text);
    }
  }
  return effects;
}

std::string Describe(const std::string& label, const Effects& effects) {
  std::vector<std::string> clauses;
  if (!effects.gains.empty()) {
    clauses.push_back(Format("lowers {}", Join(effects.gains, ", ")));
  }
  if (!effects.costs.empty()) {
    clauses.push_back(Format("raises {}", Join(effects.costs, ", ")));
  }
  std::string text;
  if (!clauses.empty()) {
    text = Format(" The value {} {}.", label, Join(clauses, ", but "));
  }
  if (!effects.unsure.empty()) {
    text += Format(" More --rounds would show whether {} really changes {}.",
                   label, Join(effects.unsure, ", "));
  }
  return text.empty() ? Format(
                            " The difference to {} is within the noise, or "
                            "less than a tenth.",
                            label)
                      : text;
}

std::string InPython(const Setting& option) {
  const std::string& value = option.value;
  const bool is_number = std::ranges::all_of(
      value, [](unsigned char each) { return std::isdigit(each) != 0; });
  return option.name + "=" +
         (value == "true" ? "True"
          : is_number     ? value
                          : '"' + value + '"');
}

void AddSettings(std::span<const OptionChoice* const> choices,
                 std::vector<std::string>* lines) {
  std::vector<std::string> flags, code, python, c;
  for (const OptionChoice* const choice : choices) {
    flags.push_back(choice->flags);
    code.push_back("options." + choice->code + ";");
    python.push_back(InPython(choice->option));
    c.push_back('"' + choice->option.name + "=" + choice->option.value + '"');
  }
  lines->insert(
      lines->end(),
      {Format("    stratad  {}", Join(flags, " ")),
       "    C++      " + Join(code, " "),
       Format("    Python   strata.open(path, {})", Join(python, ", ")),
       Format("    C        {{{}, NULL}}", Join(c, ", "))});
}

// Returns the choice to use, or null for the default. REQUIRES: the targets are
// the workload's choices, in their order
const OptionChoice* Advise(const OptionWorkload& workload,
                           const std::vector<TargetSummary>& targets,
                           std::vector<std::string>* lines) {
  const auto result = [&](size_t choice) {
    const MetricSummary* const row = targets[choice].Find(workload.rows[0]);
    return row == nullptr ? 0 : row->median();
  };
  size_t best = 0;
  std::string reasons;
  for (size_t i = 1; i < targets.size(); ++i) {
    const Effects effects = EffectsOf(workload, targets[i], targets[0]);
    reasons += Describe(targets[i].name, effects);
    if (effects.helps() && (best == 0 || result(i) < result(best))) best = i;
  }
  if (targets[0].rounds.size() < 2) {
    reasons = " One round cannot tell a difference from noise.";
  }
  const std::string condition =
      workload.condition.empty() ? "" : Format(" if {}", workload.condition);
  lines->push_back(Format(
      "{}: {}.{}", workload.name,
      best == 0 ? Format("keep the default, {}", targets[0].name)
                : Format("set it to {}{}", targets[best].name, condition),
      reasons));
  return best == 0 ? nullptr : &workload.choices[best];
}

}  // namespace

std::vector<OptionWorkload> OptionWorkloads(const Records& records) {
  const std::string limit = std::to_string(LimitOfCopies(records));
  // The number of revisions that automatic compaction keeps. The workload's
  // edits must make several times as many, so that compactions have an effect.
  const std::string kept =
      std::to_string(std::clamp<size_t>(records.all.size() / 4, 2, 10'000));
  std::vector<OptionWorkload> all = WorkloadsOfTheFile();
  all.insert(
      all.begin(),
      {"compaction",
       {"disk-edited", "edit", "written"},
       {{"none"},
        {.label = Format("{} revisions", kept),
         .tuning = {{"keep-revisions", kept}},
         .flags = Format(
             "--auto-compaction-mode=revision --auto-compaction-retention={}",
             kept),
         .code = Format("auto_compaction.keep_revisions = {}", kept),
         .option = {"keep_revisions", kept}}},
       "you need no older history; that number is only an "
       "example, so choose your own",
       /*compacts=*/false});
  all.push_back(
      {"compression",
       {"disk", "disk-edited", "written", "get-first", "scan-first", "edit"},
       {{"none"},
        {.label = "zstd",
         .engine = "strata-zstd",
         .flags = "--backend-compression=zstd",
         .code = "compression = strata::Compression::kZstd",
         .option = {"compression", "zstd"}}},
       "space matters more than speed, and etcd need not read the "
       "directory"});
  all.push_back({"index-value-bytes",
                 {"range-disk", "seek-first", "scan-first", "disk", "edit"},
                 {{"128"},
                  {.label = limit,
                   .tuning = {{"index-value-bytes", limit}},
                   .flags = "--index-value-bytes=" + limit,
                   .code = Format("index_value_bytes = {}", limit),
                   .option = {"index_value_bytes", limit}}}});
  all.push_back({"backend",
                 {"disk-edited", "written", "edit", "get-first", "scan-first"},
                 {{"btree"},
                  {.label = "leveldb",
                   .engine = "strata-leveldb",
                   .flags = "--backend=leveldb",
                   .code = "backend = strata::BackendKind::kLevelDb",
                   .option = {"backend", "leveldb"}}},
                 "its 'disk-edited' is below that of zstd, and you need "
                 "neither replication nor an archive"});
  return all;
}

void AddAdvice(const std::vector<OptionWorkload>& workloads, Report* report) {
  // An interrupted run may not have measured the best choice, so it gives no
  // advice.
  if (report->interrupted) return;
  std::vector<std::string> lines;
  std::vector<const OptionChoice*> to_use;
  bool has_conditions = false;
  for (const WorkloadSummary& measured : Summarize(*report)) {
    const OptionWorkload& workload =
        *std::ranges::find(workloads, measured.name, &OptionWorkload::name);
    const OptionChoice* const best = Advise(workload, measured.targets, &lines);
    if (best == nullptr) continue;
    if (workload.condition.empty()) {
      to_use.push_back(best);
    } else {
      has_conditions = true;
      AddSettings({&best, 1}, &lines);
    }
  }
  if (to_use.empty()) {
    lines.emplace_back(has_conditions ? "Unless one of the conditions above "
                                        "holds, keep the default settings."
                                      : "Keep the default settings.");
  } else {
    lines.emplace_back(
        "Use these settings, unless a cost above matters more than its gain:");
    AddSettings(to_use, &lines);
  }
  report->conclusions.insert(report->conclusions.end(), lines.begin(),
                             lines.end());
}

}  // namespace strata::bench
