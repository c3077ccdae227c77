#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "cmd/utl/common/context.h"

namespace strata::utl {

// "checking: 12345 of 99999 pages, 12%, about 9s left" on stderr, if that is a
// terminal; erased when the work is done.
class Progress {
 public:
  Progress(const Context& context, std::string what, std::string unit,
           uint64_t total);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void Add(uint64_t count);
  // Shows `text` instead of the counts.
  void Say(const std::string& text);
  // Erases the line, so that something else can be printed.
  void Hide();

 private:
  using Clock = std::chrono::steady_clock;
  void Show(const std::string& text);

  const Context& context_;
  const std::string what_;
  const std::string unit_;
  const uint64_t total_;
  uint64_t done_ = 0;
  bool shown_ = false;
  const Clock::time_point began_ = Clock::now();
  Clock::time_point next_;
};

}  // namespace strata::utl
