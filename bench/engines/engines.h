#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/driver/target.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// A run stops before the file system has less free space than this.
inline constexpr uint64_t kReservedBytes = 256 << 20;

// Syncs the files of a closed store; `evict` also drops them from the page
// cache. Linux counts a write when a clean page becomes dirty, so a measurement
// must start with clean pages.
Status SyncFiles(const std::string& directory, bool evict);

inline constexpr Duration kLongestSettling = std::chrono::minutes(2);
// Waits until this process has stopped writing in the background to the store
// in `directory`. Returns how long it wrote, or kLongestSettling if it does not
// stop.
StatusOr<Duration> AwaitQuiet(const std::string& directory,
                              const Monitor& monitor);

// The options of all engines.
std::vector<std::string> AllOptionNames();
// Returns InvalidArgument if no engine has the option, or its value is invalid.
Status CheckOption(const Setting& option);

// The values of --engine.
std::vector<std::string> StoreNames();

// REQUIRES, for the rest: `engine` is one of StoreNames()

// The names of its options, for --set.
std::vector<std::string> OptionNames(const std::string& engine);
// `options` without the tuning that is for other engines, and with the tuning
// that this engine's name stands for.
StoreOptions OwnOptions(const std::string& engine, StoreOptions options);
// Creates the directory and the store if they are missing.
StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& engine,
                                           const StoreOptions& options);
// Its version and options, for a report.
std::string DescribeStore(const std::string& engine,
                          const StoreOptions& options);
// The engine as a target. Its usage is that of the process, so it runs in a
// child. Closing it removes options.directory, unless options.keep is set.
TargetSpec EmbeddedTarget(const std::string& engine,
                          const StoreOptions& options, const Monitor* monitor);

}  // namespace strata::bench
