#ifndef STRATA_INCLUDE_STRATA_REPLICATION_CHECK_H_
#define STRATA_INCLUDE_STRATA_REPLICATION_CHECK_H_

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "strata/replication.h"
#include "strata/status.h"
#include "strata/types.h"

// The conformance kit: checks a plug-in against <strata/replication.h>. It is
// part of the library `strata`, and needs no test framework.
// docs/replication.md lists the rules.
namespace strata {

// Returns a new instance of the plug-in. Instances with the same `log` share
// it. Each rule uses one log, "check_" and the rule's name, which must be new.
using ReplicationFactory =
    std::function<std::shared_ptr<Replication>(const std::string& log)>;

struct ReplicationCheckOptions {
  // The names of the rules to check. Empty: all.
  std::vector<std::string> rules = {};
  // The limit for anything that must happen "soon"; from 1 ms to one hour. A
  // rule that takes four times as long fails, and its instances are stopped. If
  // it still hangs, its threads are abandoned.
  Duration patience = std::chrono::seconds(30);
  // Called three times by the rule "failures" while instances append and read.
  // It should cause a failure and repair it, such as a restart of the service
  // that holds the log. In all other rules, an unexpected error fails the rule.
  std::function<void()> disrupt = nullptr;
  // For the rule "unconfirmed", which is omitted if this is null. After a call
  // with true, the service must be unable to make an entry durable, for example
  // because its replicas are stopped. A call with false repairs that.
  std::function<void(bool hold)> hold_commits = nullptr;
};

struct ReplicationReport {
  struct Rule {
    std::string name;
    Status status = {};  // OK, or what the plug-in did wrong
  };
  std::vector<Rule> rules;

  // Whether every rule passed.
  bool ok() const;
  // One line for each rule: "ok     NAME" or "FAILED NAME: why".
  std::string ToString() const;
};

// Checks the rules one after another, with several instances and threads. The
// last two run real stores in `directory`, which must not exist, and remove it
// afterwards. An exception from the plug-in fails the rule. An invalid
// argument is reported as a failed rule.
ReplicationReport CheckReplication(const ReplicationFactory& factory,
                                   const std::string& directory,
                                   const ReplicationCheckOptions& options = {});

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REPLICATION_CHECK_H_
