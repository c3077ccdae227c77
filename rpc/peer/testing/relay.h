#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"

namespace strata::rpc::peer {

// A TCP proxy between two local ports, for tests that inject network faults.
// Thread-safe.
class Relay {
 public:
  explicit Relay(int to);
  ~Relay();

  std::string url() const {
    return "http://127.0.0.1:" + std::to_string(port_);
  }
  void Cut();
  // Cuts connections so that only the dialing side notices, now and in later
  // cuts.
  void CutNearEnds();
  // Cuts the next connection that carries `text`, and drops that data.
  void LoseOnce(const std::string& text);
  bool HasLost();
  // Nothing is forwarded while it is stalled.
  void Stall(bool stalled);
  // The bytes forwarded so far, in both directions.
  uint64_t bytes() const { return bytes_; }

 private:
  void Accept();
  void Connect(int from);
  void Copy(int from, int to);
  bool Loses(std::string_view bytes);

  const int to_;
  int listener_ = -1;
  int port_ = 0;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> far_ends_stay_ = false;
  std::atomic<uint64_t> bytes_ = 0;

  std::mutex mutex_;
  std::condition_variable flows_;
  // Guarded by mutex_.
  bool stalled_ = false;
  std::string to_lose_;
  std::vector<int> fds_;  // in pairs: the dialing side, then the other
  std::vector<std::unique_ptr<Loop>> copying_;

  std::unique_ptr<Loop> accepting_ = NewThreadedLoop("relay");
};

}  // namespace strata::rpc::peer
