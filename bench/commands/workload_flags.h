#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "bench/commands/experiment.h"
#include "bench/commands/run.h"
#include "bench/driver/target.h"
#include "bench/engines/store.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The flags that `run` and `sweep` share, and what follows from them. It must
// not move after AddTo.
class WorkloadFlags {
 public:
  // The current values of `options` are the defaults.
  void AddTo(line::Flags* flags);
  // Checks the values and the output files, and sets the defaults that depend
  // on other flags.
  Status Validate();

  // Looks up the arguments, which are workloads, groups of them and files,
  // applies the flags, and prints any warnings. `concurrency` is the default.
  StatusOr<std::vector<WorkloadSpec>> Workloads(const Context& context,
                                                uint64_t concurrency) const;

  // Marks the flags that have an effect on any of these workloads and embedded
  // engines. Fails if no engine has an option of --set.
  Status Use(const std::vector<WorkloadSpec>& workloads,
             const std::vector<std::string>& engines, FlagUse* use) const;
  // The part of Use that depends only on the engines.
  Status UseTuning(const std::vector<std::string>& engines, FlagUse* use) const;

  // For a store inside `scratch`.
  StoreOptions StoreOptionsIn(const std::string& scratch) const;
  // `name` is the trial's column in the tables. This must outlive the trial.
  Trial MakeEngineTrial(const std::string& engine, const std::string& name,
                        StoreOptions store, const WorkloadSpec& spec,
                        Monitor* monitor) const;
  Trial MakeTrial(const TargetSpec& target, const WorkloadSpec& spec,
                  Monitor* monitor) const;

  // The free space that an embedded engine needs to start these workloads.
  uint64_t SpaceNeeded(const std::vector<WorkloadSpec>& workloads) const;

  // For Report::settings.
  Setting DescribeRounds() const;
  std::vector<Setting> DescribeStorage() const;

  RunOptions options;

 private:
  void AddLargeDataGroup(line::Flags* flags);
  // Under a memory limit, the load would be slow and leave its pages charged.
  bool UsesDataSet(const WorkloadSpec& spec) const {
    return spec.preload && (reuse_ || options.memory_limit_bytes != 0);
  }
  StatusOr<std::vector<Measurement>> RunEngineRound(
      const std::string& engine, const std::string& name, StoreOptions store,
      const WorkloadSpec& spec, int round, Monitor* monitor) const;
  void AddWorkloadGroup(line::Flags* flags);
  Status Override(WorkloadSpec* spec) const;

  const line::Flags* flags_ = nullptr;
  bool sync_ = false;
  bool reuse_ = false;
  bool cold_cache_ = false;
  std::vector<Setting> tuning_;
  std::vector<Setting> fields_;  // of a workload
};

// Adds --data and the flags for its fields. `workloads` are those that use it.
void AddDataFlags(line::Flags* flags, const std::string& workloads,
                  std::string* path, RecordFields* fields);

// "NAME=VALUE"
StatusOr<Setting> SplitSetting(const std::string& text);

}  // namespace strata::bench
