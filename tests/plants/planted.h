#ifndef STRATA_TESTS_PLANTS_PLANTED_H_
#define STRATA_TESTS_PLANTS_PLANTED_H_

#include <initializer_list>
#include <string_view>
#include <vector>

// Mistakes for tests to find. A test that links //tests/plants:MODULE has the
// module's files with the mistakes of MODULE.txt in them instead of the files
// themselves, and says which one is made.
namespace strata::planted {

struct Mistake {
  std::string_view name;  // "raft/forget_vote"
  std::string_view what;  // "a vote is in no hard state"
};

// Those of the modules that are linked.
const std::vector<Mistake>& All();

// While it lives, the mistake of this name is made in all threads; "" is none.
// Whoever runs several simulations at once plants before the threads start.
// REQUIRES: it is linked; no other mistake is made
class Scope {
 public:
  explicit Scope(std::string_view name);
  ~Scope();
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

 private:
  const Mistake* mistake_ = nullptr;
};

// For what plant.py writes: whether the mistake is to be made,
bool Is(std::string_view name);
// and which there are.
struct Linked {
  Linked(std::initializer_list<Mistake> mistakes);
};

}  // namespace strata::planted

#endif  // STRATA_TESTS_PLANTS_PLANTED_H_
