#include "cmd/history/rules.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/cli/confirm.h"
#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/json/writer.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cmd/history/preset.h"
#include "cmd/history/suggest.h"
#include "engine/history/keep_requests.h"
#include "extras/readable/object_key.h"

namespace strata::history {
namespace {

using text::HumanBytes;

// About a second's worth.
constexpr uint64_t kPreviewChangesMax = 200'000;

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

std::string RuleName(const std::string& prefix) {
  return prefix.empty() ? "all keys" : QuotedShort(prefix, SIZE_MAX);
}

std::string RuleText(const KeepRule& rule) {
  if (!KeepsAny(rule)) return "keep nothing past a compaction";
  return Format("keep {}{}", KeepAgeText(rule.age),
                HasBudget(rule)
                    ? Format(", at most {}", HumanBytes(BudgetOf(rule)))
                    : ", without a budget");
}

std::string OldestText(const KeptPrefix& kept) {
  const std::string revision = Format("revision {}", kept.oldest_revision);
  return kept.oldest_time
             ? Format("{} ({})", text::LocalTimeText(*kept.oldest_time),
                      revision)
             : revision;
}

// Counts the versions that are too old for `next`, of the keys in `prefix` that
// follow `old`. Those that are not compacted yet go with their compaction.
StatusOr<std::string> CountTooOld(Db* db, const KeptPrefixes& rules,
                                  const std::string& prefix,
                                  const KeepRule& next) {
  const KeptPrefix* const old = &FollowedRule(rules, prefix);
  const Duration cutoff = Duration(text::SystemNanos()) - next.age;
  uint64_t seen = 0, versions = 0;
  ChangeIterator changes =
      db->Changes({.prefix = prefix, .keys_only = true, .skip_gaps = true});
  for (const WatchedChange& change : changes) {
    if (KeepsAny(next) && change.time &&
        change.time->time_since_epoch() > cutoff)
      break;
    if (++seen > kPreviewChangesMax)
      return Format("at least {}", text::Counted(versions, "version"));
    if ((change.is_delete || change.kv->version > 1) &&
        &FollowedRule(rules, change.kv->key) == old)
      ++versions;
  }
  RETURN_IF_ERROR(changes.status());
  // If part of the rule's history is lost, Changes has skipped that part, which
  // may still hold versions. The count is then only a lower bound.
  return (old->lost ? "at least " : "") + text::Counted(versions, "version");
}

// What the keys of `prefix` lose if they follow `next`, which has `other_bytes`
// of other keys; empty if nothing.
StatusOr<std::string> DiscardText(Db* db, const KeptPrefixes& rules,
                                  const std::string& prefix,
                                  const KeepRule& next, uint64_t other_bytes) {
  const KeptPrefix& old = FollowedRule(rules, prefix);
  const uint64_t bytes = old.bytes + other_bytes;
  const uint64_t excess = bytes - std::min(bytes, BudgetOf(next));
  const bool shorter = next.age < old.rule.age;
  const bool smaller =
      KeepsAny(next) && HasBudget(next) &&
      (BudgetOf(next) < BudgetOf(old.rule) || (other_bytes > 0 && excess > 0));
  if (!KeepsAny(old.rule) || !(shorter || smaller)) return std::string();
  std::string what;
  if (shorter) {
    ASSIGN_OR_RETURN(const std::string count,
                     CountTooOld(db, rules, prefix, next));
    what =
        KeepsAny(next)
            ? Format(
                  "the versions that were replaced or deleted more than {} ago",
                  KeepAgeText(next.age))
            : "all kept versions";
    what += Format(" (now {}{}", count, smaller ? "), and " : ")");
  }
  if (smaller) {
    // A rule over its budget goes down to nine tenths of it.
    what +=
        Format("the oldest versions beyond {}{}", HumanBytes(BudgetOf(next)),
               excess == 0 ? " (now none)"
                           : Format(" (now up to about {})",
                                    HumanBytes(excess + BudgetOf(next) / 10)));
  }
  return Format(
      "For {}, this discards {}.\n"
      "Versions that no compaction has reached yet go with their compaction.\n"
      "The rule for {} now has {} in {}, and is complete from {}.\n",
      RuleName(prefix), what, RuleName(old.rule.prefix),
      text::Counted(old.versions, "version"), HumanBytes(old.bytes),
      OldestText(old));
}

// The rule that the command line names; of the preset, that of its root.
StatusOr<KeepRule> NamedRule(const std::vector<std::string>& words,
                             const KeepFlags& flags) {
  RETURN_IF_ERROR(engine::RefuseBudgetWithoutAge(flags.rule));
  if (!words.empty()) {
    return InvalidArgumentError(
        Format("unexpected argument {}; name a prefix with --prefix",
               Quoted(words[0])));
  }
  const std::vector<std::string>& prefixes = flags.prefixes;
  if (std::ssize(prefixes) + int{flags.all} + int{flags.kubernetes} != 1) {
    return InvalidArgumentError(
        "name one prefix with --prefix, or pass --all or --kubernetes");
  }
  if (flags.kubernetes && flags.rule.max_bytes == kKeepBytesUnlimited) {
    return InvalidArgumentError(
        "the rules of --kubernetes divide one budget among them; give "
        "--max-bytes a size, such as 500GB");
  }
  // It may come from an unset shell variable.
  if (!prefixes.empty() && prefixes[0].empty()) {
    return InvalidArgumentError("the prefix is empty; --all selects all keys");
  }
  if (!flags.kubernetes && flags.parsed->Given("etcd-prefix")) {
    return InvalidArgumentError("--etcd-prefix needs --kubernetes");
  }
  if (!flags.kubernetes && flags.with_secrets)
    return InvalidArgumentError("--with-secrets needs --kubernetes");
  KeepRule rule = flags.rule;
  if (!prefixes.empty()) rule.prefix = prefixes[0];
  if (flags.kubernetes) rule.prefix = readable::RootOf(flags.etcd_prefix);
  return rule;
}

line::Outcome ConfirmEffects(const Session& session, const KeepFlags& flags,
                             const std::string& effects) {
  *session.err << effects;
  if (effects.empty() || flags.yes) return {};
  return line::Confirm(session.in, session.err, "Continue?");
}

Status SetRule(const Session& session, const KeepRule& rule) {
  RETURN_IF_ERROR(session.db->Keep(rule));
  session.say(Format("Rule for {}: {}", RuleName(rule.prefix), RuleText(rule)));
  return Status::Ok();
}

// The prefix of a rule that has just been set may be mistyped.
void NoteIfRuleHasNoKey(const Session& session, const KeepRule& rule) {
  session.out->flush();
  const KeyBounds keys = KeyBounds::OfPrefix(rule.prefix);
  if (!HasNoKey(*session.db, keys)) return;
  const std::string suggestion = SuggestForNewKeys(session.db, keys);
  // In a store without keys, no prefix can match yet.
  if (suggestion.empty() && HasNoKey(*session.db, KeyBounds())) return;
  *session.err << "Note: " << NoKeyText(keys) << " at present." << suggestion
               << "\n";
}

Status NoRuleError(const Session& session, const KeptPrefixes& rules,
                   const std::string& prefix) {
  std::vector<std::string> prefixes;
  prefixes.reserve(rules.size());
  for (const KeptPrefix& kept : rules) prefixes.push_back(kept.rule.prefix);
  return NotFoundError(Format("there is no rule for {}; see `{} keep list`.{}",
                              RuleName(prefix), session.program,
                              SuggestPrefix(prefix, prefixes)));
}

line::Outcome SetPreset(const Session& session, const KeepFlags& flags,
                        const KeptPrefixes& before) {
  Preset preset(flags, before);
  std::string effects = preset.LoweringText();
  const std::vector<KeepRule> rules = preset.Rules();
  for (const KeepRule& rule : rules) {
    // The root's text stands for the kinds that have nothing of their own.
    const KeptPrefix& old = FollowedRule(before, rule.prefix);
    if (KeepsAny(rule) && rule != rules.back() &&
        (old.rule.prefix != rule.prefix || old.versions == 0))
      continue;
    ASSIGN_OR_RETURN(
        const std::string lost,
        DiscardText(session.db, before, rule.prefix,
                    {.age = rule.age, .max_bytes = UINT64_MAX}, 0));
    effects += lost;
  }
  line::Outcome confirmed = ConfirmEffects(session, flags, effects);
  if (confirmed.exit_code() != 0) return confirmed;
  RETURN_IF_ERROR(preset.FitToUsage(session.db, session.err));
  for (const std::string& line : preset.Summary()) session.say(line);
  for (const KeepRule& rule : preset.Rules())
    RETURN_IF_ERROR(SetRule(session, rule));
  return {};
}

}  // namespace

const KeptPrefix& FollowedRule(const KeptPrefixes& rules,
                               std::string_view key) {
  static const KeptPrefix none;
  const auto longest =
      std::find_if(rules.rbegin(), rules.rend(), [&](const KeptPrefix& kept) {
        return key.starts_with(kept.rule.prefix);
      });
  return longest == rules.rend() ? none : *longest;
}

uint64_t BudgetOf(const KeepRule& rule) {
  return rule.max_bytes != 0 ? rule.max_bytes : kKeepBytesDefault;
}

line::Outcome SetKeepRules(const Session& session, const KeepFlags& flags) {
  const auto named = NamedRule(session.words, flags);
  if (!named.ok()) return line::Outcome::BadArguments(named.status().message());
  ASSIGN_OR_RETURN(const KeptPrefixes before, session.db->ListKeepRules());
  if (flags.kubernetes) return SetPreset(session, flags, before);
  const KeepRule rule = engine::WithBudget(*named, before);
  ASSIGN_OR_RETURN(const std::string effects,
                   DiscardText(session.db, before, rule.prefix, rule, 0));
  line::Outcome confirmed = ConfirmEffects(session, flags, effects);
  if (confirmed.exit_code() != 0) return confirmed;
  RETURN_IF_ERROR(SetRule(session, rule));
  NoteIfRuleHasNoKey(session, rule);
  return {};
}

line::Outcome RemoveKeepRules(const Session& session, const KeepFlags& flags) {
  const auto named = NamedRule(session.words, flags);
  if (!named.ok()) return line::Outcome::BadArguments(named.status().message());
  ASSIGN_OR_RETURN(const KeptPrefixes before, session.db->ListKeepRules());
  const std::vector<KeepRule> all =
      flags.kubernetes ? Preset::Installed(named->prefix, before)
                       : std::vector{*named};
  KeptPrefixes removed, rest;  // by prefix, so exclusions are removed last
  for (const KeptPrefix& kept : before) {
    const bool is_named =
        std::ranges::count(all, kept.rule.prefix, &KeepRule::prefix) != 0;
    (is_named ? removed : rest).push_back(kept);
  }
  if (removed.empty()) return NoRuleError(session, before, named->prefix);
  std::string effects;
  for (const KeptPrefix& kept : removed) {
    const KeptPrefix& parent = FollowedRule(rest, kept.rule.prefix);
    const KeepRule& next = parent.rule;
    ASSIGN_OR_RETURN(
        const std::string lost,
        DiscardText(session.db, before, kept.rule.prefix, next, parent.bytes));
    effects += lost;
    if (!KeepsAny(next)) continue;
    effects += Format("{} will follow the rule for {}: {}.\n",
                      RuleName(kept.rule.prefix), RuleName(next.prefix),
                      RuleText(next));
  }
  line::Outcome confirmed = ConfirmEffects(session, flags, effects);
  if (confirmed.exit_code() != 0) return confirmed;
  for (const KeptPrefix& kept : removed) {
    RETURN_IF_ERROR(session.db->RemoveKeepRule(kept.rule.prefix));
    session.say(Format("Removed the rule for {}", RuleName(kept.rule.prefix)));
  }
  return {};
}

std::string RulesJson(const KeptPrefixes& rules) {
  JsonWriter json(JsonWriter::Escape::kNeeded);
  json.Begin('[');
  for (const KeptPrefix& kept : rules) {
    json.Begin('{');
    json.Name("prefix").Add(EncodeBase64(kept.rule.prefix));
    json.Name("text").Add(Printable(kept.rule.prefix, SIZE_MAX));
    json.Name("age_seconds");
    if (kept.rule.age == Duration::max()) {
      json.AddNull();
    } else {
      json.Add(std::chrono::ceil<std::chrono::seconds>(kept.rule.age).count());
    }
    json.Name("max_bytes").Add(BudgetOf(kept.rule));
    json.Name("bytes").Add(kept.bytes);
    json.Name("versions").Add(kept.versions);
    json.Name("oldest_revision").Add(kept.oldest_revision.value());
    json.Name("oldest_time");
    kept.oldest_time ? json.Add(text::UtcTimeText(*kept.oldest_time))
                     : json.AddNull();
    json.Name("cut_short").Add(kept.cut_short);
    json.Name("gap").Add(kept.lost);
    json.End('}');
  }
  json.End(']');
  return json.Take();
}

std::vector<std::string> RuleColumns() {
  return {"PREFIX", "AGE", "BYTES", "MAX BYTES", "VERSIONS", "OLDEST", "STATE"};
}

std::vector<std::string> RuleRow(const KeptPrefix& kept) {
  const std::string name = kept.rule.prefix.empty()
                               ? "(all keys)"
                               : Printable(kept.rule.prefix, SIZE_MAX);
  if (!KeepsAny(kept.rule)) return {name, "0", "-", "-", "-", "-", "not kept"};
  const char* const whole = kept.lost ? "gap" : "ok";
  const char* const cut = kept.lost ? "cut short, gap" : "cut short";
  return {name,
          KeepAgeText(kept.rule.age),
          HumanBytes(kept.bytes),
          HasBudget(kept.rule) ? HumanBytes(BudgetOf(kept.rule)) : "unlimited",
          std::to_string(kept.versions),
          OldestText(kept),
          kept.cut_short ? cut : whole};
}

void AddRuleNames(KeepFlags* values, line::Flags* flags) {
  values->parsed = flags;
  const auto append = [values](const std::string& prefix) {
    values->prefixes.push_back(prefix);
    return Status::Ok();
  };
  flags->AddCustom("prefix", "", "The rule for the keys with this prefix",
                   append, line::Kind::kText);
  flags->Add("all", &values->all, "The rule for all keys");
  flags->Add("kubernetes", &values->kubernetes,
             "The rules for Kubernetes' objects, which leave out leases, "
             "events and Secrets");
  flags->Add("etcd-prefix", &values->etcd_prefix,
             "The Kubernetes API server's --etcd-prefix");
  flags->Add("yes,y", &values->yes, "Do not ask for confirmation");
}

void AddRuleFlags(KeepFlags* values, line::Flags* flags) {
  flags
      ->AddCustom("age", "",
                  "How long a replaced or deleted version is kept: 30d, 1y, "
                  "forever, or 0",
                  line::Store(&values->rule.age, ParseKeepAge),
                  line::Kind::kText)
      ->required = true;
  line::Flag* const budget = flags->AddSize(
      "max-bytes", &values->rule.max_bytes,
      "The budget: the oldest versions are discarded beyond this compressed "
      "size; unlimited is no budget. By default a rule keeps its budget. A new "
      "one has 1GiB, none with --age forever, and 4GiB for all rules of "
      "--kubernetes");
  budget->set = [set = budget->set](const std::string& word) {
    Status status =
        set(word == "unlimited" ? std::to_string(kKeepBytesUnlimited) : word);
    if (status.ok()) return status;
    return status.WithMessage(
        Format("{}; for no budget, pass unlimited", status.message()));
  };
  AddRuleNames(values, flags);
  flags->Add("with-secrets", &values->with_secrets,
             "With --kubernetes, keep Secrets too, and so Helm's releases");
}

}  // namespace strata::history
