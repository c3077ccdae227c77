#include "tests/correctness/plants/planted.h"

#include <algorithm>
#include <atomic>

#include "base/check.h"

namespace strata::planted {
namespace {

std::vector<Mistake>& Mutable() {
  static auto* const all = new std::vector<Mistake>;
  return *all;
}

// One of All(); null: none.
std::atomic<const Mistake*> now{nullptr};

}  // namespace

const std::vector<Mistake>& All() { return Mutable(); }

Scope::Scope(std::string_view name) {
  if (name.empty()) return;
  const auto found =
      std::find_if(All().begin(), All().end(),
                   [&](const Mistake& each) { return each.name == name; });
  CHECK(found != All().end()) << name << " is not linked";
  mistake_ = &*found;
  CHECK(now.exchange(mistake_) == nullptr) << "two mistakes at once";
}

Scope::~Scope() {
  if (mistake_ != nullptr) now = nullptr;
}

bool Is(std::string_view name) {
  const Mistake* const mistake = now.load(std::memory_order_relaxed);
  return mistake != nullptr && mistake->name == name;
}

Linked::Linked(std::initializer_list<Mistake> mistakes) {
  Mutable().insert(Mutable().end(), mistakes);
}

}  // namespace strata::planted
