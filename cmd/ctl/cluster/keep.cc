// `keep` and `purge` on a cluster.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/format.h"
#include "cmd/ctl/cluster/tenant_output.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/output/text.h"
#include "cmd/history/purge.h"
#include "cmd/history/rules.h"
#include "node/limits/tenants/usage.h"

namespace strata::ctl {
namespace {

using history::KeepFlags;

template <typename Values>
line::Outcome RunInSession(Context& context,
                           line::Outcome (*run)(const history::Session&,
                                                const Values&),
                           const Values& values) {
  ASSIGN_OR_RETURN(Db* const db, context.db());
  line::Outcome outcome =
      run({.db = db,
           .words = context.arguments,
           .program = context.program,
           .in = context.in,
           .out = context.out,
           .err = context.err,
           .say = [&](const std::string& line) { context.output->Say(line); }},
          values);
  if (outcome.status().ok()) return outcome;
  return SuggestUser({AsEtcdctl(outcome.status()),
                      static_cast<line::Exit>(outcome.exit_code())});
}

void NoteQuotaOfOlderServers(Context& context) {
  const auto bytes =
      CallTenants(context, node::kGetUsageMethod,
                  std::string(node::UsageReport::kQuickRequest), {});
  const auto report = node::UsageReport::Decode(bytes.ok() ? *bytes : "");
  if (!report.ok() || report->quota_bytes == 0 || report->kept_bytes == 0)
    return;
  const uint64_t all = report->quota_used_bytes + report->kept_bytes;
  if (all < report->quota_bytes / 5 * 4) return;
  *context.err
      << "Note: etcd counts kept history, and would use " << HumanBytes(all)
      << " of this quota of " << HumanBytes(report->quota_bytes)
      << "; before going back to etcd, raise it, or remove the rules, compact "
         "and erase\n";
}

line::Outcome ShowKeepRules(Context& context) {
  if (!context.arguments.empty())
    return line::Outcome::BadArguments("keep list takes no arguments");
  ASSIGN_OR_RETURN(const bool as_json, IsJsonFormat(context));
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  const StatusOr<history::KeptPrefixes> rules = db->ListKeepRules();
  RETURN_IF_ERROR(AsEtcdctl(rules.status()));
  if (as_json) {
    *context.out << history::RulesJson(*rules) << "\n";
    return {};
  }
  std::vector<Row> rows(rules->size());
  std::ranges::transform(*rules, rows.begin(), history::RuleRow);
  PrintColumns(context, history::RuleColumns(), rows);
  context.out->flush();
  if (rules->empty()) *context.err << history::kNoRulesNote;
  NoteQuotaOfOlderServers(context);
  return {};
}

void AddKeepSet(Command* group) {
  const auto values = std::make_shared<KeepFlags>();
  Command* const set = group->Add("set [--prefix <prefix>]",
                                  "Sets or replaces the rule of a prefix");
  AddRuleFlags(values.get(), &set->flags);
  set->notes =
      "A key follows the rule with the longest prefix. Asks before it keeps "
      "less\n"
      "than before. Examples\n"
      "  keep set --prefix conf/ --age 1y --max-bytes 5GiB\n"
      "  keep set --prefix conf/tokens/ --age 0\n"
      "  keep set --all --age forever --max-bytes unlimited\n"
      "  keep set --kubernetes --age 30d --with-secrets";
  set->run = [values](Context& context) {
    return RunInSession(context, history::SetKeepRules, *values);
  };
}

}  // namespace

void AddPurge(Command* root) {
  const auto flags = std::make_shared<history::PurgeFlags>();
  Command* const purge = root->Add(
      "purge <key>...", "Removes a key's past from the history and all files",
      Group::kHistory);
  purge->yields_abbreviations = true;
  AddPurgeFlags(flags.get(), &purge->flags);
  purge->notes = Format(
      "{} Examples\n"
      "  purge conf/password\n"
      "  purge -n shop configmap app\n"
      "  purge --prefix users/17/ --prefix users/42/ --yes",
      history::kPurgeNotes);
  purge->run = [flags](Context& context) {
    flags->json = context.output->options().format == OutputFormat::kJson;
    return RunInSession(context, history::RunPurge, *flags);
  };
}

void AddKeep(Command* root) {
  Command* const group =
      root->Add("keep <command>", "Keeps a prefix's history past compactions",
                Group::kHistory);
  group->yields_abbreviations = true;
  AddKeepSet(group);

  const auto names = std::make_shared<KeepFlags>();
  Command* const remove =
      group->Add("remove [--prefix <prefix>]", "Removes the rule of a prefix");
  AddRuleNames(names.get(), &remove->flags);
  remove->notes =
      "Its keys then follow the next shorter prefix. Example\n"
      "  keep remove --prefix conf/";
  remove->run = [names](Context& context) {
    return RunInSession(context, history::RemoveKeepRules, *names);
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
