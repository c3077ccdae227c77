#pragma once

#include <initializer_list>
#include <string_view>
#include <vector>

// Injected bugs (mutants) for tests to find. A test that links
// //tests/correctness/plants:MODULE gets copies of the module's source files
// that contain all bugs listed for that module, and selects which bug is
// active.
namespace strata::planted {

struct Mistake {
  std::string_view name;  // "raft/forget_vote"
  std::string_view what;  // "a vote is in no hard state"
};

// The bugs of all linked modules.
const std::vector<Mistake>& All();

// While it exists, the bug of this name is active in all threads; "" is none.
// To run simulations concurrently, create it before the threads start.
// REQUIRES: the bug is linked, and no other is active
class Scope {
 public:
  explicit Scope(std::string_view name);
  ~Scope();
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

 private:
  const Mistake* mistake_ = nullptr;
};

// For the code that plant.py generates: whether the bug is active.
bool Is(std::string_view name);
// For the same code: registers a module's bugs.
struct Linked {
  Linked(std::initializer_list<Mistake> mistakes);
};

}  // namespace strata::planted
