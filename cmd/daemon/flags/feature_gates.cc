#include "cmd/daemon/flags/feature_gates.h"

#include <algorithm>
#include <string_view>

#include "base/format.h"
#include "base/strings.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

struct Gate {
  std::string_view name;
  bool alpha;  // else beta
  // Returns the option that the gate sets; null if the gate has no effect.
  bool* (*target)(StratadOptions* options);
};

constexpr Gate kGates[] = {
    {"InitialCorruptCheck", true,
     [](StratadOptions* o) { return &o->initial_corrupt_check; }},
    {"CompactHashCheck", true,
     [](StratadOptions* o) { return &o->node.corruption_check.compactions; }},
    {"LeaseCheckpoint", true,
     [](StratadOptions* o) { return &o->node.lease_checkpoints; }},
    {"LeaseCheckpointPersist", true,
     [](StratadOptions* o) { return &o->node.persist_lease_checkpoints; }},
    // Shrinking the file never interrupts service.
    {"StopGRPCServiceOnDefrag", true, nullptr},
    {"TxnModeWriteWithSharedBuffer", false, nullptr},
    {"SetMemberLocalAddr", true, nullptr},
    {"FastLeaseKeepAlive", false, nullptr},
    {"PriorityRequest", true, nullptr},
};

void Switch(const Gate& gate, bool on, StratadOptions* options) {
  if (gate.target != nullptr) *gate.target(options) = on;
}

Status TakeGate(const std::string& name, bool on, StratadOptions* options) {
  if (name == "AllAlpha" || name == "AllBeta") {
    for (const Gate& gate : kGates) {
      if (gate.alpha == (name == "AllAlpha")) Switch(gate, on, options);
    }
    return Status::Ok();
  }
  const Gate* const gate = std::ranges::find(kGates, name, &Gate::name);
  if (gate == std::end(kGates)) {
    return InvalidArgumentError(Format("unrecognized feature gate: {}", name));
  }
  Switch(*gate, on, options);
  return Status::Ok();
}

}  // namespace

Status TakeFeatureGates(const std::string& gates, StratadOptions* options) {
  for (const std::string& part : Split(gates, ',')) {
    if (part.empty()) continue;
    const size_t equals = part.find('=');
    const std::string name = Trimmed(part.substr(0, equals));
    if (equals == std::string::npos) {
      return InvalidArgumentError(Format("missing bool value for {}", name));
    }
    const std::string value = Trimmed(part.substr(equals + 1));
    const StatusOr<bool> on = line::ParseBool(value);
    if (!on.ok()) {
      return InvalidArgumentError(
          Format("invalid value of {}={}", name, value));
    }
    RETURN_IF_ERROR(TakeGate(name, *on, options));
  }
  return Status::Ok();
}

std::vector<rpc::FeatureGate> FeatureGatesOf(StratadOptions options) {
  std::vector<rpc::FeatureGate> gates;
  for (const Gate& gate : kGates) {
    if (gate.target == nullptr) continue;
    gates.push_back({.name = std::string(gate.name),
                     .stage = gate.alpha ? "ALPHA" : "BETA",
                     .on = *gate.target(&options)});
  }
  return gates;
}

}  // namespace strata::daemon
