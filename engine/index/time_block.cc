#include "engine/index/time_block.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/wire.h"

namespace strata::engine {
namespace {

uint64_t ZigZag(int64_t n) {
  return n < 0 ? 2 * static_cast<uint64_t>(-n) - 1
               : 2 * static_cast<uint64_t>(n);
}

int64_t FromZigZag(uint64_t n) {
  const auto half = static_cast<int64_t>(n / 2);
  return n % 2 == 0 ? half : -half - 1;
}

// Returns the number of `name`, which is added if it is new. 0 is none.
uint64_t NumberOfName(std::string_view name,
                      std::vector<std::string_view>* names) {
  if (name.empty()) return 0;
  const auto found = std::ranges::find(*names, name);
  const auto number = static_cast<uint64_t>(found - names->begin()) + 1;
  if (found == names->end()) names->push_back(name);
  return number;
}

// Most numbers of a block have one or two bytes.
[[gnu::always_inline]] inline bool ConsumeShort(std::string_view* in,
                                                uint64_t* number) {
  // A branch is predicted, whereas arithmetic would wait for each byte.
  if (!in->empty() && ((*in)[0] & 0x80) == 0) {
    *number = static_cast<uint8_t>((*in)[0]);
    in->remove_prefix(1);
    return true;
  }
  if (in->size() < 2 || ((*in)[1] & 0x80) != 0) {
    std::string_view rest = *in;  // so that `in` can stay in registers
    uint64_t large = 0;
    const bool valid = ConsumeVarint64(&rest, &large);
    *number = large;
    *in = rest;
    return valid;
  }
  *number = ((*in)[0] & 0x7f) | (*in)[1] << 7;
  in->remove_prefix(2);
  return true;
}

// Calls visit(place, stamp) for each stamp, without its author, and sets
// `authors` to the list of those, if there is one.
template <typename Visit>
bool ParseStamps(std::string_view in, const Visit& visit,
                 std::string_view* authors) {
  constexpr uint64_t kStamps = TimeBlock::kRevisions;
  uint64_t count = 0;
  if (!ConsumeShort(&in, &count) || count > kStamps + 1) return false;
  std::vector<std::string_view> names(count + 1);
  for (uint64_t i = 1, size = 0; i <= count; ++i) {
    if (!ConsumeShort(&in, &size) || size > in.size()) return false;
    names[i] = in.substr(0, size);
    in.remove_prefix(size);
  }
  Stamp stamp;
  uint64_t users = 0;
  for (uint64_t at = 0, head = 0; !in.empty(); ++at) {
    if (!ConsumeShort(&in, &head)) return false;
    if (uint64_t skipped = 0, user = 0; head % 2 != 0) {
      if (!ConsumeShort(&in, &skipped) || !ConsumeShort(&in, &user) ||
          skipped >= kStamps || user > count) {
        return false;
      }
      at += skipped;
      stamp.user = names[user];
      users = std::max(users, user);
    }
    stamp.micros += FromZigZag(head / 2);
    if (at >= kStamps || !stamp.known()) return false;
    visit(at, stamp);
  }
  if (users != count) *authors = names.back();
  return true;
}

// Reads the author of each stamp in turn.
class AuthorList {
 public:
  // Apart from this object, so that its other fields can stay in registers.
  using Names = std::array<std::string_view, TimeBlock::kRevisions + 1>;
  AuthorList(std::string_view in, Names* names) : in_(in), names_(*names) {}

  // At most TimeBlock::kRevisions calls.
  [[gnu::always_inline]] bool Next(std::string_view* author) {
    uint64_t number = 0;
    if (!ConsumeShort(&in_, &number) || number > known_) return false;
    if (uint64_t size = 0; number == known_) {
      if (!ConsumeShort(&in_, &size) || size > in_.size()) return false;
      names_[known_++] = in_.substr(0, size);
      in_.remove_prefix(size);
    }
    *author = names_[number];
    return true;
  }

 private:
  std::string_view in_;
  Names& names_;
  size_t known_ = 1;  // the first is empty
};

}  // namespace

std::optional<TimeSpan> TimeSpan::Decode(std::string_view bytes) {
  std::array<int64_t, 7> n = {};
  for (int64_t& number : n) {
    uint64_t read = 0;
    if (!ConsumeVarint64(&bytes, &read) || read > INT64_MAX) {
      return std::nullopt;
    }
    number = static_cast<int64_t>(read);
  }
  const auto [first, more, lowest, to_first, to_last, to_highest, steps] = n;
  if (more >= TimeBlock::kRevisions ||
      first > INT64_MAX - 2 * TimeBlock::kRevisions ||
      std::max({lowest, to_first, to_last, to_highest}) > kMaxStampMicros) {
    return std::nullopt;
  }
  return TimeSpan{.first = Revision(first),
                  .last = Revision(first + more),
                  .first_time = lowest + to_first,
                  .last_time = lowest + to_last,
                  .lowest_time = lowest,
                  .highest_time = lowest + to_highest,
                  .steps_back = steps != 0};
}

std::string TimeSpan::Encode() const {
  std::string bytes;
  for (const int64_t number :
       {first.value(), last - first, lowest_time, first_time - lowest_time,
        last_time - lowest_time, highest_time - lowest_time,
        int64_t{steps_back ? 1 : 0}}) {
    AppendVarint64(&bytes, static_cast<uint64_t>(number));
  }
  return bytes;
}

void TimeSpan::Extend(const TimeSpan& next) {
  steps_back = steps_back || next.steps_back || StepsBackTo(next);
  last = next.last;
  last_time = next.last_time;
  lowest_time = std::min(lowest_time, next.lowest_time);
  highest_time = std::max(highest_time, next.highest_time);
}

void TimeBlock::Load(Revision base, std::string_view encoded) {
  base_ = base;
  encoded_ = encoded;
  stamps_.fill({});
  if (!encoded_.empty() && !Parse(encoded_)) stamps_.fill({});
}

bool TimeBlock::Parse(std::string_view in) {
  std::string_view listed;
  const auto store = [this](uint64_t at, const Stamp& stamp) {
    stamps_[at] = stamp;
  };
  if (!ParseStamps(in, store, &listed)) return false;
  if (listed.empty()) return true;
  AuthorList::Names names;
  AuthorList authors(listed, &names);
  for (Stamp& stamp : stamps_) {
    if (stamp.known() && !authors.Next(&stamp.by)) return false;
  }
  return true;
}

Stamp TimeBlock::Find(std::string_view encoded, Revision revision) {
  const auto wanted = static_cast<uint64_t>(revision - BaseOf(revision));
  Stamp found;
  size_t place = 0;  // among the stamps, from 1
  const auto look = [&](uint64_t at, const Stamp& stamp) {
    if (at <= wanted) ++place;
    if (at == wanted) found = stamp;
  };
  std::string_view listed;
  if (!ParseStamps(encoded, look, &listed) || !found.known()) return {};
  if (listed.empty()) return found;
  AuthorList::Names names;
  for (AuthorList authors(listed, &names); place > 0; --place) {
    if (!authors.Next(&found.by)) return {};
  }
  return found;
}

std::array<int64_t, TimeBlock::kRevisions> TimeBlock::Times(
    std::string_view encoded) {
  std::array<int64_t, kRevisions> times = {};
  const auto store = [&times](uint64_t at, const Stamp& stamp) {
    times[at] = stamp.micros;
  };
  if (std::string_view authors; !ParseStamps(encoded, store, &authors))
    times = {};
  return times;
}

std::string TimeBlock::EncodeAuthors() const {
  std::string bytes;
  std::vector<std::string_view> names;
  for (const Stamp& stamp : stamps_) {
    if (!stamp.known()) continue;
    const size_t known = names.size();
    AppendVarint64(&bytes, NumberOfName(stamp.by, &names));
    if (names.size() == known) continue;
    AppendVarint64(&bytes, stamp.by.size());
    bytes += stamp.by;
  }
  return bytes;
}

std::string TimeBlock::Encode() const {
  constexpr size_t kMaxStampBytes = 9 + 2 + 2;
  std::array<char, kRevisions * kMaxStampBytes> body;  // NOLINT: filled below
  char* out = body.data();
  std::vector<std::string_view> names;
  Stamp previous;
  uint64_t skipped = 0;
  bool has_authors = false;
  for (const Stamp& stamp : stamps_) {
    if (!stamp.known()) {
      ++skipped;
      continue;
    }
    const bool has_more = skipped > 0 || stamp.user != previous.user;
    out = wire::StoreVarint(
        out, 2 * ZigZag(stamp.micros - previous.micros) + (has_more ? 1 : 0));
    if (has_more) {
      out = wire::StoreVarint(out, std::exchange(skipped, 0));
      out = wire::StoreVarint(out, NumberOfName(stamp.user, &names));
    }
    has_authors |= !stamp.by.empty();
    previous = stamp;
  }
  // As a name that no stamp refers to, so that release 1.1.0 skips them, and
  // drops them when it rewrites the block.
  const std::string authors = has_authors ? EncodeAuthors() : std::string();
  if (has_authors) names.push_back(authors);
  std::string bytes;
  AppendVarint64(&bytes, names.size());
  for (const std::string_view name : names) {
    AppendVarint64(&bytes, name.size());
    bytes += name;
  }
  bytes.append(body.data(), out);
  return bytes;
}

std::optional<TimeSpan> TimeBlock::Summary() const {
  std::optional<TimeSpan> span;
  for (int64_t i = 0; i < kRevisions; ++i) {
    if (!stamps_[i].known()) continue;
    const TimeSpan one = TimeSpan::Of(base_ + i, stamps_[i].micros);
    if (span.has_value()) {
      span->Extend(one);
    } else {
      span = one;
    }
  }
  return span;
}

}  // namespace strata::engine
