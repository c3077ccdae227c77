#pragma once

#include <functional>
#include <thread>

namespace strata::ctl {

// While it exists, the first SIGINT, SIGTERM or SIGHUP calls a function on a
// separate thread instead of ending the process. For commands that must release
// something, or whose child also gets the signal. Later signals are ignored,
// and so is SIGHUP under nohup. Only one may exist at a time.
class Interrupts {
 public:
  explicit Interrupts(std::function<void()> on_interrupt);
  ~Interrupts();
  Interrupts(const Interrupts&) = delete;
  Interrupts& operator=(const Interrupts&) = delete;

 private:
  const std::function<void()> on_interrupt_;
  std::thread thread_;
};

}  // namespace strata::ctl
