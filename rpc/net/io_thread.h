#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/loop.h"

namespace boost::asio {
class io_context;
}

namespace strata::rpc {

// A thread that waits for sockets. Objects that are bound to it (byte streams,
// listeners, connections) are used only on it. SIGPIPE is blocked on it.
class IoThread {
 public:
  static constexpr size_t kScratchBytes = 64 << 10;

  explicit IoThread(const std::string& name,
                    ThreadPriority priority = ThreadPriority::kNormal);
  // Joins. REQUIRES: all objects bound to the thread were closed on the thread.
  ~IoThread();

  // Runs `function` on the thread, after the functions posted before. Any
  // thread.
  void Post(Loop::Function function);
  // Runs `function` on the thread and waits for its end. Not on the thread.
  void Run(const std::function<void()>& function);
  bool InThread() const;

  // Any thread.
  Time Now() const;
  int64_t WallNow() const;

  boost::asio::io_context* context();
  // A buffer that a function running on the thread may use until it returns.
  char* scratch() { return scratch_.get(); }

 private:
  struct Impl;

  const std::unique_ptr<char[]> scratch_;
  const std::unique_ptr<Impl> impl_;
};

// Calls back once when a deadline has passed. The deadline may be moved any
// number of times; postponing it costs only a store. Bound to the thread.
class Deadline {
 public:
  // The function is not called after the destructor.
  Deadline(IoThread* thread, std::function<void()> passed);
  ~Deadline();

  void Set(Duration from_now);
  void Clear();

 private:
  struct Timer;

  const std::shared_ptr<Timer> timer_;
};

}  // namespace strata::rpc
