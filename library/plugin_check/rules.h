#pragma once

#include "base/status.h"
#include "library/plugin_check/trial.h"

// The rules, which docs/replication.md describes. Each starts with a new log.
namespace strata::kit {

// log_rules.cc
Status CheckEmpty(Trial& trial);
Status CheckOrder(Trial& trial);
Status CheckBytes(Trial& trial);
Status CheckReadLimit(Trial& trial);
Status CheckReadWait(Trial& trial);
Status CheckBarrier(Trial& trial);
Status CheckLeader(Trial& trial);
Status CheckStop(Trial& trial);

// load_rules.cc
Status CheckConcurrency(Trial& trial);
Status CheckFailures(Trial& trial);
Status CheckUnconfirmed(Trial& trial);

// snapshot_rules.cc
Status CheckSnapshot(Trial& trial);
Status CheckAtomicSnapshot(Trial& trial);
Status CheckTrim(Trial& trial);
Status CheckDurability(Trial& trial);

// store_rule.cc
Status CheckShortLived(Trial& trial);
Status CheckStores(Trial& trial);

}  // namespace strata::kit
