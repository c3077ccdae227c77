#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/loop/detached.h"
#include "library/plugin_check/rules.h"
#include "library/plugin_check/tasks.h"
#include "library/plugin_check/trial.h"
#include "strata/replication_check.h"

namespace strata {
namespace kit {
namespace {

struct NamedRule {
  std::string_view name;
  Status (*check)(Trial&) = nullptr;
};

constexpr NamedRule kRules[] = {
    {"empty", CheckEmpty},
    {"order", CheckOrder},
    {"bytes", CheckBytes},
    {"read_limit", CheckReadLimit},
    {"read_wait", CheckReadWait},
    {"barrier", CheckBarrier},
    {"concurrency", CheckConcurrency},
    {"failures", CheckFailures},
    {"unconfirmed", CheckUnconfirmed},
    {"leader", CheckLeader},
    {"snapshot", CheckSnapshot},
    {"atomic_snapshot", CheckAtomicSnapshot},
    {"trim", CheckTrim},
    {"durability", CheckDurability},
    {"stop", CheckStop},
    {"short_lived", CheckShortLived},
    {"stores", CheckStores},
};

Status ExpectNewLog(Trial& trial) {
  ASSIGN_OR_RETURN(const Instance log, trial.Connect());
  const StatusOr<uint64_t> last = log->LastIndex();
  RETURN_IF_ERROR(last.status().WithContext("LastIndex"));
  if (*last == 0) return Status::Ok();
  return Violation(Format(
      "LastIndex of the new log {} is {}; remove the logs of an earlier run",
      trial.log(), *last));
}

// The threads share `trial`, because they may outlive this call.
Status RunWithTimeLimit(const NamedRule& rule,
                        const std::shared_ptr<Trial>& trial) {
  const auto result = std::make_shared<std::promise<Status>>();
  std::future<Status> outcome = result->get_future();
  RunDetached([rule, owned = trial, result]() mutable {
    Status status = RunCatching([&] {
      RETURN_IF_ERROR(ExpectNewLog(*owned));
      return rule.check(*owned);
    });
    owned = nullptr;  // so that the caller's thread destroys the factory
    result->set_value(std::move(status));
  });
  const Duration patience = trial->options().patience;
  if (outcome.wait_for(4 * patience) == std::future_status::ready) {
    return outcome.get();
  }
  RunDetached([trial] {
    RunCatching([&] {
      trial->StopAll();
      return Status::Ok();
    }).IgnoreError();
  });
  outcome.wait_for(patience);
  return Violation(
      "the rule did not finish in time; a call hangs, or the plug-in needs a "
      "larger ReplicationCheckOptions::patience");
}

Status CheckArguments(const ReplicationFactory& factory,
                      const ReplicationCheckOptions& options) {
  if (factory == nullptr) return InvalidArgumentError("the factory is null");
  if (options.patience < std::chrono::milliseconds(1) ||
      options.patience > std::chrono::hours(1)) {
    return InvalidArgumentError("patience must be from 1 ms to one hour");
  }
  for (const std::string& name : options.rules) {
    if (std::none_of(
            std::begin(kRules), std::end(kRules),
            [&](const NamedRule& rule) { return rule.name == name; })) {
      return InvalidArgumentError(Format("there is no rule \"{}\"", name));
    }
  }
  return Status::Ok();
}

}  // namespace
}  // namespace kit

bool ReplicationReport::ok() const {
  return std::all_of(rules.begin(), rules.end(),
                     [](const Rule& rule) { return rule.status.ok(); });
}

std::string ReplicationReport::ToString() const {
  std::string text;
  for (const Rule& rule : rules) {
    text += rule.status.ok()
                ? Format("ok     {}\n", rule.name)
                : Format("FAILED {}: {}\n", rule.name, rule.status.message());
  }
  return text;
}

ReplicationReport CheckReplication(const ReplicationFactory& factory,
                                   const std::string& directory,
                                   const ReplicationCheckOptions& options) {
  ReplicationReport report;
  if (const Status valid = kit::CheckArguments(factory, options); !valid.ok()) {
    report.rules.push_back({"arguments", valid});
    return report;
  }
  const auto& chosen = options.rules;
  for (const kit::NamedRule& rule : kit::kRules) {
    const std::string name(rule.name);
    const bool applies =
        rule.check != kit::CheckUnconfirmed || options.hold_commits != nullptr;
    if (chosen.empty() ? !applies : std::ranges::count(chosen, name) == 0) {
      continue;
    }
    const auto trial = std::make_shared<kit::Trial>(factory, "check_" + name,
                                                    directory, options);
    report.rules.push_back({name, kit::RunWithTimeLimit(rule, trial)});
  }
  return report;
}

}  // namespace strata
