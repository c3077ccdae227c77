#include "cmd/history/preset.h"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/host/threads.h"
#include "base/text.h"
#include "extras/readable/object_key.h"

namespace strata::history {
namespace {

constexpr uint64_t kPresetBytesDefault = uint64_t{4} << 30;
constexpr uint64_t kRootParts = 40;
constexpr std::string_view kSecretsKind = "secrets/";
// A kind without parts is not kept. docs/keep.md has the sizes behind these.
constexpr std::pair<std::string_view, uint64_t> kPresetKinds[] = {
    {"events/", 0},
    {"leases/", 0},
    {"masterleases/", 0},
    {"peerserverleases/", 0},
    {kSecretsKind, 8},
    {"csistoragecapacities/", 1},
    {"endpointslices/", 1},
    {"horizontalpodautoscalers/", 2},
    {"jobs/", 2},
    {"minions/", 8},
    {"pods/", 6},
    {"replicasets/", 2},
    {"services/endpoints/", 1},
    {"volumeattachments/", 1}};

bool IsShare(const KeepRule& rule) {
  return rule.max_bytes % 2 == 1 && HasBudget(rule);
}

// Nullopt if the server cannot tell when it has counted, or takes too long.
StatusOr<std::optional<KeptPrefixes>> AwaitCounts(const Db& db,
                                                  std::ostream* err) {
  constexpr int kPollsPerNote = 100, kPollsMax = 12'000;
  for (int polls = 1; polls < kPollsMax; ++polls) {
    ASSIGN_OR_RETURN(KeptPrefixes rules, db.ListKeepRules());
    if (rules.empty() || !rules[0].counted.has_value()) break;
    if (*rules[0].counted) return std::optional(std::move(rules));
    if (polls % kPollsPerNote == 0)
      *err << "counting the history of each kind" << std::endl;
    SleepFor(std::chrono::milliseconds(50));
  }
  return std::optional<KeptPrefixes>();
}

}  // namespace

Preset::Preset(const KeepFlags& flags, const KeptPrefixes& before)
    : before_(before),
      root_(readable::RootOf(flags.etcd_prefix)),
      age_(flags.rule.age) {
  const KeepRule& root = FollowedRule(before, root_).rule;
  const std::string marker = root_ + "masterleases/";
  const bool repeats = root.prefix == root_ &&
                       FollowedRule(before, marker).rule.prefix == marker;
  bool interrupted = false;
  for (auto [kind, parts] : kPresetKinds) {
    const std::string prefix = root_ + std::string(kind);
    const KeepRule& old = FollowedRule(before, prefix).rule;
    const bool is_share = parts > 0 && old.prefix == prefix && IsShare(old);
    const bool decides = kind == kSecretsKind && flags.parsed != nullptr &&
                         flags.parsed->Given("with-secrets");
    if (kind == kSecretsKind && !(decides ? flags.with_secrets : is_share))
      parts = 0;
    if (is_share) old_total_ += old.max_bytes;
    interrupted = interrupted || (is_share && old.max_bytes == provisional_);
    const bool has_rule = old.prefix.size() > root_.size();
    if (has_rule && !is_share && (KeepsAny(old) || (parts > 0 && !decides))) {
      notes_.push_back(Format("Your rule for {} stays, outside that total",
                              Quoted(old.prefix)));
    } else if (parts > 0 && age_ > Duration::zero()) {
      shares_.push_back({prefix, parts});
    } else if (has_rule ||
               (parts == 0 && (decides || !repeats || !KeepsAny(root)))) {
      excluded_.push_back(prefix);  // unless the user has removed the exclusion
    }
  }
  shares_.push_back({root_, kRootParts});
  if (interrupted) old_total_ = 0;
  const bool has_shares = old_total_ > 0;
  if (KeepsAny(root))
    old_total_ += std::min(BudgetOf(root), kKeepBytesUnlimited);
  total_ = flags.rule.max_bytes;
  if (total_ == 0)
    total_ =
        has_shares ? old_total_ : std::max(old_total_, kPresetBytesDefault);
  if (age_ > Duration::zero()) Divide(std::vector<uint64_t>(shares_.size()));
}

std::vector<KeepRule> Preset::Installed(const std::string& root,
                                        const KeptPrefixes& rules) {
  std::vector<KeepRule> installed;
  for (const auto& [kind, parts] : kPresetKinds) {
    const std::string prefix = root + std::string(kind);
    if (parts == 0 || kind == kSecretsKind ||
        IsShare(FollowedRule(rules, prefix).rule))
      installed.push_back({prefix});
  }
  installed.push_back({root});
  return installed;
}

void Preset::Divide(const std::vector<uint64_t>& used) {
  uint64_t parts = 0, given = 0;
  for (const Share& share : shares_) parts += share.parts;
  const uint64_t spare =
      total_ - std::min(total_, std::reduce(used.begin(), used.end()));
  for (size_t i = 0; i + 1 < shares_.size(); ++i) {
    shares_[i].bytes = (used[i] + spare / parts * shares_[i].parts) | 1;
    given += shares_[i].bytes;
  }
  shares_.back().bytes =
      std::max(total_ - std::min(total_, given), used.back() + 2);
}

std::vector<KeepRule> Preset::Rules() const {
  std::vector<KeepRule> rules;
  rules.reserve(excluded_.size() + shares_.size());
  for (const std::string& prefix : excluded_) rules.push_back({prefix});
  for (const Share& share : shares_)
    rules.push_back({share.prefix, age_, share.bytes});
  return rules;
}

std::string Preset::LoweringText() const {
  if (total_ >= old_total_) return "";
  return Format(
      "This lowers the total from {} to {}, and discards the oldest versions "
      "beyond each rule's share.\n",
      text::HumanBytes(old_total_), text::HumanBytes(total_));
}

Status Preset::FitToUsage(Db* db, std::ostream* err) {
  const auto fits = [this](const KeptPrefixes& rules) {
    return std::ranges::all_of(shares_, [&](const Share& share) {
      return FollowedRule(rules, share.prefix).bytes <= share.bytes;
    });
  };
  const bool lags = !before_.empty() && before_[0].counted != true &&
                    FollowedRule(before_, root_).bytes > 0;
  if (total_ < old_total_ || age_ == Duration::zero() ||
      (fits(before_) && !lags))
    return Status::Ok();
  for (const std::string& prefix : excluded_)
    RETURN_IF_ERROR(db->Keep({prefix}));
  std::vector<uint64_t> budgets;
  for (const Share& share : shares_) {
    const KeepRule& old = FollowedRule(before_, share.prefix).rule;
    const bool exists = old.prefix == share.prefix && KeepsAny(old);
    budgets.push_back(exists ? BudgetOf(old) : provisional_);
    if (!exists) RETURN_IF_ERROR(db->Keep({share.prefix, age_, provisional_}));
  }
  ASSIGN_OR_RETURN(const auto counted, AwaitCounts(*db, err));
  if (counted && fits(*counted)) return Status::Ok();
  notes_.emplace_back(counted
                          ? "A kind has more history than its share, which "
                            "stays, and leaves less for the others; raise "
                            "--max-bytes, or lower it to discard that"
                          : "The server has not counted each kind's history, "
                            "so no budget was lowered or raised; repeat this "
                            "later, with Strata 1.3 on all members");
  if (!counted || std::reduce(budgets.begin(), budgets.end()) == total_) {
    for (size_t i = 0; i < shares_.size(); ++i) shares_[i].bytes = budgets[i];
    return Status::Ok();
  }
  std::vector<uint64_t> used(shares_.size());
  for (size_t i = 0; i < shares_.size(); ++i)
    used[i] = FollowedRule(*counted, shares_[i].prefix).bytes;
  Divide(used);
  return Status::Ok();
}

std::vector<std::string> Preset::Summary() const {
  if (age_ == Duration::zero()) return {};
  uint64_t total = 0;
  for (const Share& share : shares_) total += share.bytes;
  std::vector<std::string> lines = {
      Format("These rules keep at most {} in total", text::HumanBytes(total))};
  lines.insert(lines.end(), notes_.begin(), notes_.end());
  if (std::ranges::count(excluded_, root_ + std::string(kSecretsKind)) > 0)
    lines.emplace_back(
        "An undo will lack Secrets, and so Helm's releases; --with-secrets "
        "keeps them");
  return lines;
}

}  // namespace strata::history
