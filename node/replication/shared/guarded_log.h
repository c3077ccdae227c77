#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "strata/replication.h"

namespace strata::node {

// Calls a plug-in. Exceptions become errors, and every error names the method.
// An error is Unavailable unless its code has a meaning in the contract, or
// says that trying again will not help. Threads as for Replication, but several
// may call Read.
class GuardedLog final : public Replication {
 public:
  // `plugin` outlives this object.
  explicit GuardedLog(Replication* plugin) : plugin_(plugin) {}

  Status Append(std::span<const std::string_view> entries) override;
  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override;
  StatusOr<uint64_t> LastIndex() override;
  StatusOr<bool> IsLeader() override;
  Status StoreSnapshot(
      uint64_t index, const std::function<Status(const Sink&)>& write) override;
  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override;
  Status Trim(uint64_t index) override;
  void Stop() override;
  StatusOr<Timestamp> ReadClock() override;

  // Stops the plug-in if a call has made no progress since the last call of
  // this method. For a caller that makes one call at a time. Errors then
  // name `setting`, a literal.
  void StopIfStalled(const char* setting);
  uint64_t fetched_bytes() const { return fetched_bytes_; }
  uint64_t stored_bytes() const { return stored_bytes_; }

 private:
  // `expected` is an error code that the method's contract defines.
  template <typename Call>
  auto Guard(std::string_view method, Code expected, const Call& call)
      -> decltype(call());

  Replication* const plugin_;
  Mutex read_mutex_;            // held during the plug-in's Read
  std::atomic<int> calls_ = 0;  // in progress
  std::atomic<bool> progressed_ = false;
  std::atomic<const char*> exceeded_ = nullptr;  // the setting, once stalled
  std::atomic<uint64_t> fetched_bytes_ = 0;
  std::atomic<uint64_t> stored_bytes_ = 0;
};

}  // namespace strata::node
