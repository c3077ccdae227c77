#include "node/limits/tenants/limit.h"

#include <memory>
#include <string>
#include <vector>

#include "base/format.h"
#include "cmd/ctl/cluster/endpoints.h"
#include "cmd/ctl/cluster/limit_names.h"
#include "cmd/ctl/cluster/tenant_output.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/history/suggest.h"
#include "node/limits/tenants/usage.h"

namespace strata::ctl {
namespace {

struct LimitFlags {
  std::string prefix;
  std::string caller;
  node::PrefixLimit of_prefix;
  node::CallerLimits of_caller;
  bool report_only = false;
};

StatusOr<node::Limits> FetchLimits(Context& context,
                                   const std::string& endpoint = "") {
  ASSIGN_OR_RETURN(
      const std::string bytes,
      CallTenants(context, node::kGetLimitsMethod, "", {.endpoint = endpoint}));
  return node::Limits::Decode(bytes);
}

Status ChangeLimits(Context& context, const node::LimitChange& change) {
  return CallTenants(context, node::kSetLimitsMethod, change.Encode(), {})
      .status();
}

// The one limit that the flags describe.
StatusOr<node::Limits> NamedLimit(const Context& context, LimitFlags flags) {
  if (!context.arguments.empty() ||
      flags.prefix.empty() == flags.caller.empty()) {
    return InvalidArgumentError(
        "name either --prefix PREFIX or --caller CALLER, and no arguments");
  }
  if (flags.prefix.empty() && flags.of_prefix != node::PrefixLimit()) {
    return InvalidArgumentError("--bytes and --keys limit a --prefix");
  }
  if (flags.caller.empty() && flags.of_caller != node::CallerLimits()) {
    return InvalidArgumentError(
        "--requests-per-second, --written-bytes-per-second, "
        "--read-bytes-per-second, --watchers and --leases limit a --caller");
  }
  flags.of_prefix.report_only = flags.of_caller.report_only = flags.report_only;
  node::Limits limits;
  if (!flags.prefix.empty()) limits.prefixes[flags.prefix] = flags.of_prefix;
  if (!flags.caller.empty()) limits.callers[flags.caller] = flags.of_caller;
  return limits;
}

// Returns a warning if `prefix` looks mistyped, or "". A tenant's limit is
// usually set before its first key exists, so having no keys is not enough for
// a warning.
std::string DoubtAboutKeys(Context& context, const std::string& prefix) {
  std::string doubt = DoubtAboutPrefix(prefix);
  if (!doubt.empty()) return doubt;
  const StatusOr<Db*> db = context.db();
  const KeyBounds keys = KeyBounds::OfPrefix(prefix);
  if (!db.ok() || !history::HasNoKey(**db, keys)) return "";
  const std::string suggestion = history::SuggestForNewKeys(*db, keys);
  if (suggestion.empty()) return "";
  return Format("{} at present.{}", history::NoKeyText(keys), suggestion);
}

line::Outcome SetLimit(Context& context, const LimitFlags& flags) {
  const StatusOr<node::Limits> limit = NamedLimit(context, flags);
  const Status valid =
      limit.ok() ? node::LimitChange{.set = *limit}.Check() : limit.status();
  if (!valid.ok()) return line::Outcome::BadArguments(valid.message());
  RETURN_IF_ERROR(ChangeLimits(context, {.set = *limit}));
  context.output->Say(
      Format("Limit of {}: {}", TenantName(flags.prefix + flags.caller),
             flags.caller.empty() ? LimitText(limit->prefixes.begin()->second)
                                  : LimitText(limit->callers.begin()->second)));
  const std::string doubt = flags.caller.empty()
                                ? DoubtAboutKeys(context, flags.prefix)
                                : DoubtAboutCaller(context, flags.caller);
  if (!doubt.empty()) {
    context.out->flush();
    *context.err << "Warning: " << doubt << "\n";
  }
  return {};
}

line::Outcome RemoveLimit(Context& context, const LimitFlags& flags) {
  const StatusOr<node::Limits> limit = NamedLimit(context, flags);
  if (!limit.ok()) return line::Outcome::BadArguments(limit.status().message());
  const std::string name = TenantName(flags.prefix + flags.caller);
  ASSIGN_OR_RETURN(const node::Limits before, FetchLimits(context));
  // Even if this member lacks it: another may have it.
  RETURN_IF_ERROR(ChangeLimits(context, {.remove = *limit}));
  if (!before.prefixes.contains(flags.prefix) &&
      !before.callers.contains(flags.caller)) {
    return NotFoundError(
        Format("{} has no limit; see `{} limit list`", name, context.program));
  }
  context.output->Say(Format("Removed the limit of {}", name));
  return {};
}

void PrintLimits(const Context& context, const node::Limits& limits,
                 bool as_json) {
  std::vector<Row> rows;
  JsonWriter json(JsonWriter::Escape::kNeeded);
  const auto add = [&](const char* kind, const char* list,
                       const auto& by_name) {
    json.Name(list).Begin('{');
    for (const auto& [name, limit] : by_name) {
      rows.push_back({kind, TenantName(name), LimitText(limit)});
      AddLimitJson(limit, &json.Name(TenantName(name)));
    }
    json.End('}');
  };
  json.Begin('{');
  add("prefix", "prefixes", limits.prefixes);
  add("caller", "callers", limits.callers);
  json.End('}');
  if (!as_json) return PrintColumns(context, {"KIND", "NAME", "LIMIT"}, rows);
  *context.out << json.Take() << "\n";
}

line::Outcome ListLimits(Context& context, bool all) {
  if (!context.arguments.empty())
    return line::Outcome::BadArguments("limit list takes no arguments");
  ASSIGN_OR_RETURN(const bool as_json, IsJsonFormat(context));
  ASSIGN_OR_RETURN(const node::Limits limits, FetchLimits(context));
  PrintLimits(context, limits, as_json);
  if (!all) return {};
  ASSIGN_OR_RETURN(const auto endpoints, Endpoints(context, all));
  bool agree = true;
  for (const std::string& endpoint : endpoints) {
    const StatusOr<node::Limits> other = FetchLimits(context, endpoint);
    if (other.ok() && *other == limits) continue;
    agree = false;
    *context.err << TenantName(endpoint) << ": "
                 << (other.ok()
                         ? Format("has other limits; run `{} limit sync` on a "
                                  "member that has the right ones",
                                  context.program)
                         : other.status().message())
                 << "\n";
  }
  return line::Outcome::Silently(
      static_cast<int>(agree ? line::Exit::kOk : line::Exit::kError));
}

line::Outcome SyncLimits(Context& context) {
  if (!context.arguments.empty() || context.client.endpoints.size() != 1) {
    return line::Outcome::BadArguments(
        "limit sync takes no arguments, and one member as --endpoints");
  }
  ASSIGN_OR_RETURN(const node::Limits limits, FetchLimits(context));
  if (limits == node::Limits()) {
    return FailedPreconditionError(
        "this member has no limits, so all would be lost; name a member that "
        "has them, or use `limit remove`");
  }
  RETURN_IF_ERROR(ChangeLimits(context, {.remove_all = true, .set = limits}));
  context.output->Say(Format("Copied the limits of {} to all members",
                             context.client.endpoints.front()));
  return {};
}

void AddLimitNames(LimitFlags* values, Flags* flags) {
  flags->Add("prefix", &values->prefix, "The keys that begin with this");
  flags->Add("caller", &values->caller,
             "user:NAME, cert:NAME or host:ADDRESS, as `usage` prints it; * "
             "for each caller without a limit of its own");
}

void AddLimitSet(Command* group) {
  const auto values = std::make_shared<LimitFlags>();
  Command* const set =
      group->Add("set", "Sets or replaces the limit of a prefix or a caller");
  Flags& flags = set->flags;
  AddLimitNames(values.get(), &flags);
  flags.AddSize("bytes", &values->of_prefix.bytes,
                "The most that the prefix may hold, with its history");
  flags.Add("keys", &values->of_prefix.keys, "The most keys with the prefix");
  flags.Add("requests-per-second", &values->of_caller.requests_per_second,
            "The caller's requests to each member");
  flags.AddSize("written-bytes-per-second",
                &values->of_caller.written_bytes_per_second,
                "The caller's writes through each member");
  flags.AddSize("read-bytes-per-second",
                &values->of_caller.read_bytes_per_second,
                "Each member's responses to the caller, without watch events");
  flags.Add("watchers", &values->of_caller.watchers,
            "The caller's watchers on each member");
  flags.Add(
      "leases", &values->of_caller.leases,
      "A user's leases in the cluster; another caller's from each member");
  flags.Add("report-only", &values->report_only,
            "Count and log requests over the limit, but serve them");
  set->notes =
      "What is left out, or 0, is unlimited. Requests over a rate wait.\n"
      "Examples\n"
      "  limit set --prefix /team-a/ --bytes 500MB --keys 100000\n"
      "  limit set --caller user:alice --requests-per-second 200 --report-only";
  set->run = [values](Context& context) {
    return SuggestUser(SetLimit(context, *values));
  };
}

}  // namespace

void AddLimit(Command* root) {
  Command* const group =
      root->Add("limit <command>", "Limits what a prefix or a caller may use",
                Group::kCluster);
  group->yields_abbreviations = true;
  AddLimitSet(group);

  const auto names = std::make_shared<LimitFlags>();
  Command* const remove =
      group->Add("remove", "Removes the limit of a prefix or a caller");
  AddLimitNames(names.get(), &remove->flags);
  remove->notes = "Example\n  limit remove --prefix /team-a/";
  remove->run = [names](Context& context) {
    return SuggestUser(RemoveLimit(context, *names));
  };

  const auto all = std::make_shared<bool>(false);
  Command* const list =
      group->Add("list", "Lists the limits; only root sees those of others");
  list->flags.Add("cluster", all.get(),
                  "Also check that every member enforces these limits");
  list->notes = "Example\n  limit list --cluster";
  list->run = [all](Context& context) {
    return SuggestUser(ListLimits(context, *all));
  };

  Command* const sync = group->Add(
      "sync", "Replaces all members' limits with those of one member");
  sync->notes =
      "A member misses the changes that are made while it runs etcd or an "
      "older\n"
      "Strata. Example\n"
      "  limit sync --endpoints m1:2379";
  sync->run = [](Context& context) { return SuggestUser(SyncLimits(context)); };
}

}  // namespace strata::ctl
