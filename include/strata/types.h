#ifndef STRATA_INCLUDE_STRATA_TYPES_H_
#define STRATA_INCLUDE_STRATA_TYPES_H_

#if __cplusplus <= 201703L
#error "Strata's headers need C++20: compile with -std=c++20 or later"
#endif

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <ostream>

namespace strata {

using Duration = std::chrono::nanoseconds;
using Timestamp = std::chrono::system_clock::time_point;

// An integer type that does not convert implicitly: passing a LeaseId where a
// Revision is expected does not compile. Ordered, hashable and printable.
template <typename Tag, typename Rep>
class TaggedInt {
 public:
  using rep = Rep;

  constexpr TaggedInt() = default;
  constexpr explicit TaggedInt(Rep value) : value_(value) {}

  constexpr Rep value() const { return value_; }

  friend constexpr auto operator<=>(TaggedInt, TaggedInt) = default;
  constexpr TaggedInt& operator++() {
    ++value_;
    return *this;
  }
  constexpr TaggedInt& operator--() {
    --value_;
    return *this;
  }
  // A distance is a plain number.
  friend constexpr TaggedInt operator+(TaggedInt a, Rep distance) {
    return TaggedInt(a.value_ + distance);
  }
  friend constexpr TaggedInt operator-(TaggedInt a, Rep distance) {
    return TaggedInt(a.value_ - distance);
  }
  friend constexpr Rep operator-(TaggedInt a, TaggedInt b) {
    return a.value_ - b.value_;
  }
  friend std::ostream& operator<<(std::ostream& out, TaggedInt a) {
    return out << a.value_;
  }

 private:
  Rep value_ = 0;
};

// Identifies a cluster member; 0 means none. Usually printed in hexadecimal.
using MemberId = TaggedInt<struct MemberIdTag, uint64_t>;
// The store's logical clock. Each transaction that changes a key increments it
// by one. An empty store is at revision 1.
using Revision = TaggedInt<struct RevisionTag, int64_t>;
// Identifies a lease; 0 means none.
using LeaseId = TaggedInt<struct LeaseIdTag, int64_t>;

}  // namespace strata

template <typename Tag, typename Rep>
struct std::hash<strata::TaggedInt<Tag, Rep>> {
  size_t operator()(strata::TaggedInt<Tag, Rep> a) const {
    return std::hash<Rep>()(a.value());
  }
};

#endif  // STRATA_INCLUDE_STRATA_TYPES_H_
