#pragma once

#include <cstdint>
#include <deque>
#include <initializer_list>
#include <optional>
#include <sstream>
#include <string>

#include "base/loop.h"
#include "base/random.h"
#include "tests/correctness/whole/topics.h"

namespace strata::whole {

template <typename... Parts>
std::string Text(const Parts&... parts) {
  std::ostringstream text;
  (text << ... << parts);
  return text.str();
}

// What all parts of one test run share: the random numbers, the features and
// faults (topics) that the seed has chosen, the true time, and the trace. A run
// has a process to itself.
class Run {
 public:
  // Chooses a random subset of the features and faults in `possible`. A bug
  // that one feature hides then shows in a run without that feature ("Swarm
  // Testing", Groce and others, 2012).
  Run(uint64_t seed, const Topics& possible, bool prints_trace);

  uint64_t seed() const { return seed_; }
  Random& random() { return random_; }
  template <typename T>
  T AnyOf(std::initializer_list<T> choices) {
    return choices.begin()[random_.Below(choices.size())];
  }
  // The duration is in [low, high].
  Duration Between(Duration low, Duration high);
  // Returns a random DbOptions::index_value_bytes. Call it for each start of a
  // store, so that its index has files that were written with different limits.
  std::optional<uint16_t> DrawIndexValueBytes();

  bool Has(Topic topic) const { return drawn_[static_cast<size_t>(topic)]; }
  Reach& reach() { return reach_; }
  void Note(Topic topic) { reach_.Note(topic); }

  // The true time, although this process's wall clock may be wrong.
  Timestamp Now() const;
  void set_clock_error(Duration error) { clock_error_ = error; }

  template <typename... Parts>
  void Trace(const Parts&... parts) {
    AddLine(Text(parts...));
  }
  // Prints the end of the trace and the violation, and exits with 1.
  template <typename... Parts>
  [[noreturn]] void Fail(const Parts&... parts) {
    Exit(Text(parts...));
  }

 private:
  void AddLine(const std::string& line);
  [[noreturn]] void Exit(const std::string& violation);

  const uint64_t seed_;
  const bool prints_trace_;
  Random random_;
  // Settings have their own generator, so that adding one does not change the
  // other random choices of a seed.
  Random settings_random_;
  Topics drawn_;
  Reach reach_;
  Duration clock_error_{};
  std::deque<std::string> lines_;
};

}  // namespace strata::whole
