#include "strata/keep.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/base64.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cmd/ctl/cluster/tenant_output.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/text.h"
#include "cmd/ctl/undo/kubernetes.h"
#include "cmd/text/point_in_time.h"
#include "strata/db.h"

namespace strata::ctl {
namespace {

using KeptPrefixes = std::vector<KeptPrefix>;

struct KeepFlags {
  KeepRule rule;  // without its prefix
  bool all = false;
  bool kubernetes = false;
  std::string etcd_prefix = "/registry";
  bool yes = false;
};

StatusOr<Duration> ParseKeepAge(const std::string& word) {
  if (word == "forever") return Duration::max();
  if (word == "0") return Duration::zero();
  RETURN_IF_ERROR(RefuseCapitalM(word));
  if (const auto nanos = ParseAge(word)) return Duration(*nanos);
  return InvalidArgumentError(
      "expected an age such as 30d or 1y, 0 or forever");
}

std::string KeepAgeText(Duration age) {
  constexpr Duration kDay = std::chrono::hours(24);
  if (age == Duration::max()) return "forever";
  if (age == Duration::zero()) return "0";
  return age % kDay == Duration::zero() ? std::to_string(age / kDay) + "d"
                                        : DurationText(age);
}

bool KeepsAny(const KeepRule& rule) { return rule.age > Duration::zero(); }

uint64_t BudgetOf(const KeepRule& rule) {
  return rule.max_bytes != 0 ? rule.max_bytes : kKeepBytesDefault;
}

std::string RuleName(const std::string& prefix) {
  return prefix.empty() ? "all keys" : QuotedShort(prefix, SIZE_MAX);
}

std::string RuleText(const KeepRule& rule) {
  if (!KeepsAny(rule)) return "keep nothing past a compaction";
  return "keep " + KeepAgeText(rule.age) + ", at most " +
         HumanBytes(BudgetOf(rule));
}

std::string OldestText(const KeptPrefix& kept) {
  const std::string revision =
      "revision " + std::to_string(kept.oldest_revision.value());
  return kept.oldest_time
             ? text::LocalTimeText(*kept.oldest_time) + " (" + revision + ")"
             : revision;
}

// The rule that `key` follows; without one, a rule that keeps nothing.
KeptPrefix FollowedRule(const KeptPrefixes& rules, const std::string& key) {
  const auto longest =
      std::find_if(rules.rbegin(), rules.rend(), [&](const KeptPrefix& kept) {
        return key.starts_with(kept.rule.prefix);
      });
  return longest == rules.rend() ? KeptPrefix() : *longest;
}

// What the keys of `prefix` lose if they follow `next` instead of `old`; empty
// if nothing.
std::string DiscardText(const std::string& prefix, const KeptPrefix& old,
                        const KeepRule& next) {
  const bool shorter = next.age < old.rule.age;
  const bool smaller = BudgetOf(next) < BudgetOf(old.rule);
  if (!KeepsAny(old.rule) || !(shorter || smaller)) return "";
  std::string what = "all kept versions";
  if (KeepsAny(next)) {
    what = shorter ? "the versions that were replaced or deleted more than " +
                         KeepAgeText(next.age) + " ago"
                   : "";
    if (shorter && smaller) what += ", and ";
    if (smaller)
      what += "the oldest versions beyond " + HumanBytes(BudgetOf(next));
  }
  return "For " + RuleName(prefix) + ", this discards " + what +
         ".\nThe rule for " + RuleName(old.rule.prefix) + " now has " +
         std::to_string(old.versions) +
         (old.versions == 1 ? " version in " : " versions in ") +
         HumanBytes(old.bytes) + ", back to " + OldestText(old) + ".\n";
}

// The rules that the command line names. Exclusions come first, so that no
// compaction between two calls keeps a Secret.
StatusOr<std::vector<KeepRule>> NamedRules(const Context& context,
                                           const KeepFlags& flags) {
  const std::vector<std::string>& words = context.arguments;
  if (std::ssize(words) + int{flags.all} + int{flags.kubernetes} != 1) {
    return InvalidArgumentError("name one prefix, or --all, or --kubernetes");
  }
  // It may come from an unset shell variable.
  if (!words.empty() && words[0].empty()) {
    return InvalidArgumentError("the prefix is empty; --all selects all keys");
  }
  if (!flags.kubernetes && context.command->flags.Given("etcd-prefix")) {
    return InvalidArgumentError("--etcd-prefix needs --kubernetes");
  }
  std::vector<KeepRule> rules;
  KeepRule rule = flags.rule;
  if (!words.empty()) rule.prefix = words[0];
  if (flags.kubernetes) {
    rule.prefix = undo::RootOf(flags.etcd_prefix);
    for (const char* const kind : {"events/", "leases/", "secrets/"})
      rules.push_back({.prefix = rule.prefix + kind});
    for (const char* const kind : undo::kServerLeaseKinds)
      rules.push_back({.prefix = rule.prefix + kind});
  }
  rules.push_back(rule);
  return rules;
}

StatusOr<KeptPrefixes> FetchRules(Context& context) {
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  StatusOr<KeptPrefixes> rules = db->ListKeepRules();
  RETURN_IF_ERROR(AsEtcdctl(rules.status()));
  return rules;
}

line::Outcome ConfirmEffects(Context& context, const KeepFlags& flags,
                             const std::string& effects) {
  *context.err << effects;
  if (effects.empty() || flags.yes) return {};
  return Confirm(context, "Continue?");
}

line::Outcome SetKeepRules(Context& context, const KeepFlags& flags) {
  const auto named = NamedRules(context, flags);
  if (!named.ok()) return line::Outcome::BadArguments(named.status().message());
  ASSIGN_OR_RETURN(const KeptPrefixes before, FetchRules(context));
  std::string effects;
  for (const KeepRule& rule : *named)
    effects +=
        DiscardText(rule.prefix, FollowedRule(before, rule.prefix), rule);
  line::Outcome confirmed = ConfirmEffects(context, flags, effects);
  if (confirmed.exit_code() != 0) return confirmed;
  ASSIGN_OR_RETURN(Db* const db, context.db());
  for (const KeepRule& rule : *named) {
    RETURN_IF_ERROR(AsEtcdctl(db->Keep(rule)));
    context.output->Say("Rule for " + RuleName(rule.prefix) + ": " +
                        RuleText(rule));
  }
  return {};
}

line::Outcome RemoveKeepRules(Context& context, const KeepFlags& flags) {
  const auto named = NamedRules(context, flags);
  if (!named.ok()) return line::Outcome::BadArguments(named.status().message());
  ASSIGN_OR_RETURN(const KeptPrefixes before, FetchRules(context));
  KeptPrefixes removed, rest;  // by prefix, so exclusions are removed last
  for (const KeptPrefix& kept : before) {
    const bool is_named =
        std::ranges::count(*named, kept.rule.prefix, &KeepRule::prefix) != 0;
    (is_named ? removed : rest).push_back(kept);
  }
  if (removed.empty()) {
    return NotFoundError("there is no rule for " +
                         RuleName(named->back().prefix) + "; see `" +
                         context.program + " keep list`");
  }
  std::string effects;
  for (const KeptPrefix& kept : removed) {
    const KeepRule next = FollowedRule(rest, kept.rule.prefix).rule;
    effects += DiscardText(kept.rule.prefix, kept, next);
    if (!KeepsAny(next)) continue;
    effects += RuleName(kept.rule.prefix) + " will follow the rule for " +
               RuleName(next.prefix) + ": " + RuleText(next) + ".\n";
  }
  line::Outcome confirmed = ConfirmEffects(context, flags, effects);
  if (confirmed.exit_code() != 0) return confirmed;
  ASSIGN_OR_RETURN(Db* const db, context.db());
  for (const KeptPrefix& kept : removed) {
    RETURN_IF_ERROR(AsEtcdctl(db->RemoveKeepRule(kept.rule.prefix)));
    context.output->Say("Removed the rule for " + RuleName(kept.rule.prefix));
  }
  return {};
}

void AddRuleJson(const KeptPrefix& kept, JsonWriter* json) {
  json->Begin('{');
  json->Name("prefix").Add(EncodeBase64(kept.rule.prefix));
  json->Name("text").Add(TenantName(kept.rule.prefix));
  json->Name("age_seconds");
  if (kept.rule.age == Duration::max()) {
    json->AddNull();
  } else {
    json->Add(std::chrono::ceil<std::chrono::seconds>(kept.rule.age).count());
  }
  json->Name("max_bytes").Add(BudgetOf(kept.rule));
  json->Name("bytes").Add(kept.bytes);
  json->Name("versions").Add(kept.versions);
  json->Name("oldest_revision").Add(kept.oldest_revision.value());
  json->Name("oldest_time");
  if (kept.oldest_time) {
    json->Add(text::UtcTimeText(*kept.oldest_time));
  } else {
    json->AddNull();
  }
  json->Name("cut_short").Add(kept.cut_short);
  json->Name("gap").Add(kept.lost);
  json->End('}');
}

Row RuleRow(const KeptPrefix& kept) {
  const std::string name =
      kept.rule.prefix.empty() ? "(all keys)" : TenantName(kept.rule.prefix);
  if (!KeepsAny(kept.rule)) return {name, "0", "-", "-", "-", "-", "not kept"};
  const char* const whole = kept.lost ? "gap" : "ok";
  const char* const cut = kept.lost ? "cut short, gap" : "cut short";
  return {name,
          KeepAgeText(kept.rule.age),
          HumanBytes(kept.bytes),
          HumanBytes(BudgetOf(kept.rule)),
          std::to_string(kept.versions),
          OldestText(kept),
          kept.cut_short ? cut : whole};
}

line::Outcome ShowKeepRules(Context& context) {
  if (!context.arguments.empty())
    return line::Outcome::BadArguments("keep list takes no arguments");
  ASSIGN_OR_RETURN(const bool as_json, IsJsonFormat(context));
  ASSIGN_OR_RETURN(const KeptPrefixes rules, FetchRules(context));
  if (as_json) {
    JsonWriter json(JsonWriter::Escape::kNeeded);
    json.Begin('[');
    for (const KeptPrefix& kept : rules) AddRuleJson(kept, &json);
    json.End(']');
    *context.out << json.Take() << "\n";
    return {};
  }
  std::vector<Row> rows(rules.size());
  std::ranges::transform(rules, rows.begin(), RuleRow);
  PrintColumns(
      context,
      {"PREFIX", "AGE", "BYTES", "MAX BYTES", "VERSIONS", "OLDEST", "STATE"},
      rows);
  return {};
}

void AddRuleNames(KeepFlags* values, Flags* flags) {
  flags->Add("all", &values->all, "The rule for all keys");
  flags->Add("kubernetes", &values->kubernetes,
             "The rules for Kubernetes' objects, which leave out leases, "
             "events and Secrets");
  flags->Add("etcd-prefix", &values->etcd_prefix,
             "The Kubernetes API server's --etcd-prefix");
  flags->Add("yes,y", &values->yes, "Do not ask for confirmation");
}

void AddKeepSet(Command* group) {
  const auto values = std::make_shared<KeepFlags>();
  Command* const set =
      group->Add("set [prefix]", "Sets or replaces the rule of a prefix");
  set->flags
      .AddCustom("age", "",
                 "How long a replaced or deleted version is kept: 30d, 1y, "
                 "forever, or 0",
                 line::Store(&values->rule.age, ParseKeepAge),
                 line::Kind::kText)
      ->required = true;
  set->flags.AddSize(
      "max-bytes", &values->rule.max_bytes,
      "The oldest versions go beyond this compressed size; by default 1GiB");
  AddRuleNames(values.get(), &set->flags);
  set->notes =
      "A key follows the rule with the longest prefix. Asks before it keeps "
      "less\n"
      "than before. Examples\n"
      "  keep set conf/ --age 1y --max-bytes 5GiB\n"
      "  keep set conf/tokens/ --age 0\n"
      "  keep set --kubernetes --age 30d";
  set->run = [values](Context& context) {
    return SuggestUser(SetKeepRules(context, *values));
  };
}

}  // namespace

void AddKeep(Command* root) {
  Command* const group =
      root->Add("keep <command>", "Keeps a prefix's history past compactions",
                Group::kCluster);
  group->yields_abbreviations = true;
  AddKeepSet(group);

  const auto names = std::make_shared<KeepFlags>();
  Command* const remove =
      group->Add("remove [prefix]", "Removes the rule of a prefix");
  AddRuleNames(names.get(), &remove->flags);
  remove->notes =
      "Its keys then follow the next shorter prefix. Example\n"
      "  keep remove conf/";
  remove->run = [names](Context& context) {
    return SuggestUser(RemoveKeepRules(context, *names));
  };

  Command* const list = group->Add("list", "Lists the rules and their sizes");
  list->notes =
      "A rule is \"cut short\" if its budget or a full disk has discarded "
      "versions\n"
      "before their age. It has a \"gap\" if this member has lost some. "
      "Example\n"
      "  keep list -w json";
  list->run = [](Context& context) {
    return SuggestUser(ShowKeepRules(context));
  };
}

}  // namespace strata::ctl
