#ifndef STRATA_RPC_PEER_TESTING_RELAY_H_
#define STRATA_RPC_PEER_TESTING_RELAY_H_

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

// For tests: passes bytes on from a port of its own to another one, both on
// this machine, as long as it is let. Thread-safe.
class Relay {
 public:
  explicit Relay(int to);
  ~Relay();

  std::string url() const {
    return "http://127.0.0.1:" + std::to_string(port_);
  }
  void Cut();
  // Only who has dialled learns of it, this time and after it.
  void CutNearEnds();
  // The next connection that brings `text` is cut, and that is lost.
  void LoseOnce(const std::string& text);
  bool HasLost();
  // Nothing is passed on while it is stalled.
  void Stall(bool stalled);
  // Both ways, so far.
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
  std::vector<int> fds_;  // by twos: who has dialled, and the other end
  std::vector<std::unique_ptr<Loop>> copying_;

  std::unique_ptr<Loop> accepting_ = NewThreadedLoop("relay");
};

}  // namespace strata::rpc::peer

#endif  // STRATA_RPC_PEER_TESTING_RELAY_H_
